// The usage of the user's own account. Operators have the page "Usage and cost" instead.
import { useState } from "preact/hooks";
import { consoleAction, listBuckets } from "../../api";
import { formatBytes, formatCompact, formatCount, formatPercent, href, navigate, type Route, useLoad } from "../../lib";
import { Card, EmptyState, Loaded, Meter, Name, PageHeader, Segmented, Select, Stat, Table, TimeChart } from "../../ui";
import { Features } from "../buckets/features";
import { QuotaMeters } from "../buckets/settings/quota-meters";
import { type Quota, type Summary, withSummaries } from "../buckets/storage";

interface AccountUsage {
  buckets: number;
  bytes: number;
  objects: number;
  quotas: Quota[];
  history: { from: string; bytes: number; objects: number }[];
}

const PERIODS = [
  { value: "1", label: "Last 24 hours" },
  { value: "7", label: "Last 7 days" },
  { value: "30", label: "Last 30 days" },
  { value: "90", label: "Last 90 days" },
  { value: "365", label: "Last 365 days" },
];
const MEASURES = [
  { value: "bytes", label: "Size" },
  { value: "objects", label: "Objects" },
] as const;

function Totals({ usage }: { usage: AccountUsage }) {
  const counted = usage.quotas.find(({ scope }) => scope === "account")?.bytes ?? 0;
  return (
    <div class="stats">
      <Stat label="Size" value={formatBytes(usage.bytes)} hint="Including old versions" />
      <Stat label="Objects" value={formatCount(usage.objects)} hint="Current versions only" />
      <Stat label="Buckets" value={formatCount(usage.buckets)} />
      {counted > usage.bytes && (
        <Stat label="Unfinished uploads" value={formatBytes(counted - usage.bytes)} hint="Each bucket lists its own under Uploads" />
      )}
    </div>
  );
}

function History({ usage, days }: { usage: AccountUsage; days: string }) {
  const [measure, setMeasure] = useState<"bytes" | "objects">("bytes");
  const actions = (
    <>
      <Segmented label="Measure" value={measure} options={MEASURES} onChange={setMeasure} />
      <Select
        label="Period"
        hideLabel
        value={days}
        options={PERIODS}
        onChange={(chosen) => navigate(href(["storage"], { days: chosen }))}
      />
    </>
  );
  return (
    <Card title="Over time" description="Usage is recorded every hour, without unfinished uploads." actions={actions}>
      <TimeChart
        label="The account's usage over time"
        times={usage.history.map(({ from }) => Date.parse(from) / 1000)}
        series={[{ label: measure === "bytes" ? "Size" : "Objects", values: usage.history.map((point) => point[measure]) }]}
        format={measure === "bytes" ? formatBytes : formatCompact}
        height={230}
      />
    </Card>
  );
}

function BucketShares({ rows }: { rows: Summary[] }) {
  const total = Math.max(
    1,
    rows.reduce((sum, row) => sum + (row.bytes ?? 0), 0),
  );
  const share = ({ bytes = 0 }: Summary) => (
    <Meter label={`Share: ${formatPercent(bytes / total)}`} value={bytes} max={total} tone="info" />
  );
  return (
    <Table
      label="Buckets"
      rows={rows}
      rowKey={(row) => row.name}
      rowHref={(row) => href(["buckets", row.name])}
      filter={(row) => row.name}
      columns={[
        { header: "Bucket", sort: (row) => row.name, cell: (row) => <Name value={row.name} /> },
        { header: "Properties", hideOnPhone: true, cell: (row) => <Features bucket={row} /> },
        { header: "Share", width: "16%", hideOnPhone: true, cell: share },
        { header: "Objects", align: "right", sort: (row) => row.objects ?? 0, cell: (row) => formatCount(row.objects) },
        { header: "Size", align: "right", sort: (row) => row.bytes ?? 0, cell: (row) => formatBytes(row.bytes) },
      ]}
      empty={<EmptyState icon="bucket" title="There are no buckets yet" />}
    />
  );
}

async function listLargestFirst(signal: AbortSignal): Promise<Summary[]> {
  return (await withSummaries(await listBuckets(signal), signal)).sort((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0));
}

export default function StoragePage({ query }: Route) {
  const days = PERIODS.find(({ value }) => value === query.days)?.value ?? "30";
  const load = useLoad((signal) => consoleAction<AccountUsage>("GetAccountUsage", { Days: days }, signal), [days]);
  const buckets = useLoad(listLargestFirst, []);
  const show = (usage: AccountUsage) => (
    <>
      <Totals usage={usage} />
      <Card title="Quota" description="Uploads beyond a limit are refused. Only an operator can change the limits.">
        {usage.quotas.length > 0 ? <QuotaMeters scope="account" quotas={usage.quotas} /> : <p>The account has no quota.</p>}
      </Card>
      <History usage={usage} days={days} />
    </>
  );
  return (
    <>
      <PageHeader title="Usage" description="What your account stores, and how much it may store." />
      <Loaded load={load}>{show}</Loaded>
      <Loaded load={buckets}>{(rows) => <BucketShares rows={rows} />}</Loaded>
    </>
  );
}
