// The rows of GET /admin/v1/usage, and their sums over time.
import type { Admin } from "../../api";

export type UsageRow = Omit<Admin["Usage"], "cost">;

export function tieredBytes(row: UsageRow): number {
  return (row.tiers ?? []).reduce((sum, tier) => sum + tier.bytes, 0);
}

export function hasClassPrice(row: UsageRow): boolean {
  return (row.tiers ?? []).some((tier) => tier.cost_per_gib_month !== null);
}

/** `price` applies to everything that is not in a class with a price of its own. */
export function costOf(row: UsageRow, price: number): number {
  return (row.tiers ?? []).reduce(
    (cost, tier) => cost + tier.gib_months * ((tier.cost_per_gib_month ?? price) - price),
    row.gib_months * price,
  );
}

export const STEP_SECONDS = { hour: 3600, day: 86_400 };
export type Step = keyof typeof STEP_SECONDS;

/** The first row of a report may begin in the middle of a day. */
function stepStart(row: { from: string }, step: Step): number {
  return Math.floor(Date.parse(row.from) / 1000 / STEP_SECONDS[step]) * STEP_SECONDS[step];
}

/** The start of each step, in seconds, from the earliest row to the end of the report. */
export function timeline(rows: { from: string }[], step: Step, until: string): number[] {
  const first = rows.reduce((earliest, row) => Math.min(earliest, stepStart(row, step)), Number.POSITIVE_INFINITY);
  const times = [];
  for (let time = first; time < Date.parse(until) / 1000; time += STEP_SECONDS[step]) times.push(time);
  return times;
}

/** The server omits steps in which nothing was stored, so these are zero. */
export function totalsAt(times: number[], rows: UsageRow[], step: Step, amount: (row: UsageRow) => number): number[] {
  const totals = new Map<number, number>();
  for (const row of rows) {
    const time = stepStart(row, step);
    totals.set(time, (totals.get(time) ?? 0) + amount(row));
  }
  return times.map((time) => totals.get(time) ?? 0);
}
