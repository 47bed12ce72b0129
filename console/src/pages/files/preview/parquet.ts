// Reads the first rows of a Parquet file by range. It is loaded on demand.
import { gunzipSync } from "fflate";
import { decompress } from "fzstd";
import { type AsyncBuffer, type Compressors, type FileMetaData, parquetMetadataAsync, parquetReadObjects, parquetSchema } from "hyparquet";

export interface Sample {
  rowCount: number;
  columnCount: number;
  columns: { name: string; type: string }[];
  rows: string[][];
}

const ROWS_MAX = 50;
const COLUMNS_MAX = 40;
const CELL_CHARACTERS_MAX = 200;
/** A column is read for a whole row group, which can have gigabytes. */
const BYTES_MAX = 48 * 2 ** 20;

function bounded(bytes: number): number {
  if (bytes > BYTES_MAX) throw new Error("a part of it is too large");
  return bytes;
}

const compressors: Compressors = {
  GZIP: (input, bytes) => gunzipSync(input, { out: new Uint8Array(bounded(bytes)) }),
  ZSTD: (input, bytes) => decompress(input, new Uint8Array(bounded(bytes))),
};

function withoutBigInts(_name: string, value: unknown): unknown {
  if (typeof value !== "bigint") return value;
  return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
}

function cellText(value: unknown): string {
  if (value instanceof Date) return value.toJSON()?.replace("T00:00:00.000Z", "") ?? "";
  if (value instanceof Uint8Array) return `(${value.length} bytes)`;
  const text = typeof value === "object" ? JSON.stringify(value, withoutBigInts) : String(value ?? null);
  return text.length > CELL_CHARACTERS_MAX ? `${text.slice(0, CELL_CHARACTERS_MAX)}…` : text;
}

function affordableColumns(metadata: FileMetaData): Sample["columns"] {
  const columns: Sample["columns"] = [];
  let bytesLeft = BYTES_MAX;
  for (const { element } of parquetSchema(metadata).children.slice(0, COLUMNS_MAX)) {
    const chunks = metadata.row_groups[0]?.columns.filter((chunk) => chunk.meta_data?.path_in_schema[0] === element.name) ?? [];
    const bytes = chunks.reduce((sum, chunk) => sum + Number(chunk.meta_data?.total_uncompressed_size), 0);
    if (bytes > bytesLeft) continue;
    bytesLeft -= bytes;
    columns.push({
      name: element.name,
      type: (element.logical_type?.type ?? element.converted_type ?? element.type ?? "struct").toLowerCase(),
    });
  }
  if (columns.length === 0) throw new Error("its row groups are too large");
  return columns;
}

export async function readSample(byteLength: number, read: (start: number, end: number) => Promise<ArrayBuffer>): Promise<Sample> {
  const file: AsyncBuffer = { byteLength, slice: (start, end = byteLength) => read(start, start + bounded(end - start)) };
  const metadata = await parquetMetadataAsync(file);
  const columns = affordableColumns(metadata);
  const names = columns.map(({ name }) => name);
  const rowEnd = Math.min(ROWS_MAX, Number(metadata.row_groups[0]?.num_rows ?? 0));
  const rows = rowEnd > 0 ? await parquetReadObjects({ file, metadata, columns: names, rowEnd, compressors, useOffsetIndex: true }) : [];
  return {
    rowCount: Number(metadata.num_rows),
    columnCount: parquetSchema(metadata).children.length,
    columns,
    rows: rows.map((row) => names.map((name) => cellText(row[name]))),
  };
}
