// When the room for new data runs out.
import { formatBytes, formatDate, formatDuration } from "../../lib/format";
import { sum } from "../cluster/model";

const DAY_SECONDS = 86_400;
const HISTORY_MIN_SECONDS = 6 * 3600;
const HORIZON_SECONDS = 5 * 365 * DAY_SECONDS;

/** Bytes per second by least squares, or undefined if the history is too short. */
export function growthRate(times: number[], sizes: number[]): number | undefined {
  if ((times.at(-1) ?? 0) - (times[0] ?? 0) < HISTORY_MIN_SECONDS) return undefined;
  const middle = sum(times, Number) / times.length;
  const points = times.map((time, index) => ({ x: time - middle, y: (sizes[index] ?? 0) - (sizes[0] ?? 0) }));
  return sum(points, ({ x, y }) => x * y) / sum(points, ({ x }) => x * x);
}

export function forecastSentence(room: number, rate: number | undefined, nowMs: number): string {
  if (room <= 0) return "The store cannot take more data now.";
  if (rate === undefined) return "A forecast appears after six hours of use.";
  if (rate * DAY_SECONDS < 1) return "The stored data is not growing.";
  const pace = `At ${formatBytes(rate * DAY_SECONDS)} a day,`;
  const seconds = room / rate;
  if (seconds > HORIZON_SECONDS) return `${pace} the space lasts for more than 5 years.`;
  return `${pace} the store is full in about ${formatDuration(seconds)}, on ${formatDate(nowMs + seconds * 1000)}.`;
}
