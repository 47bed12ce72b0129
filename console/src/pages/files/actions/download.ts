// The browser itself downloads from the S3 port, so the bytes never pass through the tab's memory.
import { presign, s3Address, s3AddressTested, s3Endpoint, uriEncode } from "../../../api";
import { formatCount, randomId } from "../../../lib";
import { toast } from "../../../ui";
import { baseName, type Folder, folderName, folderOf, type ObjectId } from "../keys";
import { type Entry, headObject, listPage, needsRestore, targetOf } from "../objects";
import { watchArchive } from "./archive-watch";

/** The server's limits for the selection in one archive. */
const SELECTION_MAX = { count: 50_000, bytes: 8 * 2 ** 20 - 2 };
const FRAME_LIFE_MS = 10 * 60_000;

export function attachment(key: string): string {
  return `attachment; filename*=UTF-8''${uriEncode(baseName(key).replace(/[\p{Cc}\p{Bidi_Control}]/gu, "_"))}`;
}

export function addressAdvice(): string {
  if (s3Address.value !== "works") return "";
  return `Files come from ${s3Endpoint()}. If this browser cannot use that address, an administrator can set another with --s3-url.`;
}

/** A form of the type text/plain sends NAME=VALUE as it is, and so does not alter line breaks in keys as other forms do. */
function post(url: string, names: string, frame: HTMLIFrameElement): void {
  const form = Object.assign(document.createElement("form"), { action: url, method: "post", enctype: "text/plain", target: frame.name });
  form.append(Object.assign(document.createElement("input"), { type: "hidden", name: "name", value: names }));
  document.body.append(form);
  form.submit();
  form.remove();
}

/** A frame is used because an error page would otherwise replace the console and end its uploads. The signal reports a failure. */
async function save(url: string, names?: string): Promise<AbortSignal> {
  const failure = new AbortController();
  const frame = Object.assign(document.createElement("iframe"), { hidden: true, name: randomId() });
  frame.sandbox.add("allow-downloads");
  await new Promise((resolve) => {
    frame.onload = resolve; // It begins with an empty document.
    document.body.append(frame);
  });
  // A download does not load a document, but an error does.
  frame.onload = () => {
    failure.abort();
    toast(`The download did not start. ${addressAdvice()}`, "danger");
  };
  if (names === undefined) frame.src = url;
  else post(url, names, frame);
  setTimeout(() => frame.remove(), FRAME_LIFE_MS);
  return failure.signal;
}

/** The frame cannot say why it was refused, so both kinds of download first make a call that can. */
export async function downloadObject(object: ObjectId): Promise<void> {
  if (needsRestore(await headObject(object))) throw new Error(`${baseName(object.key)} is archived. Open it and restore it first.`);
  await s3AddressTested();
  await save(
    presign(
      targetOf(object, { "response-content-disposition": attachment(object.key), "response-content-type": "application/octet-stream" }),
    ),
  );
}

/** `names` selects among the keys that start with the prefix. */
export async function downloadFolder({ bucket, prefix }: Folder, names?: string): Promise<void> {
  const { entries } = await listPage(bucket, false, { prefix, "max-keys": 1 });
  if (entries.length === 0) throw new Error("This folder has no files to download.");
  const id = randomId();
  const target = { bucket, query: { "cairn-archive": "", prefix, "x-cairn-archive-id": id } };
  await s3AddressTested();
  const failure = await save(presign(target, { method: names === undefined ? "GET" : "POST" }), names);
  watchArchive(id, `${folderName({ bucket, prefix: folderOf(prefix) })}.zip`, failure);
}

/** One file is downloaded as it is, and anything more as one archive. The prefix is that of the listing, which a policy may insist on. */
export async function downloadEntries({ bucket, prefix }: Folder, entries: Entry[]): Promise<void> {
  const [only] = entries;
  if (only && entries.length === 1)
    return only.isFolder ? downloadFolder({ bucket, prefix: only.key }) : downloadObject({ bucket, key: only.key });
  const names = entries.map(({ key }) => uriEncode(key.slice(prefix.length))).join("&name=");
  if (entries.length > SELECTION_MAX.count || `name=${names}`.length > SELECTION_MAX.bytes)
    throw new Error(`${formatCount(entries.length)} items are too many for one archive. Select fewer, or download their folder.`);
  await downloadFolder({ bucket, prefix }, names);
}
