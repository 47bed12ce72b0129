// Moves or copies the files of a plan, each on its own.
//
// Within a bucket, a move is one RenameObject, which happens whole or not at all. Otherwise it has three steps:
//   1. HEAD reads the source. An interruption has changed nothing.
//   2. The source is copied, if it still has that ETag and the target is free. An interruption leaves the file in both places.
//   3. The source is deleted, if it still has that ETag and time.
import { checkAccess, hasStatus, optional, readVersioning, s3, serverNow } from "../../../api";
import { asError } from "../../../lib";
import { type HeaderValues, lockOf } from "../headers";
import { arnOf, folderOf, keyProblem, type ObjectId } from "../keys";
import { headObject, needsRestore, sizeOf } from "../objects";
import { encryptionHeaders } from "../upload/options";
import { withConnection, withRetries } from "../upload/transfer";
import { type Attempt, NameTaken, type Task } from "./batch";
import { copyObject } from "./copy";
import { batchesOf } from "./delete";
import { overlapTest, type Plan, targetKey } from "./move-plan";
import { renameObject } from "./rename";

interface Step extends Attempt {
  source: ObjectId;
  target: ObjectId;
  /** False if no lock can be seen on the source, which saves a rename the request that would look for one. */
  mayBeLocked: boolean;
}

function conditionOf({ mayReplace }: Step): HeaderValues {
  return mayReplace ? {} : { "if-none-match": "*" };
}

/** An empty object that only stands for a folder. If the target has one too, the folders merge. */
function isFolderMarker({ source }: Step, head: Headers): boolean {
  return source.key.endsWith("/") && sizeOf(head) === 0;
}

/** It is undefined for a file whose key is unavailable, which can still be renamed. */
async function readSource({ source, signal }: Step): Promise<Headers | undefined> {
  try {
    return await withRetries(() => headObject(source), signal);
  } catch (error) {
    if (hasStatus(error, 400)) return undefined;
    throw error;
  }
}

async function copyToTarget(step: Step, head: Headers | undefined): Promise<Headers> {
  const { source, target, signal } = step;
  if (!head) throw new Error("It is encrypted with a key that only its owner has (SSE-C), or with a disabled key.");
  if (needsRestore(head)) throw new Error("It is archived. Open it and restore it first.");
  const headers = head.has("x-amz-server-side-encryption") ? {} : encryptionHeaders(target.bucket);
  try {
    await copyObject({ source, head, target, headers, condition: conditionOf(step), signal });
  } catch (error) {
    if (!hasStatus(error, 412)) throw error;
    const hasChanged = step.mayReplace || (await headObject(source)).get("etag") !== head.get("etag");
    if (hasChanged) throw new Error("Someone changed it in the meantime.");
    if (!isFolderMarker(step, head)) throw new NameTaken();
  }
  return head;
}

async function deleteSource({ source }: Step, head: Headers): Promise<void> {
  const headers = { "if-match": head.get("etag") ?? "", "x-amz-if-match-last-modified-time": head.get("last-modified") ?? "" };
  try {
    await withRetries(() => s3("DELETE", { ...source, headers }));
  } catch (error) {
    if (hasStatus(error, 404)) return;
    if (hasStatus(error, 412)) throw new Error("Someone changed it in the meantime. The destination has a copy of its earlier state.");
    throw new Error(`It was copied, but the original could not be deleted. ${asError(error).message}`);
  }
}

/** Returns false if the file has to be copied instead. */
async function rename(step: Step): Promise<boolean> {
  const { source, target, mayReplace, signal } = step;
  try {
    await renameObject(source, target, mayReplace, signal);
    return true;
  } catch (error) {
    if (hasStatus(error, 400) && error.message.includes("too many pieces")) return false;
    if (!hasStatus(error, 412)) throw error;
    const head = source.key.endsWith("/") && (await readSource(step));
    if (!head || !isFolderMarker(step, head)) throw new NameTaken();
    await deleteSource(step, head);
    return true;
  }
}

async function readUnlockedSource(step: Step): Promise<Headers | undefined> {
  const head = await readSource(step);
  // The server would accept the move, but would only hide the locked version, and the new one would have no lock.
  if (head && Object.keys(lockOf(head, serverNow())).length > 0) throw new Error("Retention or a legal hold protects it.");
  return head;
}

/** For a user who may not read the bucket's setting, any bucket with versions may have locks, if they may read those. */
async function mayHaveLocks({ sourceBucket: bucket, legs }: Plan): Promise<boolean> {
  try {
    return (await optional(s3("GET", { bucket, query: { "object-lock": "" } }))) !== undefined;
  } catch (error) {
    if (!hasStatus(error, 403)) throw error;
    if (!["Enabled", "Unknown"].includes(await readVersioning(bucket))) return false;
    const [folder = "", ...others] = new Set(legs.map(({ from }) => folderOf(from)));
    const checks = ["s3:GetObjectRetention", "s3:GetObjectLegalHold"].map((action) => [action, arnOf(bucket, `${folder}*`)] as const);
    return others.length > 0 || (await checkAccess(checks)).includes(true);
  }
}

export async function moveFile(step: Step): Promise<void> {
  if (step.source.bucket === step.target.bucket) {
    if (step.mayBeLocked) await withConnection(() => readUnlockedSource(step), step.signal);
    if (await rename(step)) return;
  }
  await deleteSource(step, await copyToTarget(step, await readUnlockedSource(step)));
}

export async function copyFile(step: Step): Promise<void> {
  await copyToTarget(step, await readSource(step));
}

export async function* tasksOf(plan: Plan, act: (step: Step) => Promise<void>, signal: AbortSignal): AsyncGenerator<Task> {
  const overlaps = overlapTest(plan);
  const mayBeLocked = act === moveFile && (await mayHaveLocks(plan));
  const taskOf = (key: string, to: string): Task => ({
    key,
    run: async (attempt) => {
      const problem = keyProblem(to) || (overlaps(to) && "Its new place is inside the selection. Choose another destination.");
      if (problem) throw new Error(problem);
      if (to === "") throw new Error("It has no name of its own, so it cannot go to the top of a bucket.");
      await act({ ...attempt, mayBeLocked, source: { bucket: plan.sourceBucket, key }, target: { bucket: plan.targetBucket, key: to } });
    },
  });
  for (const leg of plan.legs) {
    for await (const entries of batchesOf(plan.sourceBucket, [{ key: leg.from, isFolder: leg.isFolder }], false, signal)) {
      for (const { key, size } of structuredClone(entries)) {
        const to = targetKey(leg, key);
        // A folder's marker has no counterpart at the top of a bucket.
        if (to !== "" || size) yield taskOf(key, to);
      }
    }
  }
}
