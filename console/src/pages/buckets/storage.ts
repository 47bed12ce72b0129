// The sizes, quotas and public access of buckets, as far as the user may see them.
import { type Admin, admin, can, consoleAction, optional } from "../../api";

export type Exposure = Admin["Bucket"]["exposure"];
export type Limits = Pick<Quota, `${"max" | "soft"}_${"bytes" | "objects"}`>;
export type Quota = Admin["Quota"];

/** An operator gets all fields from the admin API. Anybody else gets those that their rights in the bucket cover. */
export type Summary = Pick<Admin["BucketDetail"], "name"> & Partial<Admin["BucketDetail"]>;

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
  if (can("cairn:SettingRead")) return optional(admin.get("buckets/show", { name }, signal));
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
