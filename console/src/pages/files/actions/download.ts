// The browser itself downloads from the S3 port, so the bytes never pass through the tab's memory.
import { presign, s3Endpoint, uriEncode } from "../../../api";
import { toast } from "../../../ui";
import { baseName, type Folder, type ObjectId } from "../keys";
import { type Entry, headObject, listPage, needsRestore, targetOf } from "../objects";

/** Browsers drop downloads when a page starts more than this at once. */
export const DOWNLOADS_MAX = 10;
const FRAME_LIFE_MS = 10 * 60_000;

export function attachment(key: string): string {
  return `attachment; filename*=UTF-8''${uriEncode(baseName(key).replace(/[\p{Cc}\p{Bidi_Control}]/gu, "_"))}`;
}

export function addressAdvice(): string {
  return `Files come from ${s3Endpoint()}. If this browser cannot use that address, an administrator can set another with --s3-url.`;
}

/** A frame is used because an error page would otherwise replace the console and end its uploads. */
function save(url: string): void {
  if (location.protocol === "https:" && url.startsWith("http:"))
    throw new Error(`An https page cannot download over http. ${addressAdvice()}`);
  const frame = Object.assign(document.createElement("iframe"), { hidden: true, src: url });
  frame.sandbox.add("allow-downloads");
  // A download does not load a document, but an error does.
  frame.onload = () => toast(`The download did not start. ${addressAdvice()}`, "danger");
  document.body.append(frame);
  setTimeout(() => frame.remove(), FRAME_LIFE_MS);
}

/** The frame cannot say why it was refused, so both kinds of download first make a call that can. */
export async function downloadObject(object: ObjectId): Promise<void> {
  if (needsRestore(await headObject(object))) throw new Error(`${baseName(object.key)} is archived. Open it and restore it first.`);
  save(
    presign(
      targetOf(object, { "response-content-disposition": attachment(object.key), "response-content-type": "application/octet-stream" }),
    ),
  );
}

export async function downloadFolder({ bucket, prefix }: Folder): Promise<void> {
  const { entries } = await listPage(bucket, false, { prefix, "max-keys": 1 });
  if (entries.length === 0) throw new Error("This folder has no files to download.");
  save(presign({ bucket, query: { "cairn-archive": "", prefix } }));
}

export async function downloadEntries(bucket: string, entries: Entry[]): Promise<void> {
  for (const { key, isFolder } of entries) await (isFolder ? downloadFolder({ bucket, prefix: key }) : downloadObject({ bucket, key }));
}
