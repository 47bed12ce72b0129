import { useMemo, useState } from "preact/hooks";
import { type Admin, admin, type Query, serverNow } from "../../../api";
import { formatBytes, formatCount, formatDate, Store, useLoad, useStore } from "../../../lib";
import { Badge, Button, EmptyState, ErrorNotice, Name, Notice, Segmented, Spinner, Stat, Table, type Tone } from "../../../ui";
import type { Bucket } from "../bucket";
import { LIFECYCLE, type Lifecycle } from "../model/lifecycle";

type Entry = Admin["PreviewEntry"];

const OUTCOMES = {
  deleted: { label: "Deleted permanently", tone: "danger" },
  hidden: { label: "Deleted, but restorable", tone: "warning" },
  moved: { label: "Moved to another class", tone: "info" },
  locked: { label: "Kept by a lock", tone: "neutral" },
  aborted: { label: "Upload aborted", tone: "neutral" },
  marker: { label: "Marker removed", tone: "neutral" },
} satisfies Record<string, { label: string; tone: Tone }>;
type Outcome = keyof typeof OUTCOMES;

interface Findings {
  totals: Map<Outcome, { count: number; bytes: number }>;
  samples: Entry[];
  /** Null once the whole bucket has been examined. */
  next?: string | null;
}

const PERIODS = [
  { value: "0", label: "Now" },
  { value: "7", label: "7 days" },
  { value: "31", label: "1 month" },
  { value: "366", label: "1 year" },
];
const SAMPLES_MAX = 1000;
/** A page is 1,000 versions. A dialog that is left open must not scan a huge bucket to its end. */
const PAGES_PER_RUN = 200;

export function previewPage(name: string, rules: Lifecycle, query: Query, signal?: AbortSignal) {
  return admin.post("lifecycle/preview", { rules: LIFECYCLE.print(rules) ?? "" }, { name, ...query }, signal);
}

function outcomeOf(entry: Entry, bucket: Bucket): Outcome {
  if (entry.locked) return "locked";
  // Unless versioning is enabled, expiry replaces the version without an ID.
  if (entry.action === "expire") return bucket.versioning === "Enabled" || entry.version_id !== "null" ? "hidden" : "deleted";
  return ({ "remove version": "deleted", "remove delete marker": "marker", "abort upload": "aborted", transition: "moved" } as const)[
    entry.action
  ];
}

async function scan(bucket: Bucket, rules: Lifecycle, days: string, findings: Store<Findings>, signal: AbortSignal): Promise<void> {
  for (let count = 0; count < PAGES_PER_RUN && findings.value.next !== null; count++) {
    const { versions, next } = await previewPage(bucket.name, rules, { days, after: findings.value.next }, signal);
    const totals = new Map(findings.value.totals);
    for (const entry of versions) {
      const outcome = outcomeOf(entry, bucket);
      const total = totals.get(outcome) ?? { count: 0, bytes: 0 };
      totals.set(outcome, { count: total.count + 1, bytes: total.bytes + (entry.bytes ?? 0) });
    }
    findings.set({ totals, samples: [...findings.value.samples, ...versions].slice(0, SAMPLES_MAX), next });
  }
}

function Samples({ bucket, samples }: { bucket: Bucket; samples: Entry[] }) {
  const badge = (entry: Entry) => {
    const { tone, label } = OUTCOMES[outcomeOf(entry, bucket)];
    return <Badge tone={tone}>{label}</Badge>;
  };
  return (
    <Table
      label="Affected objects"
      rows={samples}
      rowKey={(entry) => samples.indexOf(entry)}
      pageSize={20}
      columns={[
        {
          header: "Object",
          sort: (entry) => entry.key,
          cell: (entry) => (
            <>
              <Name value={entry.key} />
              {entry.action === "remove version" && (
                <div class="muted small">
                  Version <Name value={entry.version_id ?? ""} />
                </div>
              )}
            </>
          ),
        },
        { header: "Result", cell: badge },
        {
          header: "When",
          sort: (entry) => entry.when,
          cell: ({ when }) => <span class="nowrap">{Date.parse(when) < serverNow() + 60_000 ? "Now" : formatDate(when)}</span>,
        },
        { header: "Rule", hideOnPhone: true, cell: (entry) => <Name value={entry.rule} /> },
        { header: "Size", align: "right", cell: (entry) => formatBytes(entry.bytes) },
      ]}
    />
  );
}

/** What the rules would do if nobody touched the bucket. They need not be stored. */
export function Preview({ bucket, rules }: { bucket: Bucket; rules: Lifecycle }) {
  const [days, setDays] = useState("31");
  const findings = useMemo(() => new Store<Findings>({ totals: new Map(), samples: [] }), [days, rules]);
  const run = useLoad((signal) => scan(bucket, rules, days, findings, signal), [findings]);
  const { totals, samples, next } = useStore(findings);
  const isComplete = next === null;
  return (
    <div class="stack">
      <div class="row spread">
        <p class="row muted" role="status">
          {run.loading ? (
            <>
              <Spinner /> Examining the bucket…
            </>
          ) : (
            "The effect of all enabled rules within this period:"
          )}
        </p>
        <Segmented label="Period" options={PERIODS} value={days} onChange={setDays} />
      </div>
      <ErrorNotice error={run.error} />
      {!isComplete && !run.loading && (
        <Notice
          action={
            <Button small onClick={run.reload}>
              Continue
            </Button>
          }
        >
          Not all of the bucket has been examined, so more may be affected.
        </Notice>
      )}
      {isComplete && samples.length === 0 && <EmptyState icon="ok" title="Nothing is deleted or moved in this period" />}
      {samples.length > 0 && (
        <>
          <div class="stats">
            {[...totals].map(([outcome, { count, bytes }]) => (
              <Stat
                key={outcome}
                label={OUTCOMES[outcome].label}
                value={`${isComplete ? "" : "At least "}${formatCount(count)}`}
                hint={bytes > 0 && formatBytes(bytes)}
              />
            ))}
          </div>
          <Samples bucket={bucket} samples={samples} />
        </>
      )}
      {samples.length === SAMPLES_MAX && <p class="muted small">The list shows the first {formatCount(SAMPLES_MAX)}.</p>}
    </div>
  );
}
