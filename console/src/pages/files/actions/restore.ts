// A deleted file is restored by removing its delete markers, which needs no space and keeps its date, ACL and lock. For a user who may not
// delete versions, where a replica would keep its markers, and for an older version, the version is copied onto its own key instead.
import { consoleAction, hasStatus, optional, s3, s3Xml, type XmlElement } from "../../../api";
import { formatBytes, plural } from "../../../lib";
import type { HeaderValues } from "../headers";
import type { ObjectId } from "../keys";
import { type Entry, headObject, needsRestore, targetOf } from "../objects";
import type { Rights } from "../rights";
import { encryptionHeaders } from "../upload/options";
import { withRetries } from "../upload/transfer";
import type { Task } from "./batch";
import { startBatch } from "./batch-panel";
import { copyObject } from "./copy";
import { batchesOf } from "./delete";
import type { Amount } from "./deletions";

/** The top of one key's history. */
interface History {
  key: string;
  /** The delete markers above `version`, newest first. There are none if the file exists. */
  markers: Entry[];
  /** The newest version that has contents, unless all of those are gone. */
  version?: Entry;
  /** Replication has copied the markers, and would not copy their removal. The file would stay deleted at the destination. */
  hasLastingMarkers: boolean;
}

export interface Scope {
  bucket: string;
  /** A folder stands for every key that starts with its own. */
  entries: Entry[];
  rights: Rights;
}

const NEWER_VERSION = "A newer version was written, or it was restored already. It was left as it is.";

export function mayRestore(rights: Rights): boolean {
  return Boolean(rights.ListBucketVersions && (rights.DeleteObjectVersion || (rights.PutObject && rights.GetObjectVersion)));
}

export async function restoreVersion(version: ObjectId, condition?: HeaderValues, signal?: AbortSignal): Promise<void> {
  const head = await headObject(version);
  if (needsRestore(head)) throw new Error("This version is archived. Open it and restore it from the archive first.");
  const headers = head.has("x-amz-server-side-encryption") ? {} : encryptionHeaders(version.bucket);
  await copyObject({ source: version, head, target: version, headers, condition, signal });
}

function ruleKeepsMarkers(rule: XmlElement): boolean {
  const isOn = (element: string) => rule.text(`${element}/Status`) === "Enabled";
  const copiesMarkers = isOn("DeleteMarkerReplication") || !(rule.one("Filter") || rule.one("DeleteMarkerReplication"));
  return copiesMarkers && !isOn("DeleteReplication");
}

/** For a user who may not read the rules, one replicated version counts as such a rule. One who may read neither cannot copy anyway. */
async function replicaKeepsMarkers(version: ObjectId, signal: AbortSignal): Promise<boolean> {
  try {
    const rules = await optional(s3Xml("GET", { bucket: version.bucket, query: { replication: "" }, signal }));
    return rules?.all("Rule").some(ruleKeepsMarkers) ?? false;
  } catch (error) {
    if (!hasStatus(error, 403)) throw error;
  }
  try {
    return ((await headObject(version)).get("x-amz-replication-status") ?? "REPLICA") !== "REPLICA";
  } catch (error) {
    if (hasStatus(error, 400) || hasStatus(error, 403)) return false;
    throw error;
  }
}

/** A key's versions are listed together, newest first. */
export async function* historiesOf({ bucket, entries, rights }: Scope, signal: AbortSignal): AsyncGenerator<History> {
  let history: History | undefined;
  let hasLastingMarkers: boolean | undefined;
  for await (const versions of batchesOf(bucket, entries, true, signal)) {
    for (const version of structuredClone(versions)) {
      if (history && history.key !== version.key) yield history;
      if (history?.key !== version.key) history = { key: version.key, markers: [], hasLastingMarkers: false };
      if (history.version) continue;
      if (version.isDeleted) history.markers.push(version);
      else history.version = version;
      if (!history.version || history.markers.length === 0 || !rights.DeleteObjectVersion) continue;
      hasLastingMarkers ??= await replicaKeepsMarkers({ bucket, key: version.key, versionId: version.versionId }, signal);
      history.hasLastingMarkers = hasLastingMarkers;
    }
  }
  if (history) yield history;
}

