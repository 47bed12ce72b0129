// What the admin API reports about the store (docs/reference/admin-api.md), and the words for its states.
import type { Tone } from "../../ui";

export const MEDIA = { nvme: "NVMe", ssd: "SSD", hdd: "HDD" };
export type Medium = keyof typeof MEDIA;
export const MEDIUM_OPTIONS = Object.entries(MEDIA).map(([value, label]) => ({ value, label }));

export interface MediumTotal {
  medium: Medium | null;
  disks: number;
  disks_online: number;
  total_bytes: number;
  free_bytes: number;
  dead_bytes?: number;
  used_bytes: number;
}

export interface Disk {
  id: string;
  node: string | null;
  path: string;
  state: "online" | "full" | "fenced" | "absent";
  placement: "in" | "draining" | "out";
  reason: string;
  medium?: Medium | null;
  medium_source?: "detected" | "option" | "command" | null;
  filesystem?: string | null;
  total_bytes: number;
  free_bytes: number;
  dead_bytes?: number;
  used_bytes: number;
  shards: number;
  scrub_age_seconds: number | null;
}

export interface Outage {
  id: string;
  given_up: boolean;
  maintenance: boolean;
  away_seconds: number;
  given_up_in_seconds: number | null;
}

type MachineState = "online" | "degraded" | "offline" | "maintenance" | "draining" | "replacing" | "removing";

export interface ClusterNode {
  id: string;
  name: string;
  role: "metadata" | "storage-node" | "gateway";
  state: "in" | "draining" | "maintenance" | "removed";
  address: string;
  zone: string;
  rack: string;
  version: string | null;
  heartbeat_age_seconds: number | null;
  /** Copied from Status.machines to the machine's storage node. */
  machineState?: MachineState;
}

export interface Advice {
  id: string;
  text: string;
  command: string;
}

export type Strengths = { full: number; smaller_code: number; unreadable: number } & Record<string, number>;

export type Losses = Record<"disks" | "machines" | "zones", number>;

export interface Status {
  state: "ok" | "degraded" | "unreadable data";
  problems: Advice[];
  notices: Advice[];
  version: string;
  erasure: string;
  weak_bucket_count?: number;
  weak_data_bytes?: number;
  /** Of STANDARD. */
  medium?: Medium | null;
  media?: MediumTotal[];
  buckets: number;
  objects: number;
  versions: number;
  bytes: number;
  stripes: number;
  stripes_by_strength: Strengths;
  /** An older leader reports neither of these. */
  tolerance?: { data: Losses; service: Losses };
  tolerance_basis?: { stripes: Losses | null; has_zones: boolean };
  metadata_replicas: number;
  metadata_replicas_behind: number;
  repair: { queued_extents: number; rebuilt_bytes: number; failed_extents: number; eta_seconds: number | null };
  repair_paused: boolean;
  needs_salvage?: boolean;
  disks: Disk[];
  disks_away: Outage[];
  /** Only if the cluster runs `cairn server --cluster`. */
  machines?: { name: string; state: MachineState }[];
  links: object | null;
  site: Site | null;
  quota_warnings: { scope: string; name: string; state: string }[];
  limit_warnings: { name: string; description: string }[];
  replication_troubled: { bucket: string; error: string | null }[];
  targets_failing: { name: string; error: string | null }[];
  services_failing: { kind: string; name: string; error: string }[];
  lifecycle_asleep: unknown[];
  lifecycle_day_waits_seconds: number;
}

/** A single server has no nodes. */
export interface Cluster extends Status {
  nodes: ClusterNode[];
}

/** How many placement groups would not survive the loss of one such domain. */
type Exposure = { exposed_before: number; exposed_after: number };
export const DOMAINS = ["node", "rack", "zone"] as const;
export type FailureDomains = { breaks: string[] } & Record<(typeof DOMAINS)[number], Exposure>;

export interface Rebalance {
  stopped: boolean;
  paused: boolean;
  planning: boolean;
  shards_to_move: number;
  bytes_to_move: number;
  moved_bytes: number;
  eta_seconds: number | null;
  failure_domains: FailureDomains | null;
}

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

export interface Site {
  role: string;
  remote: string | null;
  cursor: string | null;
  last_contact: string | null;
  held_by: string | null;
  pending: number;
  writable?: boolean;
  step?: string | null;
  kept?: { bucket: string; objects: number } | null;
}
