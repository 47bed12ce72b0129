// The S3 calls that several parts of the page share.
import { type Query, type S3Target, s3, s3Xml, type Tag } from "../../api";
import { Store } from "../../lib";
import { decodeKey, type Folder, type ObjectId } from "./keys";
import { parseListing } from "./list-xml";

export interface Entry {
  key: string;
  isFolder?: boolean;
  /** It is a delete marker, or a folder whose files are all deleted. */
  isDeleted?: boolean;
  /** A newer version exists. */
  isOld?: boolean;
  versionId?: string;
  /** Its storage class is not STANDARD, so reading it may be slow or cost money. */
  hasOtherClass?: boolean;
  size?: number;
  modified?: string;
}

export interface Listed {
  entries: Entry[];
  /** The parameters that ask for the following page. */
  next?: Query;
}

/** Counts the changes that this tab has made, so that what is on the screen can follow them. */
export const changes = new Store(0);

export function announceChange(): void {
  changes.set(changes.value + 1);
}

export function targetOf({ bucket, key, versionId }: ObjectId, query?: Query): S3Target {
  return { bucket, key, query: { versionId, ...query } };
}

export async function listPage(bucket: string, withVersions: boolean, query: Query, signal?: AbortSignal): Promise<Listed> {
  const kind = withVersions ? { versions: "" } : { "list-type": 2 };
  const response = await s3("GET", { bucket, query: { ...kind, ...query, "encoding-type": "url" }, signal });
  // Chromium frees the buffer behind text() only in a full collection, which lets a long search grow the tab by 200 MB.
  const { entries, rest: page } = parseListing(new TextDecoder().decode(await response.arrayBuffer()));
  if (page.text("IsTruncated") !== "true") return { entries };
  if (!withVersions) return { entries, next: { "continuation-token": page.text("NextContinuationToken") } };
  return {
    entries,
    next: { "key-marker": decodeKey(page.text("NextKeyMarker")), "version-id-marker": page.text("NextVersionIdMarker") || undefined },
  };
}

/** Everything below a folder, one page at a time. */
export async function* allPages({ bucket, prefix }: Folder, withVersions: boolean, signal: AbortSignal): AsyncGenerator<Entry[]> {
  for (let from: Query | undefined = {}; from;) {
    const { entries, next }: Listed = await listPage(bucket, withVersions, { prefix, ...from }, signal);
    yield entries;
    from = next;
  }
}

/** The versions of one key, newest first. S3 can only list by prefix, which also finds longer keys. */
export async function listVersions({ bucket, key }: ObjectId, from?: Query, signal?: AbortSignal): Promise<Listed> {
  const page = await listPage(bucket, true, { prefix: key, ...from }, signal);
  const entries = page.entries.filter((entry) => entry.key === key);
  return { entries, next: entries.length === page.entries.length ? page.next : undefined };
}

export async function headObject(object: ObjectId, signal?: AbortSignal): Promise<Headers> {
  return (await s3("HEAD", { ...targetOf(object), headers: { "x-amz-checksum-mode": "ENABLED" }, signal })).headers;
}

export function sizeOf(head: Headers): number {
  return Number(head.get("content-length"));
}

export function isArchived(head: Headers): boolean {
  return head.has("x-cairn-archived");
}

export function restoredUntil(head: Headers): string | undefined {
  return head.get("x-amz-restore")?.match(/expiry-date="(.+?)"/)?.[1];
}

export function needsRestore(head: Headers): boolean {
  return isArchived(head) && !restoredUntil(head);
}

export async function readTags(object: ObjectId, signal?: AbortSignal): Promise<Tag[]> {
  const tagging = await s3Xml("GET", { ...targetOf(object, { tagging: "" }), signal });
  return tagging.all("TagSet/Tag").map((tag) => ({ Key: tag.text("Key"), Value: tag.text("Value") }));
}
