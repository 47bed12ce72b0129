// A plan is gathered bucket by bucket, and each bucket is counted in parts.
import { type Admin, admin, type GetResponse } from "../../api";

export interface Source {
  remote: string;
  account?: string;
  /** Empty for all of them. */
  buckets: string[];
}

export type BucketPlan = GetResponse<"migrations/plan">;
export type Count = Omit<Admin["SourceCount"], "delete_markers" | "archived_keys">;

export interface Plan {
  buckets: BucketPlan[];
  freeBytes: number;
  isLimitedByQuota: boolean;
}

export function canStart(plan: BucketPlan): boolean {
  return plan.refusal === null && plan.state === null;
}

export function blockingSettings(plan: BucketPlan): string[] {
  return [...new Set(plan.problems.filter(({ blocks }) => blocks).map(({ setting }) => setting))];
}

export async function loadPlan({ remote, account, buckets: named }: Source, signal: AbortSignal): Promise<Plan> {
  const names = named.length > 0 ? named : await admin.list("migrations/source", "buckets", { remote }, signal);
  const buckets = [];
  for (const bucket of new Set(names)) buckets.push(await admin.get("migrations/plan", { remote, bucket, account }, signal));
  const onDisks = (await admin.get("migrations/room", {}, signal)).free_bytes;
  const freeBytes = buckets.reduce((least, plan) => Math.min(least, plan.quota_free_bytes ?? least), onDisks);
  return { buckets, freeBytes, isLimitedByQuota: freeBytes < onDisks };
}

/** Reports the sum so far after each part. */
export async function countBucket(remote: string, bucket: string, signal: AbortSignal, onCount: (sum: Count) => void): Promise<void> {
  const sum: Count = { objects: 0, versions: 0, bytes: 0, archived: 0, unusable_ids: 0, next: null };
  const seenCursors = new Set<Count["next"]>();
  do {
    const part = await admin.get("migrations/count", { remote, bucket, after: sum.next ?? undefined }, signal);
    // A source whose pages lead back to each other would be counted for ever.
    if (seenCursors.has(part.next)) throw new Error(`The source's listing of ${bucket} does not advance.`);
    seenCursors.add(part.next);
    for (const name of ["objects", "versions", "bytes", "archived", "unusable_ids"] as const) sum[name] += part[name];
    sum.next = part.next;
    onCount({ ...sum });
  } while (sum.next !== null);
}

export async function startBuckets({ remote, account }: Source, plans: BucketPlan[], paused: boolean): Promise<void> {
  const requests = plans.map((plan) => ({ remote, account, paused, bucket: plan.bucket, without: blockingSettings(plan) }));
  for (const request of requests) {
    const now = (await admin.post("migrations", { ...request, dry_run: true })) as Admin["MigrationPlan"];
    const obstacle = now.refusal ?? now.problems.find(({ blocks }) => blocks)?.reason;
    if (obstacle) throw new Error(`Nothing was started, because the plan for ${now.bucket} has changed: ${obstacle}`);
  }
  for (const request of requests) await admin.post("migrations", request);
}
