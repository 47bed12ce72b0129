// What the admin API reports about the store, and the words for its states.
import type { Admin, FromAnyRelease } from "../../api";
import type { Tone } from "../../ui";

export const MEDIA: Record<Medium, string> = { nvme: "NVMe", ssd: "SSD", hdd: "HDD" };
export type Medium = Admin["Medium"];
export const MEDIUM_OPTIONS = Object.entries(MEDIA).map(([value, label]) => ({ value: value as Medium, label }));

export type MediumTotal = Admin["DiskList"]["media"][number];
export type Disk = Admin["Disk"];
export type Outage = Admin["AwayDisk"];

export type ClusterNode = Admin["Node"] & {
  /** Copied from Status.machines to the machine's storage node. */
  machineState?: Admin["MachineState"];
};

export type Advice = Admin["Advice"];
export type Strengths = Admin["Strength"];
export type Status = FromAnyRelease<
  Admin["Status"],
  "tolerance" | "tolerance_basis" | "weak_bucket_count" | "weak_data_bytes" | "media" | "capacity"
>;

/** A single server has no nodes. */
export interface Cluster extends Status {
  nodes: ClusterNode[];
}

export type Site = Admin["PairedSite"];

export const DOMAINS = ["node", "rack", "zone"] as const;
export type FailureDomains = Admin["DomainForecast"];

export interface Condition {
  label: string;
  tone: Tone;
}

/** The server gives up on a heartbeat after 3.5 seconds, and reports whole seconds. */
const SILENT_SECONDS = 3;
const NEARLY_FULL = 0.85;

export function isCluster(status: Status): boolean {
  return status.links !== null;
}

export function parseScheme(erasure: string): { data: number; parity: number } {
  const [data = 1, parity = 0] = erasure.split("+").map(Number);
  return { data, parity };
}

export function sum<T>(items: readonly T[], amount: (item: T) => number): number {
  return items.reduce((total, item) => total + amount(item), 0);
}

export function groupBy<T, Key>(items: readonly T[], keyOf: (item: T) => Key): Map<Key, T[]> {
  const groups = new Map<Key, T[]>();
  for (const item of items) {
    const group = groups.get(keyOf(item));
    if (group) group.push(item);
    else groups.set(keyOf(item), [item]);
  }
  return groups;
}

export function isOnline(disk: Disk): boolean {
  return disk.state === "online" || disk.state === "full";
}

export function isSilent(node: ClusterNode): boolean {
  return node.heartbeat_age_seconds === null || node.heartbeat_age_seconds >= SILENT_SECONDS;
}

/** Computes a value once for each report, because thousands of disks ask for it. */
export function oncePerReport<T>(compute: (cluster: Cluster) => T): (cluster: Cluster) => T {
  const known = new WeakMap<Cluster, T>();
  return (cluster) => {
    const value = known.get(cluster) ?? compute(cluster);
    known.set(cluster, value);
    return value;
  };
}

export const storageNodes = oncePerReport(({ nodes }) => nodes.filter((node) => node.role === "storage-node"));
export const hasMedia = oncePerReport(({ disks }) => disks.some((disk) => disk.medium));
const nodesByName = oncePerReport((cluster) => groupBy(storageNodes(cluster), (node): string | null => node.name));
const disksByNode = oncePerReport(({ disks }) => groupBy(disks, (disk) => disk.node));
const outagesById = oncePerReport((cluster) => new Map(cluster.disks_away.map((outage) => [outage.id, outage])));

export function nodeOf(cluster: Cluster, disk: Disk): ClusterNode | undefined {
  const nodes = nodesByName(cluster).get(disk.node);
  return nodes?.find((node) => isSilent(node) !== isOnline(disk)) ?? nodes?.[0];
}

/** A replaced machine has two storage nodes of one name, until the data of the old one has been rebuilt. */
export function isReplaced(cluster: Cluster, node: ClusterNode): boolean {
  const namesakes = nodesByName(cluster).get(node.name) ?? [];
  return node.machineState !== undefined && isSilent(node) && !namesakes.every(isSilent);
}

export function nodeNoun(node?: ClusterNode): string {
  return node?.machineState ? "machine" : "node";
}

export function disksOf(cluster: Cluster, node: ClusterNode): Disk[] {
  return disksByNode(cluster).get(node.name) ?? [];
}

export function outageOf(cluster: Cluster, disk: Disk): Outage | undefined {
  return outagesById(cluster).get(disk.id);
}

export function mediumLabel({ medium }: { medium?: Medium | null }, otherwise = "Unknown"): string {
  return medium ? MEDIA[medium] : otherwise;
}

/** The disks that new and rebuilt shards can go to. */
export function writableDisks(cluster: Cluster): Disk[] {
  return cluster.disks.filter((disk) => disk.state === "online" && disk.placement === "in" && nodeOf(cluster, disk)?.state !== "draining");
}

export function diskName(disk: Disk): string {
  return disk.node ? `${disk.path} on ${disk.node}` : disk.path;
}

/** Of the whole file system, because other files take space too. */
export function diskFill(disk: Disk): number {
  return isOnline(disk) && disk.total_bytes > 0 ? 1 - availableBytes(disk) / disk.total_bytes : 0;
}

export function diskCondition(disk: Disk, node?: ClusterNode): Condition {
  if (!isOnline(disk) && node?.state === "maintenance") return { label: "Maintenance", tone: "neutral" };
  if (!isOnline(disk)) return { label: disk.placement === "out" ? "Failed" : "Offline", tone: "danger" };
  if (disk.placement === "draining" || node?.state === "draining") return { label: disk.shards > 0 ? "Draining" : "Drained", tone: "info" };
  if (disk.state === "full") return { label: "Full", tone: "warning" };
  if (diskFill(disk) >= NEARLY_FULL) return { label: "Nearly full", tone: "warning" };
  return { label: "Online", tone: "ok" };
}

export function nodeCondition(node: ClusterNode, disks: Disk[] = []): Condition {
  const offline = disks.filter((disk) => !isOnline(disk)).length;
  if (node.machineState === "replacing") return { label: "Replacing", tone: "warning" };
  if (node.machineState === "removing") return { label: "Removing", tone: "info" };
  if (node.state === "maintenance") return { label: "Maintenance", tone: "neutral" };
  if (node.machineState === "degraded") return { label: "Degraded", tone: "danger" };
  if (isSilent(node) && offline === disks.length) return { label: "Offline", tone: "danger" };
  if (offline > 0) return { label: `${offline} offline`, tone: "danger" };
  if (node.state === "draining") return { label: disks.some((disk) => disk.shards > 0) ? "Draining" : "Drained", tone: "info" };
  return { label: "Online", tone: "ok" };
}

/** Compaction returns dead bytes when they are needed, so they count as free. */
export function availableBytes(space: Pick<Disk, "free_bytes" | "dead_bytes">): number {
  return space.free_bytes + (space.dead_bytes ?? 0);
}
