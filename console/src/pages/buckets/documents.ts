// Reading and changing a bucket's documents without overwriting someone else's change.
import { ApiError, hasStatus, optional, s3 } from "../../api";
import { type Load, useLoad } from "../../lib";
import { isSame } from "./model/drafts";
import type { Format } from "./model/formats";

export interface Stored<T> {
  value: T;
  revision: string;
  /** Settings that belong to the document but are sent as headers. */
  headers: Record<string, string>;
}

const TRANSITION_MINIMUM = "x-amz-transition-default-minimum-object-size";
const WITHOUT_REVISION = ["versioning", "object-lock"];
const ATTEMPTS_MAX = 4;

/** S3 answers 405 when another account asks for a bucket's policy, even if the policy allows that. */
function explainForeignBucket(error: unknown): never {
  if (!hasStatus(error, 405)) throw error;
  throw new ApiError(403, "AccessDenied", "Only the account that owns this bucket can see and change its policy.");
}

function queryOf({ subresource, id }: Format<unknown>) {
  return { [subresource]: "", id };
}

export async function readDocument<T>(bucket: string, format: Format<T>, signal?: AbortSignal): Promise<Stored<T>> {
  const response = await optional(s3("GET", { bucket, query: queryOf(format), signal })).catch(explainForeignBucket);
  const minimum = response?.headers.get(TRANSITION_MINIMUM);
  return {
    value: response ? format.parse(await response.text()) : ({} as T),
    revision: response?.headers.get("x-cairn-revision") ?? "none",
    headers: minimum ? { [TRANSITION_MINIMUM]: minimum } : {},
  };
}

/** Fails with 412 if the document is no longer `base`. */
export async function writeDocument<T>(bucket: string, format: Format<T>, value: T, base: Stored<T>): Promise<unknown> {
  const body = format.print(value);
  const send = (condition = {}) =>
    s3(body ? "PUT" : "DELETE", { bucket, query: queryOf(format), body, headers: { ...base.headers, ...condition } });
  try {
    if (!WITHOUT_REVISION.includes(format.subresource)) return await send({ "x-cairn-if-revision": base.revision });
  } catch (error) {
    if (!hasStatus(error, 501)) throw error;
  }
  if (body && format.needsRevision?.(base.value))
    throw new Error("This policy names users, and can be edited safely only when the store's upgrade is finished.");
  // The server cannot check the revision, as during an upgrade. Comparing here leaves only a moment for a race.
  if (isSame((await readDocument(bucket, format)).value, base.value)) return send();
  throw new ApiError(412, "PreconditionFailed", "Someone else changed this in the meantime, so nothing was saved.");
}

/** Applies `change` to the latest document, and again if that is replaced meanwhile. False if `change` backs out with undefined. */
export async function changeDocument<T>(
  bucket: string,
  format: Format<T>,
  change: (current: T) => T | Promise<T | undefined>,
): Promise<boolean> {
  for (let attempt = 1; ; attempt++) {
    const base = await readDocument(bucket, format);
    const value = await change(base.value);
    if (value === undefined) return false;
    try {
      await writeDocument(bucket, format, value, base);
      return true;
    } catch (error) {
      if (!hasStatus(error, 412) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

export function useDocument<T>(bucket: string, format: Format<T>): Load<T> {
  return useLoad(async (signal) => (await readDocument(bucket, format, signal)).value, [bucket, format]);
}
