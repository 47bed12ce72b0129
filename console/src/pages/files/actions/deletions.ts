// Tells the deletions in a folder apart by the times of their delete markers. S3 does not record which markers belong together.

export interface Amount {
  count: number;
  bytes: number;
}

/** The files that were deleted at this moment or later. */
export interface DeletedSince extends Amount {
  sinceMs: number;
}

/** A large deletion takes several requests of this many files, and a busy store may pause between them. */
export const DELETE_BATCH_MAX = 1000;
const PAUSE_SECONDS_MAX = { usual: 1, afterFullBatch: 60 };

/** `bySecond` has what was deleted in each second. Returns one row for each deletion, the last one first. Each includes the later ones. */
export function deletionsOf(bySecond: ReadonlyMap<number, Amount>): DeletedSince[] {
  const deletions: DeletedSince[] = [];
  const sum = { count: 0, bytes: 0 };
  let laterSecond = Infinity;
  for (const [second, { count, bytes }] of [...bySecond].sort(([left], [right]) => right - left)) {
    const pauseMax = count >= DELETE_BATCH_MAX ? PAUSE_SECONDS_MAX.afterFullBatch : PAUSE_SECONDS_MAX.usual;
    if (laterSecond - second <= pauseMax) deletions.pop();
    sum.count += count;
    sum.bytes += bytes;
    deletions.push({ ...sum, sinceMs: 1000 * second });
    laterSecond = second;
  }
  return deletions;
}
