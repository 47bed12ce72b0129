import { useState } from "preact/hooks";
import { formatBytes, formatCompact, useLoad } from "../../lib";
import { Card, Loaded, Segmented, TimeChart } from "../../ui";
import { costOf, type Step, timeline, totalsAt, type UsageRow } from "./history";
import { type Question, type Report, readUsage } from "./report";

interface ChartProps {
  question: Question;
  /** Its rows are sorted, largest first. */
  report: Report;
  step: Step;
  price: number | null;
}

const LINES_MAX = 6;
const SAMPLED = { hour: "The last sample of each hour.", day: "The last sample of each day. Days start at midnight UTC." };
const FORMATS = { bytes: formatBytes, objects: formatCompact, gib_months: formatCompact };

function runningTotal(values: number[]): number[] {
  let total = 0;
  return values.map((value) => {
    total += value;
    return total;
  });
}

export function UsageChart({ question, report, step, price }: ChartProps) {
  const [measure, setMeasure] = useState<keyof typeof FORMATS>("bytes");
  const names = report.usage.slice(0, LINES_MAX).map(({ name }) => name);
  const isPartial = report.usage.length > LINES_MAX;
  // A year of thousands of buckets would be millions of rows, so only the lines that are drawn are read.
  const history = useLoad(
    async (signal) => {
      const read = (name?: string) => readUsage({ ...question, name, every: step }, signal);
      return (await Promise.all(isPartial ? names.map(read) : [read(question.name)])).flatMap(({ usage }) => usage);
    },
    [report],
  );
  const measures = [
    { value: "bytes", label: "Size" },
    { value: "objects", label: "Objects" },
    { value: "gib_months", label: price === null ? "GiB-months" : "Cost" },
  ] as const;
  const draw = (rows: UsageRow[]) => {
    const times = timeline([report], step, report.until);
    const series = names.map((label) => {
      const values = totalsAt(
        times,
        rows.filter(({ name }) => name === label),
        step,
        (row) => (measure === "gib_months" && price !== null ? costOf(row, price) : row[measure]),
      );
      return { label, values: measure === "gib_months" ? runningTotal(values) : values };
    });
    return <TimeChart label={`Usage by ${question.by} over time`} times={times} series={series} format={FORMATS[measure]} height={230} />;
  };
  return (
    <Card
      title={isPartial ? `The ${LINES_MAX} largest ${question.by}s over time` : "Over time"}
      description={measure === "gib_months" ? "Accumulated since the start of the period." : SAMPLED[step]}
      actions={<Segmented label="Measure" value={measure} options={measures} onChange={setMeasure} />}
    >
      <Loaded load={history}>{draw}</Loaded>
    </Card>
  );
}
