import type { Admin } from "../../api";

export type MigrationJob = Admin["Job"];
export type Migration = Admin["Migration"];

export const STATES = {
  preparing: { label: "Interrupted", tone: "danger" },
  copying: { label: "Copying", tone: "info" },
  paused: { label: "Paused", tone: "warning" },
  incomplete: { label: "Incomplete", tone: "danger" },
  copied: { label: "Copied", tone: "info" },
  verifying: { label: "Verifying", tone: "info" },
  differs: { label: "Differs", tone: "danger" },
  verified: { label: "Verified", tone: "ok" },
  finished: { label: "Finished", tone: "ok" },
  abandoned: { label: "Abandoned", tone: "neutral" },
} as const;

export function isWorking({ state }: Migration): boolean {
  return state === "copying" || state === "verifying";
}
