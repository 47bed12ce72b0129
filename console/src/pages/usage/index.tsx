import { useMemo, useState } from "preact/hooks";
import { serverNow } from "../../api";
import {
  formatBytes,
  formatCount,
  formatDuration,
  formatPercent,
  formatTime,
  href,
  navigate,
  plural,
  type Route,
  saveText,
  useLoad,
} from "../../lib";
import {
  Button,
  Card,
  type Column,
  EmptyState,
  Icon,
  Loaded,
  Menu,
  Meter,
  Name,
  Notice,
  PageHeader,
  Segmented,
  Select,
  Stat,
  Table,
} from "../../ui";
import { UsageChart } from "./chart";
import { usageCsv } from "./csv";
import { costOf, hasClassPrice, STEP_SECONDS, type Step, tieredBytes, type UsageRow } from "./history";
import { DEFAULT_PERIOD, periods } from "./periods";
import { PriceDialog, parsePrice } from "./price";
import { formatAmount, type Question, type Report, readUsage } from "./report";

type Amount = Exclude<keyof UsageRow, "name" | "from" | "until" | "tiers" | "saved_bytes" | "saving_age_seconds">;
type Priced = { rows: UsageRow[]; price: number | null };

const GROUPINGS = [
  { value: "bucket", label: "By bucket" },
  { value: "account", label: "By account" },
];

function total(rows: UsageRow[], field: Amount): number {
  return rows.reduce((sum, row) => sum + row[field], 0);
}

const savedBytes = (row: UsageRow) => row.saved_bytes ?? 0;

function Saving({ rows }: { rows: UsageRow[] }) {
  const label = "Saved by compression";
  if (rows.some((row) => row.saved_bytes === null)) return <Stat label={label} value="–" hint="Not counted yet. Reload the page later." />;
  const saved = rows.reduce((sum, row) => sum + savedBytes(row), 0);
  const age = rows[0]?.saving_age_seconds;
  const hint = age ? `Counted ${formatDuration(age)} ago` : "Sizes and costs count the original bytes";
  return <Stat label={label} value={formatBytes(saved)} hint={hint} />;
}

function Totals({ rows, price }: Priced) {
  const used = total(rows, "gib_months");
  const exception = rows.some(hasClassPrice) ? ", or the remote class's price" : "";
  return (
    <div class="stats">
      <Stat label="Size at the end" value={formatBytes(total(rows, "bytes"))} hint={plural(total(rows, "objects"), "object")} />
      {rows.some(({ saved_bytes }) => saved_bytes === null || saved_bytes) && <Saving rows={rows} />}
      <Stat label="Average over the period" value={formatBytes(total(rows, "average_bytes"))} hint="Days with nothing stored count too" />
      <Stat label="GiB-months" value={formatAmount(used)} hint="One GiB stored for 730 hours" />
      <Stat
        label="Cost"
        value={price === null ? "–" : formatAmount(rows.reduce((sum, row) => sum + costOf(row, price), 0))}
        hint={price === null ? "No price is set" : `At ${price} per GiB-month${exception}`}
      />
    </div>
  );
}

function Breakdown({ rows, price, by, linkTo }: Priced & { by: Question["by"]; linkTo: (name: string) => string }) {
  const all = total(rows, "gib_months");
  const header = by === "bucket" ? "Bucket" : "Account";
  const column = (header: string, field: Amount, format: (amount: number) => string): Column<UsageRow> => ({
    header,
    align: "right",
    cell: (row) => format(row[field]),
    sort: (row) => row[field],
  });
  return (
    <Table
      label={`${header}s`}
      rows={rows}
      rowKey={(row) => row.name}
      rowHref={(row) => linkTo(row.name)}
      filter={(row) => row.name}
      columns={[
        { header, cell: (row) => <Name value={row.name} />, sort: (row) => row.name },
        {
          header: "Share",
          width: "16%",
          hideOnPhone: true,
          cell: (row) => <Meter label={`Share: ${formatPercent(row.gib_months / all)}`} value={row.gib_months} max={all} tone="info" />,
        },
        column("Size", "bytes", formatBytes),
        rows.some(tieredBytes) && { header: "At remotes", align: "right", cell: (row) => formatBytes(tieredBytes(row)), sort: tieredBytes },
        rows.some(savedBytes) && { header: "Saved", align: "right", cell: (row) => formatBytes(savedBytes(row)), sort: savedBytes },
        column("Objects", "objects", formatCount),
        { ...column("Period average", "average_bytes", formatBytes), hideOnPhone: true },
        { ...column("Peak", "peak_bytes", formatBytes), hideOnPhone: true },
        column("GiB-months", "gib_months", formatAmount),
        price !== null && {
          header: "Cost",
          align: "right",
          cell: (row) => formatAmount(costOf(row, price)),
          sort: (row) => costOf(row, price),
        },
      ]}
    />
  );
}

