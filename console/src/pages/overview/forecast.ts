// How much more the store can take, and when that runs out.
import { formatBytes, formatDate, formatDuration } from "../../lib/format";
import { availableBytes, type Cluster, type Disk, isOnline, parseScheme, sum, writableDisks } from "../cluster/model";

export interface Space {
  /** Bytes on the online disks. */
  cairn: number;
  other: number;
  free: number;
  /** Bytes of new objects that fit, after parity and the reserve. */
  room: number;
  isShared: boolean;
}

const RESERVE = 0.05;
const DAY_SECONDS = 86_400;
const HISTORY_MIN_SECONDS = 6 * 3600;
const HORIZON_SECONDS = 5 * 365 * DAY_SECONDS;

/** Directories on one file system each report all of its space. */
function onePerFilesystem(disks: Disk[]): Disk[] {
  return [...new Map(disks.map((disk) => [disk.filesystem ?? disk.id, disk])).values()];
}

/** The bytes of shards that fit if each stripe needs `width` different disks. A disk much larger than the others cannot be filled. */
export function stripedBytes(free: number[], width: number): number {
  const largestFirst = [...free].sort((a, b) => b - a);
  const limits = Array.from({ length: width }, (_, skipped) => sum(largestFirst.slice(skipped), Number) / (width - skipped));
  return width * Math.min(...limits);
}

function roomOf(cluster: Cluster): number {
  const { data, parity } = parseScheme(cluster.erasure);
  const disks = writableDisks(cluster).filter((disk) => !cluster.medium || disk.medium === cluster.medium);
  const sharers = (disk: Disk) => (disk.filesystem ? disks.filter((other) => other.filesystem === disk.filesystem).length : 1);
  const free = disks.map((disk) => Math.max(0, availableBytes(disk) - RESERVE * disk.total_bytes) / sharers(disk));
  // With too few disks, Cairn writes narrower stripes, or refuses.
  if (disks.length === 0 || cluster.problems.some(({ id }) => id === "writes_refused")) return 0;
  return (stripedBytes(free, Math.min(disks.length, data + parity)) * data) / (data + parity);
}

export function spaceOf(cluster: Cluster): Space {
  const online = cluster.disks.filter(isOnline);
  const filesystems = onePerFilesystem(online);
  const cairn = sum(online, (disk) => disk.used_bytes);
  const free = sum(filesystems, (disk) => disk.free_bytes) + sum(online, (disk) => disk.dead_bytes ?? 0);
  const other = Math.max(0, sum(filesystems, (disk) => disk.total_bytes) - free - cairn);
  return { cairn, other, free, room: roomOf(cluster), isShared: filesystems.length < online.length };
}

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
