// Sends one file. Bodies are slices of the File, which the browser streams from the disk.
import { ApiError, hasStatus, isReachable, type S3Options, s3 } from "../../../api";
import { delay, Store } from "../../../lib";
import { keyProblem, type ObjectId } from "../keys";
import { headObject, listPage, sizeOf } from "../objects";
import { checksumOf, unreadable } from "./checksum";
import { Multipart } from "./multipart";
import { PART_BYTES, partsOf } from "./parts";

export interface Transfer {
  object: ObjectId;
  size: number;
  /** Undefined if the browser could not open it. */
  file: Blob | undefined;
  sentBytes: number;
  /** The upload options, as they were when it was added or retried. */
  headers: Record<string, string>;
  /** Without it, a key that exists fails with status 412. */
  mayReplace?: boolean;
  /** It stays after a failure, so that a retry sends only the missing parts. */
  multipart?: Multipart;
  /** The checksum of a body that got no response, and so may have been stored. */
  unconfirmed?: string;
}

/** Browsers open six connections to a host. Two stay free for the pages. */
export const CONNECTIONS_MAX = 4;
const ATTEMPTS_MAX = 4;
const FIRST_BACKOFF_MS = 500;
/** For a larger file it pays to ask whether the key exists before sending it. */
const UNASKED_BYTES_MAX = 256 * 1024;
const connections = new Store(0);

export async function withConnection<T>(use: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  while (connections.value >= CONNECTIONS_MAX) await connections.until((count) => count < CONNECTIONS_MAX, signal);
  connections.set(connections.value + 1);
  return use().finally(() => connections.set(connections.value - 1));
}

function isTransient(error: unknown): boolean {
  if (!(error instanceof ApiError)) return false;
  return [0, 429, 500, 503].includes(error.status) || ["BadDigest", "RequestTimeout", "ConditionalRequestConflict"].includes(error.code);
}

/** The time for which the server is offline does not use up attempts. */
export async function withRetries<T>(call: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    await isReachable.until(Boolean, signal);
    try {
      return await call();
    } catch (error) {
      if (attempt === ATTEMPTS_MAX || !isTransient(error)) throw error;
    }
    await delay(FIRST_BACKOFF_MS * 2 ** (attempt - 1));
  }
}

function sendBody(transfer: Transfer, body: Blob, options: S3Options, signal: AbortSignal) {
  let counted = 0;
  const onProgress = (bytes: number) => {
    transfer.sentBytes += bytes - counted;
    counted = bytes;
  };
  const attempt = async () => {
    const checksum = await checksumOf(body, signal);
    try {
      const response = await s3("PUT", {
        ...options,
        headers: { ...options.headers, "x-amz-checksum-crc32": checksum },
        body,
        onProgress,
        signal,
      });
      onProgress(body.size);
      return { ETag: response.headers.get("etag") ?? "", ChecksumCRC32: checksum };
    } catch (error) {
      onProgress(0);
      if (hasStatus(error, 0, 500, 503)) transfer.unconfirmed = checksum;
      throw error;
    }
  };
  return withRetries(() => withConnection(attempt, signal), signal);
}

function condition({ mayReplace }: Transfer): Record<string, string> {
  return mayReplace ? {} : { "if-none-match": "*" };
}

function typeOf(file: Blob): Record<string, string> {
  return { "content-type": file.type || "application/octet-stream" };
}

/** Only a hint, because a user may be allowed to write but not to read. The condition on the write is what decides. */
function existing({ object }: Transfer, signal: AbortSignal): Promise<Headers | undefined> {
  return headObject(object, signal).catch(() => undefined);
}

/** It tries a listing first, because the 404 of a HEAD would count as an error in the metrics for every new file. */
async function isTaken(transfer: Transfer, signal: AbortSignal): Promise<boolean> {
  const { bucket, key } = transfer.object;
  const page = await listPage(bucket, false, { prefix: key, delimiter: "/", "max-keys": 1 }, signal).catch(() => undefined);
  return page ? page.entries[0]?.key === key : Boolean(await existing(transfer, signal));
}

async function sendWhole(transfer: Transfer, file: Blob, signal: AbortSignal): Promise<void> {
  try {
    await sendBody(
      transfer,
      file,
      { ...transfer.object, headers: { ...typeOf(file), ...transfer.headers, ...condition(transfer) } },
      signal,
    );
  } catch (error) {
    if (!hasStatus(error, 412)) throw error;
    if (transfer.object.key.endsWith("/")) return; // The empty folder is there already.
    const head = transfer.unconfirmed && (await existing(transfer, signal));
    const isOwnWrite = head && head.get("x-amz-checksum-crc32") === transfer.unconfirmed && sizeOf(head) === file.size;
    if (!isOwnWrite) throw error;
  }
}

async function sendMissingParts(transfer: Transfer, multipart: Multipart, file: Blob, signal: AbortSignal): Promise<void> {
  const missing = partsOf(file.size).filter(({ number }) => !multipart.stored.has(number));
  const failures: unknown[] = [];
  const work = async () => {
    for (let part = missing.shift(); part && failures.length === 0; part = missing.shift()) {
      multipart.stored.set(part.number, await sendBody(transfer, file.slice(part.start, part.end), multipart.target(part.number), signal));
    }
  };
  await Promise.all(Array.from({ length: CONNECTIONS_MAX }, () => work().catch((error) => failures.push(error))));
  if (failures.length > 0) throw failures[0];
}

async function sendInParts(transfer: Transfer, file: Blob, signal: AbortSignal): Promise<void> {
  const headers = { ...typeOf(file), ...transfer.headers, "x-amz-checksum-algorithm": "CRC32" };
  transfer.multipart ??= await withRetries(() => Multipart.create(transfer.object, headers), signal);
  const { multipart } = transfer;
  try {
    await sendMissingParts(transfer, multipart, file, signal);
    await withRetries(() => multipart.complete({ ...condition(transfer), "x-amz-mp-object-size": String(file.size) }), signal);
  } catch (error) {
    if (hasStatus(error, 404)) Object.assign(transfer, { multipart: undefined, sentBytes: 0 }); // Someone else has aborted it.
    throw error;
  }
}

export async function sendFile(transfer: Transfer, signal: AbortSignal): Promise<void> {
  const problem = keyProblem(transfer.object.key);
  if (problem) throw new Error(problem);
  const file = transfer.file ?? unreadable();
  const shouldAsk = !transfer.mayReplace && !transfer.multipart && !transfer.unconfirmed && file.size > UNASKED_BYTES_MAX;
  if (shouldAsk && (await isTaken(transfer, signal))) throw new ApiError(412, "PreconditionFailed", "This file already exists.");
  await (file.size > PART_BYTES ? sendInParts : sendWhole)(transfer, file, signal);
}