/** It is undefined unless the file is deleted and can be restored. Further deletions of a deleted file changed nothing. */
export function deletedMsOf({ markers, version }: History): number | undefined {
  const first = markers.at(-1);
  return version && first && Date.parse(first.modified ?? "");
}

/** Why the markers cannot simply be removed. */
export function whyCopied({ rights }: Scope, { markers, hasLastingMarkers }: History): string | false {
  if (!rights.DeleteObjectVersion) return "You may not delete versions";
  if (hasLastingMarkers) return "Replication passes on only a new version";
  // While versioning is suspended, a new file takes over the id "null" from its marker. Removing that id could then destroy the file.
  return markers.some(({ versionId }) => versionId === "null") && "Versioning was suspended";
}

/** Why copies of this amount cannot be made. A user of another account is not told, and learns it from each copy. */
export async function quotaProblem(
  { bucket, entries, rights }: Scope,
  { count, bytes }: Amount,
  signal?: AbortSignal,
): Promise<string | false> {
  const question = { Bucket: bucket, Key: entries[0]?.key ?? "", Bytes: bytes, Objects: count };
  const { fits } = await consoleAction<{ fits: boolean | null }>("CheckQuota", question, signal);
  return (
    fits === false &&
    `The quota has no room for copies of ${plural(count, "file")} (${formatBytes(bytes)}). The deleted files are still kept. ` +
      `Ask for a larger quota${rights.DeleteObjectVersion ? "" : ", or ask someone who may delete versions to restore them, which takes no space"}.`
  );
}

/** Returns false if the user may not. No lock applies to a marker. The newest marker goes last, so the file stays deleted until that. */
async function removeMarkers(bucket: string, { key, markers }: History): Promise<boolean> {
  try {
    for (const { versionId } of markers.toReversed()) await withRetries(() => s3("DELETE", targetOf({ bucket, key, versionId })));
    return true;
  } catch (error) {
    if (!hasStatus(error, 403)) throw error;
    return false;
  }
}

async function restoreFile(scope: Scope, history: History, signal: AbortSignal): Promise<void> {
  const { key, markers, version } = history;
  if (markers.length === 0) throw new Error(NEWER_VERSION);
  if (!version) throw new Error("Its contents were deleted permanently in the meantime.");
  if (!whyCopied(scope, history) && (await removeMarkers(scope.bucket, history))) return;
  await restoreVersion({ bucket: scope.bucket, key, versionId: version.versionId }, { "if-none-match": "*" }, signal).catch((error) => {
    throw hasStatus(error, 412) ? new Error(NEWER_VERSION) : error;
  });
}

function taskOf(scope: Scope, history: History): Task {
  const copiedBytes = history.markers.length > 0 && whyCopied(scope, history) ? history.version?.size : undefined;
  return { key: history.key, copiedBytes, run: ({ signal }) => restoreFile(scope, history, signal) };
}

function refusedTask(key: string, reason: string): Task {
  return { key, run: () => Promise.reject(new Error(reason)) };
}

function startRestoring(title: string, scope: Scope, tasks: (signal: AbortSignal) => AsyncIterable<Task>): void {
  const problemWith = async (copies: Amount) => copies.count > 0 && quotaProblem(scope, copies);
  startBatch({ title, verb: "Restored", bucket: scope.bucket, tasks, problemWith });
}

export function restoreSince(title: string, scope: Scope, sinceMs: number): void {
  startRestoring(title, scope, async function* (signal) {
    for await (const history of historiesOf(scope, signal)) {
      if ((deletedMsOf(history) ?? -1) >= sinceMs) yield taskOf(scope, history);
    }
  });
}

/** Restores exactly the files of one deletion. `markerIds` has the version id of the marker that it gave each key. */
export function undoDeletion(scope: Scope, markerIds: ReadonlyMap<string, string>): void {
  startRestoring("Undo the deletion", scope, async function* (signal) {
    const unseen = new Set(markerIds.keys());
    for await (const history of historiesOf(scope, signal)) {
      const { key, markers } = history;
      if (!unseen.delete(key)) continue;
      const isUnchanged = markers.length === 1 && markers[0]?.versionId === markerIds.get(key);
      if (isUnchanged || markers.length === 0) yield taskOf(scope, history);
      else yield refusedTask(key, "Someone else deleted it too, so it was left as it is.");
    }
    for (const key of unseen) yield refusedTask(key, "It was deleted permanently in the meantime.");
  });
}
