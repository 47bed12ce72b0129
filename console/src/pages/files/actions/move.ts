// Moves or copies the files of a plan, each on its own.
//
// Within a bucket, a move is one RenameObject, which happens whole or not at all. Otherwise it has three steps:
//   1. HEAD reads the source. An interruption has changed nothing.
//   2. The source is copied, if it still has that ETag and the target is free. An interruption leaves the file in both places.
//   3. The source is deleted, if it still has that ETag and time.
import { hasStatus, s3, serverNow, uriEncode } from "../../../api";
import { asError, randomId } from "../../../lib";
import { type HeaderValues, lockOf } from "../headers";
import { keyProblem, type ObjectId } from "../keys";
import { headObject, needsRestore, sizeOf } from "../objects";
import { encryptionHeaders } from "../upload/options";
import { withRetries } from "../upload/transfer";
import { type Attempt, NameTaken, type Task } from "./batch";
import { copyObject } from "./copy";
import { batchesOf } from "./delete";
import { overlapTest, type Plan, targetKey } from "./move-plan";

interface Step extends Attempt {
  source: ObjectId;
  target: ObjectId;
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

/** Returns false if the file has to be copied instead. The token makes it safe to repeat a request whose response was lost. */
async function rename(step: Step, head: Headers | undefined): Promise<boolean> {
  const { source, target, signal } = step;
  const from = `/${source.bucket}/${uriEncode(source.key)}`;
  const headers = { "x-amz-rename-source": from, "x-amz-client-token": randomId(), ...conditionOf(step) };
  try {
    await withRetries(() => s3("PUT", { ...target, query: { renameObject: "" }, headers }), signal);
    return true;
  } catch (error) {
    if (hasStatus(error, 400) && error.message.includes("too many pieces")) return false;
    if (!hasStatus(error, 412)) throw error;
    if (!head || !isFolderMarker(step, head)) throw new NameTaken();
    await deleteSource(step, head);
    return true;
  }
}

export async function moveFile(step: Step): Promise<void> {
  const head = await readSource(step);
  // The server would accept this, but would only hide the locked version, and the new one would have no lock.
  if (head && Object.keys(lockOf(head, serverNow())).length > 0) throw new Error("Retention or a legal hold protects it.");
  if (step.source.bucket === step.target.bucket && (await rename(step, head))) return;
  await deleteSource(step, await copyToTarget(step, head));
}

export async function copyFile(step: Step): Promise<void> {
  await copyToTarget(step, await readSource(step));
}

export async function* tasksOf(plan: Plan, act: (step: Step) => Promise<void>, signal: AbortSignal): AsyncGenerator<Task> {
  const overlaps = overlapTest(plan);
  const taskOf = (key: string, to: string): Task => ({
    key,
    run: async (attempt) => {
      const problem = keyProblem(to) || (overlaps(to) && "Its new place is inside the selection. Choose another destination.");
      if (problem) throw new Error(problem);
      if (to === "") throw new Error("It has no name of its own, so it cannot go to the top of a bucket.");
      await act({ ...attempt, source: { bucket: plan.sourceBucket, key }, target: { bucket: plan.targetBucket, key: to } });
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
