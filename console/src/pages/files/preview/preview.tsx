// No object becomes a document of the console's origin. Text and Parquet are shown as text nodes. Everything else is loaded from the S3
// port, with a content type from the table in sniff.ts.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { loadChunk, presign, s3, s3Address, s3AddressTested } from "../../../api";
import { asError, formatBytes, formatCount, plural, sentence, useLoad, useStore, visibleText } from "../../../lib";
import { Button, EmptyState, Loaded, Name, S3AddressNotice } from "../../../ui";
import { addressAdvice, attachment } from "../actions/download";
import { baseName, type ObjectId } from "../keys";
import { sizeOf, targetOf } from "../objects";
import { type Format, sniff, textOf } from "./sniff";

interface PreviewProps {
  object: ObjectId;
  head: Headers;
}

const START_BYTES = 128 * 1024;
const PICTURE_BYTES_MAX = 64 * 2 ** 20;

async function readRange(object: ObjectId, start: number, end: number, signal: AbortSignal): Promise<ArrayBuffer> {
  return (await s3("GET", { ...targetOf(object), headers: { range: `bytes=${start}-${end - 1}` }, signal })).arrayBuffer();
}

/** The browser expands an object that has a Content-Encoding. That needs the whole stream, and can yield any amount. */
async function readStart({ object, head }: PreviewProps, signal: AbortSignal): Promise<Uint8Array> {
  if (!head.has("content-encoding")) return new Uint8Array(await readRange(object, 0, START_BYTES, signal));
  const reader = (await s3("GET", { ...targetOf(object), signal })).body?.getReader();
  const start = new Uint8Array(START_BYTES);
  let length = 0;
  while (length < START_BYTES) {
    const piece = (await reader?.read())?.value?.subarray(0, START_BYTES - length);
    if (!piece) break;
    start.set(piece, length);
    length += piece.length;
  }
  await reader?.cancel();
  return start.subarray(0, length);
}

function NoPreview({ children, action }: { children: ComponentChildren; action?: ComponentChildren }) {
  return (
    <div class="files-stage">
      <EmptyState icon="file" title="No preview" action={action}>
        {children}
      </EmptyState>
    </div>
  );
}

function Sheet({ note, children }: { note: string | false; children: ComponentChildren }) {
  return (
    <div class="stack tight">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <section class="files-sheet" aria-label="Preview" tabIndex={0}>
        {children}
      </section>
      {note && <p class="muted small">{note}</p>}
    </div>
  );
}

function Media({ object, format: { kind, type } }: { object: ObjectId; format: Format }) {
  // An <img> runs no scripts. "Open image in new tab" would run those of an SVG file, so that downloads instead.
  const disposition = kind === "pdf" ? "inline" : attachment(object.key);
  const sign = () =>
    presign(
      targetOf(object, {
        "response-content-type": type,
        "response-content-disposition": disposition,
        "response-cache-control": "no-store",
      }),
    );
  const [url, setUrl] = useState(sign);
  const label = `Preview of ${visibleText(baseName(object.key))}`;
  if (!url)
    return (
      <NoPreview action={<Button onClick={() => setUrl(sign())}>Try again</Button>}>
        The browser could not load this file, or does not support its format. {addressAdvice()}
      </NoPreview>
    );
  const Player = kind === "audio" ? "audio" : "video";
  return (
    <div class="files-stage">
      {kind === "pdf" && <iframe title={label} src={`${url}#navpanes=0`} />}
      {kind === "picture" && <img alt={label} src={url} onError={() => setUrl("")} />}
      {kind === Player && <Player aria-label={label} src={url} controls preload="metadata" onError={() => setUrl("")} />}
    </div>
  );
}

function Parquet({ object, head }: PreviewProps) {
  const sample = useLoad(async (signal) => {
    const { readSample } = await loadChunk(() => import("./parquet"));
    return readSample(sizeOf(head), (start, end) => readRange(object, start, end, signal)).catch((cause) => {
      throw new Error(sentence(`This Parquet file cannot be previewed: ${asError(cause).message}`), { cause });
    });
  }, []);
  return (
    <Loaded load={sample}>
      {({ columns, rows, rowCount, columnCount }) => (
        <Sheet
          note={`Showing ${formatCount(rows.length)} of ${plural(rowCount, "row")} and ${columns.length} of ${plural(columnCount, "column")}.`}
        >
          <table>
            <thead>
              <tr>
                {columns.map(({ name, type }) => (
                  <th key={name} scope="col">
                    <Name value={name} /> <span class="muted">{type}</span>
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {rows.map((row) => (
                <tr key={row}>
                  {columns.map(({ name }, index) => (
                    <td key={name}>
                      <Name value={row[index] ?? ""} />
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </Sheet>
      )}
    </Loaded>
  );
}

function Content({ start, ...props }: PreviewProps & { start: Uint8Array }) {
  if (start.length === 0) return <NoPreview>This file is empty.</NoPreview>;
  const format = sniff(start);
  if (format.kind === "other") return <NoPreview>Download this file to open it.</NoPreview>;
  if (format.kind === "parquet") return <Parquet {...props} />;
  if (format.kind === "pdf" && !navigator.pdfViewerEnabled)
    return <NoPreview>This browser has no PDF viewer. Download the file to open it.</NoPreview>;
  if (format.kind === "pdf" && s3Address.value !== "works")
    return (
      <>
        <NoPreview>A PDF file can be shown only from the S3 address. Download it to open it.</NoPreview>
        <S3AddressNotice />
      </>
    );
  if (format.kind === "picture" && sizeOf(props.head) > PICTURE_BYTES_MAX)
    return <NoPreview>This picture is too large. Download it to open it.</NoPreview>;
  if (format.kind !== "text") return <Media object={props.object} format={format} />;
  return (
    <Sheet note={start.length === START_BYTES && `Showing the first ${formatBytes(START_BYTES)}.`}>
      <pre>{textOf(start).replace(/[^\t\r\n]+/g, visibleText)}</pre>
    </Sheet>
  );
}

export function Preview(props: PreviewProps) {
  const start = useLoad(async (signal) => {
    await s3AddressTested();
    return props.head.get("content-length") === "0" ? new Uint8Array() : readStart(props, signal);
  }, []);
  const address = useStore(s3Address);
  return <Loaded load={start}>{(bytes) => <Content key={address} {...props} start={bytes} />}</Loaded>;
}
