import { useState } from "preact/hooks";
import { type Admin, admin, can } from "../../api";
import { formatCompact, formatRate, href, usePoll } from "../../lib";
import { Button, Card, Loaded, Segmented, type Series, TimeChart } from "../../ui";
import { SilentNotice } from "../cluster/parts";

/** Every amount is per second. */
type Point = Admin["TrafficPoint"];
type Samples = Admin["Traffic"];

const POLL_MS = 2000;
const WINDOWS = [
  { value: "60", label: "1 min" },
  { value: "300", label: "5 min" },
  { value: "900", label: "15 min" },
];

function perSecond(count: number): string {
  return `${formatCompact(count)}/s`;
}

function Charts({ points, silent }: Samples) {
  const times = points.map((point) => point.time_ms / 1000);
  const line = (label: string, field: keyof Point, color: string): Series => ({
    label,
    color,
    values: points.map((point) => point[field]),
  });
  const serverErrorColor = points.some((point) => point.server_errors > 0) ? "--danger-solid" : "--chart-6";
  const charts = [
    { label: "Requests", format: perSecond, series: [line("All requests", "requests", "--chart-1")] },
    {
      label: "Throughput",
      format: formatRate,
      series: [line("In", "received_bytes", "--chart-2"), line("Out", "sent_bytes", "--chart-4")],
    },
    {
      label: "Errors",
      format: perSecond,
      series: [line("Client (4xx)", "client_errors", "--chart-3"), line("Server (5xx)", "server_errors", serverErrorColor)],
    },
  ];
  return (
    <>
      <SilentNotice silent={silent} />
      <div class="columns overview-charts">
        {charts.map((chart) => (
          <div key={chart.label}>
            <h3 class="stat-label">{chart.label}</h3>
            <TimeChart {...chart} times={times} height={130} />
          </div>
        ))}
      </div>
    </>
  );
}

export function Traffic() {
  const [seconds, setSeconds] = useState("300");
  const samples = usePoll((signal) => admin.get("traffic", { seconds: Number(seconds) }, signal), [seconds], POLL_MS);
  const actions = (
    <>
      {can("cairn:TraceRead") && (
        <Button small href={href(["cluster", "trace"])}>
          Trace requests
        </Button>
      )}
      <Segmented label="Period" value={seconds} options={WINDOWS} onChange={setSeconds} />
    </>
  );
  return (
    <Card title="Live traffic" actions={actions}>
      <Loaded load={samples}>{(data) => <Charts {...data} />}</Loaded>
    </Card>
  );
}
