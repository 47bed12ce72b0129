import { type Admin, can, serverNow } from "../../api";
import { formatBytes, href, usePoll } from "../../lib";
import { Button, Card, Loaded, type Series, TimeChart } from "../../ui";
import { MediaTable } from "../cluster/media";
import type { Cluster } from "../cluster/model";
import { SpaceBar } from "../cluster/space";
import { STEP_SECONDS, type Step, timeline, totalsAt } from "../usage/history";
import { readUsage } from "../usage/report";
import { forecastSentence, growthRate } from "./forecast";

interface Growth {
  step: Step;
  times: number[];
  sizes: number[];
  rate: number | undefined;
}

const POLL_MS = 600_000;
const DAYS_MIN = 5;

async function readGrowth(step: Step, since: string, signal: AbortSignal): Promise<Growth> {
  const { usage, until } = await readUsage({ by: "account", since, every: step }, signal);
  const times = timeline(usage, step, until);
  const sizes = totalsAt(times, usage, step, (row) => row.bytes);
  return { step, times, sizes, rate: growthRate(times, sizes) };
}

/** A young store is measured by the hour. */
async function readBestGrowth(signal: AbortSignal): Promise<Growth> {
  const daily = await readGrowth("day", "30d", signal);
  return daily.times.length >= DAYS_MIN ? daily : readGrowth("hour", `${DAYS_MIN}d`, signal);
}

function GrowthChart({ step, times, sizes, rate, room }: Growth & { room: number }) {
  if (times.length < 2) return null;
  const ahead = Array.from({ length: rate === undefined ? 0 : times.length / 2 }, (_, index) => (index + 1) * STEP_SECONDS[step]);
  const size = sizes.at(-1) ?? 0;
  const expected = ahead.map((seconds) => Math.max(0, size + Math.min(room, (rate ?? 0) * seconds)));
  const series: Series[] = [{ label: "Stored", values: [...sizes, ...ahead.map(() => null)] }];
  if (ahead.length > 0)
    series.push({ label: "Forecast", color: "--chart-6", values: [...sizes.slice(1).map(() => null), size, ...expected] });
  const allTimes = [...times, ...ahead.map((seconds) => (times.at(-1) ?? 0) + seconds)];
  return <TimeChart label="Stored data and its forecast" times={allTimes} series={series} format={formatBytes} height={130} />;
}

function CapacityBar({ capacity }: { capacity: Admin["Capacity"] }) {
  const other = Math.max(0, capacity.size_bytes - capacity.shard_bytes - capacity.free_bytes);
  const parts = [
    { label: "Data and parity", bytes: capacity.shard_bytes, background: "var(--chart-1)" },
    { label: "Metadata, reserves and other files", bytes: other, background: "var(--chart-6)" },
    { label: "Free on disks", bytes: capacity.free_bytes, background: "var(--border)" },
  ];
  return <SpaceBar parts={parts} />;
}

export function Capacity({ cluster, capacity }: { cluster: Cluster; capacity: Admin["Capacity"] }) {
  const mayRead = can("cairn:SettingRead");
  const growth = usePoll(async (signal) => (mayRead ? readBestGrowth(signal) : null), [cluster.bytes > 0], POLL_MS);
  return (
    <Card
      title="Capacity"
      description={growth.data && forecastSentence(capacity.room_bytes, growth.data.rate, serverNow())}
      actions={
        mayRead && (
          <Button small href={href(["usage"])}>
            Show usage
          </Button>
        )
      }
    >
      <CapacityBar capacity={capacity} />
      <a class="small" href={href(["cluster", "space"])}>
        What uses the space?
      </a>
      <MediaTable cluster={cluster} />
      <Loaded load={growth}>{(data) => data && <GrowthChart {...data} room={capacity.room_bytes} />}</Loaded>
      {capacity.shares_filesystem && (
        <p class="muted small">Some disks are directories on one file system. They share its space, and would fail together.</p>
      )}
    </Card>
  );
}
