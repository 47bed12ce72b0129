export interface MigrationJob {
  began: string;
  ended: string | null;
  seen: number;
  total: number | null;
  done: number;
  bytes: number;
  changed: number;
  failed: number;
  failures: { extra?: number };
  eta_seconds: number | null;
  samples: (string | null)[];
  report: { bucket: string; prefix: string } | null;
}

export interface Migration {
  bucket: string;
  remote: string;
  state: keyof typeof STATES;
  trouble: string | null;
  started: string;
  ended: string | null;
  without: string | null;
  copy: MigrationJob | null;
  verify: MigrationJob | null;
  proof: { proved: string[]; unproved: string[]; count_is_higher?: boolean } | null;
  /** Only in the answer to a POST. */
  tiers?: { class: string; bucket: string; is_certain: boolean }[];
}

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
