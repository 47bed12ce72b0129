// A version is restored by copying it onto its own key, which leaves the history intact and needs no right to delete versions.
import { hasStatus } from "../../../api";
import type { HeaderValues } from "../headers";
import type { ObjectId } from "../keys";
import { type Entry, headObject, needsRestore } from "../objects";
import { encryptionHeaders } from "../upload/options";
import type { Task } from "./batch";
import { copyObject } from "./copy";
import { batchesOf } from "./delete";

export interface DeletedFile {
  /** The newest version that has contents. */
  version: Entry;
  deletedMs: number;
}

export async function restoreVersion(version: ObjectId, condition?: HeaderValues, signal?: AbortSignal): Promise<void> {
  const head = await headObject(version);
  if (needsRestore(head)) throw new Error("This version is archived. Open it and restore it from the archive first.");
  const headers = head.has("x-amz-server-side-encryption") ? {} : encryptionHeaders(version.bucket);
  await copyObject({ source: version, head, target: version, headers, condition, signal });
}

/** The deleted files among these files and below these folders. A key's versions are listed newest first. */
export async function* deletedFiles(bucket: string, entries: Entry[], signal: AbortSignal): AsyncGenerator<DeletedFile> {
  let marker: Entry | undefined;
  for await (const versions of batchesOf(bucket, entries, true, signal)) {
    for (const version of versions) {
      if (!version.isOld) marker = version.isDeleted ? version : undefined;
      if (version.isDeleted || version.key !== marker?.key) continue;
      yield { version: structuredClone(version), deletedMs: Date.parse(marker.modified ?? "") };
      marker = undefined;
    }
  }
}

async function restoreDeleted(version: ObjectId, signal: AbortSignal): Promise<void> {
  await restoreVersion(version, { "if-none-match": "*" }, signal).catch((error) => {
    throw hasStatus(error, 412) ? new Error("A new file with this name was written in the meantime.") : error;
  });
}

export async function* restoreTasks(bucket: string, entries: Entry[], sinceMs: number, signal: AbortSignal): AsyncGenerator<Task> {
  for await (const { version, deletedMs } of deletedFiles(bucket, entries, signal)) {
    const { key, versionId } = version;
    if (deletedMs >= sinceMs) yield { key, run: (attempt) => restoreDeleted({ bucket, key, versionId }, attempt.signal) };
  }
}
