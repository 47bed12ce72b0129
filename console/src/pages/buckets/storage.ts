// The sizes, quotas and public access of buckets, as far as the user may see them.
import { admin, can, consoleAction, optional } from "../../api";

export type Exposure = "public" | "conditional" | "accounts" | "private";
export type Limits = Record<`${"max" | "soft"}_${"bytes" | "objects"}`, number | null>;
export type Quota = Limits & { scope: string; name: string; state: "ok" | "soft" | "full"; bytes: number; objects: number };

/** An operator gets all fields from the admin API. Anybody else gets those that their rights in the bucket cover. */
export interface Summary {
  name: string;
  created?: string;
  erasure?: string;
  objects?: number;
  bytes?: number;
  object_lock?: boolean;
  versioning?: "unset" | "enabled" | "suspended";
  /** Null if the account was deleted. */
  owner?: string | null;
  exposure?: Exposure;
  acls_can_publish?: boolean;
  quotas?: Quota[];
}

const NAMES_PER_CALL = 100;

export async function summarize(names: string[], signal?: AbortSignal): Promise<Summary[]> {
  const summaries: Summary[] = [];
  for (let first = 0; first < names.length; first += NAMES_PER_CALL) {
    const members = names.slice(first, first + NAMES_PER_CALL).map((name, index) => [`Buckets.member.${index + 1}`, name]);
    summaries.push(...(await consoleAction<{ buckets: Summary[] }>("ListBucketStorage", Object.fromEntries(members), signal)).buckets);
  }
  return summaries;
}

export async function loadSummary(name: string, signal?: AbortSignal): Promise<Summary | undefined> {
  if (can("cairn:SettingRead")) return optional(admin.get<Summary>("buckets/show", { name }, signal));
  return (await summarize([name], signal))[0];
}

/** Adds the figures to the rows of ListBuckets. */
export async function withSummaries(rows: Summary[], signal?: AbortSignal): Promise<Summary[]> {
  const summaries = await summarize(
    rows.map(({ name }) => name),
    signal,
  );
  return rows.map((row, index) => ({ ...row, ...summaries[index] }));
}