function ExportMenu({ question, report, step, price }: { question: Question; report: Report; step: Step; price: number | null }) {
  const name = `cairn-usage-by-${question.by}-${question.since}`;
  const saveSteps = async () => saveText(`${name}-per-${step}.csv`, usageCsv((await readUsage({ ...question, every: step })).usage, price));
  return (
    <Menu
      label="Export CSV"
      items={[
        { label: "Totals for the period", onSelect: () => saveText(`${name}.csv`, usageCsv(report.usage, price)) },
        { label: `One row per ${step}`, onSelect: saveSteps },
      ]}
    >
      <Icon name="download" />
      Export CSV
    </Menu>
  );
}

/** Usage follows the clock of lifecycle rules, which waits after a jump. */
function StaleNotice({ until }: { until: string }) {
  const isStale = useMemo(() => serverNow() - Date.parse(until) > STEP_SECONDS.hour * 1000, [until]);
  if (!isStale) return null;
  return (
    <Notice tone="warning" title={`This report ends on ${formatTime(until)}`}>
      The server's clock has jumped, or the server was off for a long time. If its date is right, run{" "}
      <code>cairn lifecycle confirm-day</code>.
    </Notice>
  );
}

function NothingStored() {
  return (
    <Card flush>
      <EmptyState icon="chart" title="Nothing was stored in this period" action={<Button href={href(["files"])}>Go to files</Button>}>
        Cairn records usage every hour and keeps it for 13 months.
      </EmptyState>
    </Card>
  );
}

async function readLargestFirst(question: Question, signal: AbortSignal): Promise<Report> {
  const report = await readUsage(question, signal);
  report.usage.sort((a, b) => b.gib_months - a.gib_months);
  return report;
}

export default function UsagePage({ query }: Route) {
  const [isPricing, setPricing] = useState(false);
  const choices = periods(serverNow());
  const { value: since, until, step } = choices.find(({ value }) => value === query.period) ?? DEFAULT_PERIOD;
  const question: Question = { by: query.by === "account" ? "account" : "bucket", name: query.name, since, until };
  const saving = !until;
  const load = useLoad((signal) => readLargestFirst({ ...question, saving }, signal), [question.by, question.name, since, saving]);
  const price = parsePrice(query.price) ?? load.data?.cost_per_gib_month ?? (load.data?.usage.some(hasClassPrice) ? 0 : null);
  const linkWith = (changes: Route["query"]) => href(["usage"], { ...query, ...changes });
  const show = (report: Report) => (
    <>
      {!until && <StaleNotice until={report.until} />}
      <Totals rows={report.usage} price={price} />
      <UsageChart {...{ question, report, step, price }} />
      {!query.name && <Breakdown rows={report.usage} price={price} by={question.by} linkTo={(name) => linkWith({ name })} />}
    </>
  );
  return (
    <>
      <PageHeader
        title={query.name || "Usage and cost"}
        breadcrumbs={query.name ? [{ label: "Usage and cost", href: linkWith({ name: "" }) }, { label: query.name }] : undefined}
        description={`What ${query.name ? "this" : "each"} ${question.by} has stored, and what that costs.`}
        actions={
          load.data?.usage[0] && (
            <>
              <Button icon="tag" onClick={() => setPricing(true)}>
                Try a price
              </Button>
              <ExportMenu report={load.data} {...{ question, step, price }} />
            </>
          )
        }
      />
      <div class="row">
        {!query.name && (
          <Segmented label="Grouping" value={question.by} options={GROUPINGS} onChange={(by) => navigate(linkWith({ by }))} />
        )}
        <Select label="Period" hideLabel value={since} options={choices} onChange={(period) => navigate(linkWith({ period }))} />
      </div>
      <Loaded load={load}>{(report) => (report.usage.length > 0 ? show(report) : <NothingStored />)}</Loaded>
      {isPricing && (
        <PriceDialog initial={query.price ?? ""} onApply={(price) => navigate(linkWith({ price }))} onClose={() => setPricing(false)} />
      )}
    </>
  );
}
