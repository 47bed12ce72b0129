import { costOf, type UsageRow } from "./history";

/** With the cost, the columns of `cairn usage --csv`. */
const FIELDS = ["name", "from", "until", "bytes", "objects", "average_bytes", "peak_bytes", "gib_months"] as const;
const decimal = new Intl.NumberFormat("en", { useGrouping: false, maximumFractionDigits: 12 });

/** Spreadsheets run a cell that starts like a formula, even in quotes or after blanks. An apostrophe keeps it text. */
export function csvCell(value: string | number | null): string {
  if (value === null) return "";
  if (typeof value === "number") return decimal.format(value);
  const text = /^[\s\p{Cc}=+\-@＝＋－＠]/u.test(value) ? `'${value}` : value;
  return /^[\w.:-]*$/.test(text) ? text : `"${text.replaceAll('"', '""')}"`;
}

export function usageCsv(rows: UsageRow[], price: number | null): string {
  const lines = rows.map((row) => [...FIELDS.map((field) => row[field]), price === null ? null : costOf(row, price)]);
  return [[...FIELDS, "cost"], ...lines].map((cells) => `${cells.map(csvCell).join(",")}\r\n`).join("");
}
