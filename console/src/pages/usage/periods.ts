import type { Step } from "./history";

export interface Period {
  /** The "since" of the report. */
  value: string;
  label: string;
  step: Step;
  until?: string;
}

export const DEFAULT_PERIOD: Period = { value: "30d", label: "Last 30 days", step: "day" };
const MONTHS_KEPT = 13;
const monthName = new Intl.DateTimeFormat("en", { month: "long", year: "numeric", timeZone: "UTC" });

export function periods(nowMs: number): Period[] {
  const now = new Date(nowMs);
  const month = (back: number) => new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() - back));
  const text = (back: number) => month(back).toISOString().slice(0, 7);
  return [
    { value: "24h", label: "Last 24 hours", step: "hour" },
    { value: "7d", label: "Last 7 days", step: "hour" },
    DEFAULT_PERIOD,
    { value: "90d", label: "Last 90 days", step: "day" },
    { value: "365d", label: "Last 365 days", step: "day" },
    ...Array.from(
      { length: MONTHS_KEPT },
      (_, back): Period => ({ value: text(back), until: text(back - 1), label: monthName.format(month(back)), step: "day" }),
    ),
  ];
}
