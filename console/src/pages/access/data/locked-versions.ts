// Counts the versions under Object Lock that need a KMS key. A count can take long, so it arrives in parts.
import { admin, can, checkAccess, listBuckets, optional, type Query, s3, s3Xml, serverNow, type XmlElement } from "../../../api";
import type { KmsKey } from "./kms";

/** Each version of a page takes one request. */
const PAGE_VERSIONS = 50;
const UNREADABLE =
  "A version cannot be examined while its key is disabled or if it uses SSE-C. Enable the key, or ask an operator to count.";

async function* countInStore(key: KmsKey, signal: AbortSignal): AsyncGenerator<number> {
  let after: string | undefined;
  do {
    const page = await admin.get("kms/keys/locked", { name: key.id, after }, signal);
    yield page.locked_versions;
    after = page.next ?? undefined;
  } while (after);
}

async function isLockedWith(key: KmsKey, bucket: string, version: XmlElement, signal: AbortSignal): Promise<boolean> {
  const response = await optional(
    s3("HEAD", { bucket, key: version.text("Key"), query: { versionId: version.text("VersionId") }, signal }),
  ).catch((error) => {
    // The response to HEAD has no body that could name the cause.
    throw error.status === 400 ? new Error(UNREADABLE) : error;
  });
  const header = (name: string) => response?.headers.get(`x-amz-${name}`) ?? "";
  if (!header("server-side-encryption-aws-kms-key-id").endsWith(key.id)) return false;
  const isHeld = header("object-lock-legal-hold") === "ON" || header("object-lock-event-hold") === "ON";
  return isHeld || Date.parse(header("object-lock-retain-until-date")) > serverNow();
}

async function* countInBucket(key: KmsKey, bucket: string, signal: AbortSignal): AsyncGenerator<number> {
  // Without these rights S3 leaves the headers out, and every version would look unlocked.
  const rights = await checkAccess(
    ["s3:GetObjectRetention", "s3:GetObjectLegalHold"].map((action) => [action, `arn:aws:s3:::${bucket}/*`]),
  );
  if (rights.includes(false)) throw new Error(`You may not read the locks in the bucket ${bucket}.`);
  let markers: Query = {};
  for (;;) {
    const page = await s3Xml("GET", { bucket, query: { versions: "", "max-keys": PAGE_VERSIONS, ...markers }, signal });
    yield (await Promise.all(page.all("Version").map((version) => isLockedWith(key, bucket, version, signal)))).filter(Boolean).length;
    if (page.text("IsTruncated") !== "true") return;
    markers = { "key-marker": page.text("NextKeyMarker"), "version-id-marker": page.text("NextVersionIdMarker") };
  }
}

async function* countInOwnBuckets(key: KmsKey, signal: AbortSignal): AsyncGenerator<number> {
  for (const { name: bucket } of await listBuckets(signal))
    if (await optional(s3Xml("GET", { bucket, query: { "object-lock": "" }, signal }))) yield* countInBucket(key, bucket, signal);
}

export const countsWholeStore = () => can("cairn:KmsRead");

export function countLockedVersions(key: KmsKey, signal: AbortSignal): AsyncGenerator<number> {
  return countsWholeStore() ? countInStore(key, signal) : countInOwnBuckets(key, signal);
}
