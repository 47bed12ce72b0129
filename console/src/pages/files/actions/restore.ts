// A version is restored by copying it onto its own key, which leaves the history intact.
import { s3Xml, uriEncode } from "../../../api";
import { plural } from "../../../lib";
import { toast } from "../../../ui";
import { baseName, type ObjectId } from "../keys";
import { announceChange, type Entry, headObject, listVersions, readTags, sizeOf } from "../objects";
import { Multipart } from "../upload/multipart";
import { partsOf } from "../upload/parts";

const COPY_BYTES_MAX = 5 * 2 ** 30;
const COPY_PART_BYTES = 2 ** 29;
/** What a copy does not inherit unless it is asked to, and what a copy in parts does not inherit either. */
const STORAGE_HEADERS = /^x-amz-(storage-class|website-redirect-location|server-side-encryption(-aws-kms-key-id|-bucket-key-enabled)?)$/;
const METADATA_HEADERS = /^(x-amz-meta-.*|content-(type|encoding|language|disposition)|expires|x-cairn-cache-control)$/;

function pick(head: Headers, names: RegExp): Record<string, string> {
  return Object.fromEntries([...head].filter(([name]) => names.test(name)).map(([name, value]) => [name.replace(/^x-cairn-/, ""), value]));
}

function sourceOf({ bucket, key, versionId = "" }: ObjectId) {
  return { "x-amz-copy-source": `${bucket}/${uriEncode(key)}?versionId=${uriEncode(versionId)}` };
}

async function copyInParts(version: ObjectId, head: Headers): Promise<void> {
  const headers = { ...pick(head, STORAGE_HEADERS), ...pick(head, METADATA_HEADERS) };
  // HEAD hides the count of tags from a user who may not read them. A policy may depend on them, so that must fail the restore.
  const tags = await readTags(version);
  if (tags.length > 0) headers["x-amz-tagging"] = tags.map(({ Key, Value }) => `${uriEncode(Key)}=${uriEncode(Value)}`).join("&");
  const multipart = await Multipart.create(version, headers);
  try {
    for (const { number, start, end } of partsOf(sizeOf(head), COPY_PART_BYTES)) {
      const headers = { ...sourceOf(version), "x-amz-copy-source-range": `bytes=${start}-${end - 1}` };
      multipart.stored.set(number, { ETag: (await s3Xml("PUT", { ...multipart.target(number), headers })).text("ETag") });
    }
    await multipart.complete();
  } catch (error) {
    await Promise.allSettled([multipart.abort()]); // The first failure is the one to report.
    throw error;
  }
}

export async function restoreVersion(version: ObjectId): Promise<void> {
  const head = await headObject(version);
  if (sizeOf(head) > COPY_BYTES_MAX) return copyInParts(version, head);
  await s3Xml("PUT", { bucket: version.bucket, key: version.key, headers: { ...pick(head, STORAGE_HEADERS), ...sourceOf(version) } });
}

export async function restoreDeleted(bucket: string, files: Entry[]): Promise<void> {
  try {
    for (const { key } of files) {
      const newest = (await listVersions({ bucket, key })).entries.find((version) => !version.isDeleted);
      if (!newest) throw new Error(`“${baseName(key)}” has no version left to restore.`);
      if (newest.isOld) await restoreVersion({ bucket, key, versionId: newest.versionId });
    }
  } finally {
    announceChange();
  }
  toast(`Restored ${plural(files.length, "file")}.`);
}
