// Copies one object inside the server. Its bytes never pass through the browser.
import { s3Xml, type Tag, uriEncode } from "../../../api";
import { type HeaderValues, metadataOf, storageOf } from "../headers";
import type { ObjectId } from "../keys";
import { readTags, sizeOf } from "../objects";
import { Multipart } from "../upload/multipart";
import { partsOf } from "../upload/parts";
import { withRetries } from "../upload/transfer";

export interface Copy {
  source: ObjectId;
  /** The source's. If its contents have changed since, the copy fails with status 412. */
  head: Headers;
  target: ObjectId;
  /** It replaces the source's metadata. */
  metadata?: HeaderValues;
  /** Further headers of the new object. The source's encryption and storage class take precedence. */
  headers?: HeaderValues;
  /** The condition on the target. */
  condition?: HeaderValues;
  /** It is heeded between requests, because the outcome of a canceled one would be unknown. */
  signal?: AbortSignal;
}

const COPY_BYTES_MAX = 5 * 2 ** 30;
const COPY_PART_BYTES = 2 ** 29;

export function tagHeader(tags: Tag[]): HeaderValues {
  if (tags.length === 0) return {};
  return { "x-amz-tagging": tags.map(({ Key, Value }) => `${uriEncode(Key)}=${uriEncode(Value)}`).join("&") };
}

function sourceHeaders({ source: { bucket, key, versionId }, head }: Copy): HeaderValues {
  const version = versionId ? `?versionId=${uriEncode(versionId)}` : "";
  return { "x-amz-copy-source": `${bucket}/${uriEncode(key)}${version}`, "x-amz-copy-source-if-match": head.get("etag") ?? "" };
}

async function copyInParts(copy: Copy): Promise<void> {
  const { source, head, target, signal } = copy;
  // HEAD hides the count of tags from a user who may not read them. A policy may depend on them, so that must fail the copy.
  const headers = { ...copy.headers, ...storageOf(head), ...(copy.metadata ?? metadataOf(head)), ...tagHeader(await readTags(source)) };
  const multipart = await withRetries(() => Multipart.create(target, headers), signal);
  try {
    for (const { number, start, end } of partsOf(sizeOf(head), COPY_PART_BYTES)) {
      const headers = { ...sourceHeaders(copy), "x-amz-copy-source-range": `bytes=${start}-${end - 1}` };
      const part = await withRetries(() => s3Xml("PUT", { ...multipart.target(number), headers }), signal);
      multipart.stored.set(number, { ETag: part.text("ETag") });
    }
    await withRetries(() => multipart.complete(copy.condition), signal);
  } catch (error) {
    await Promise.allSettled([multipart.abort()]); // The first failure is the one to report.
    throw error;
  }
}

/** The copy has the source's metadata, tags, encryption and storage class, but not its ACL or lock. */
export async function copyObject(copy: Copy): Promise<void> {
  const { head, target, metadata, signal } = copy;
  if (sizeOf(head) > COPY_BYTES_MAX) return copyInParts(copy);
  const replaced = metadata && { ...metadata, "x-amz-metadata-directive": "REPLACE" };
  const headers = { ...copy.headers, ...storageOf(head), ...replaced, ...sourceHeaders(copy), ...copy.condition };
  await withRetries(() => s3Xml("PUT", { bucket: target.bucket, key: target.key, headers }), signal);
}
