// Reads a page of ListObjectsV2 or ListObjectVersions. A search reads a thousand of them, and a tree of all their elements would be
// mostly garbage. So the rows are cut out of the text, and only the rest goes to the XML parser.
import { parseXml, type XmlElement } from "../../api/xml";
import { decodeKey } from "./keys";
import type { Entry } from "./objects";

const ROW = /<(Contents|CommonPrefixes|Version|DeleteMarker)>.*?<\/\1>/gs;

function fieldOf(row: string, tag: string): string | undefined {
  const at = row.indexOf(tag);
  if (at < 0) return undefined;
  const text = row.slice(at + tag.length, row.indexOf("<", at + tag.length));
  return text.includes("&") ? parseXml(`<text>${text}</text>`).value : text;
}

function entryOf(row: string, kind: string): Entry {
  if (kind === "CommonPrefixes") return { key: decodeKey(fieldOf(row, "<Prefix>") ?? ""), isFolder: true };
  const isDeleted = kind === "DeleteMarker";
  return {
    key: decodeKey(fieldOf(row, "<Key>") ?? ""),
    isDeleted,
    isOld: fieldOf(row, "<IsLatest>") === "false",
    versionId: fieldOf(row, "<VersionId>"),
    size: isDeleted ? undefined : Number(fieldOf(row, "<Size>")),
    modified: fieldOf(row, "<LastModified>"),
    ...((fieldOf(row, "<StorageClass>") ?? "STANDARD") !== "STANDARD" && { hasOtherClass: true }),
  };
}

/** A substring keeps its whole string in memory. Whoever keeps a few entries of many pages must copy them with structuredClone(). */
export function parseListing(xml: string): { entries: Entry[]; rest: XmlElement } {
  const entries: Entry[] = [];
  const rest = xml.replace(ROW, (row, kind: string) => {
    entries.push(entryOf(row, kind));
    return "";
  });
  return { entries, rest: parseXml(rest) };
}
