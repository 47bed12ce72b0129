// Turns the status into findings: the cause before its symptoms, each with what to do next.
import { formatDuration, plural, sentence } from "../../lib/format";
import { href } from "../../lib/route";
import {
  type Advice,
  type Cluster,
  type ClusterNode,
  type Disk,
  diskCondition,
  diskName,
  groupBy,
  isCluster,
  isOnline,
  isReplaced,
  isSilent,
  nodeNoun,
  nodeOf,
  oncePerReport,
  outageOf,
  parseScheme,
  storageNodes,
  writableDisks,
} from "./model";

export type Step =
  { kind: "replace"; disk: Disk } | { kind: "rebuild" | "resume" | "upgrade" } | { kind: "link"; label: string; href: string };

export interface Finding {
  title: string;
  detail?: string;
  /** The best one first. */
  steps: Step[];
  /** For what the console cannot do. */
  command?: string;
}

export interface Diagnosis {
  tone: "ok" | "warning" | "danger";
  main: Finding;
  problems: Finding[];
  notices: Finding[];
}

function link(label: string, path: string[], query = {}): Step {
  return { kind: "link", label, href: href(path, query) };
}

const SHOW_DISKS = link("Show disks", ["cluster"]);
const SHOW_SPACE = link("Show what uses the space", ["cluster", "space"]);
const SHOW_NODES = link("Show nodes", ["cluster"]);
const SHOW_MIGRATIONS = link("Show migrations", ["migration"]);
const FOLLOW_REPAIR = link("Follow repair", ["cluster", "jobs"]);
/** By the ids of server/admin/cluster/status_advice.c. Other advice keeps its command. */
const STEPS: Record<string, Step> = {
  class_unwritable: SHOW_DISKS,
  data_unreadable: link("Find affected objects", ["cluster", "redundancy"]),
  disks_full: SHOW_SPACE,
  disks_in_doubt: link("Check the data", ["cluster", "redundancy"]),
  gateway_failing: SHOW_NODES,
  link_failing: SHOW_NODES,
  machine_not_serving: link("Show machines", ["cluster"]),
  machine_removing: link("Show time left", ["cluster", "jobs"]),
  medium_full: SHOW_DISKS,
  medium_offline: SHOW_DISKS,
  medium_short: SHOW_DISKS,
  metadata_behind: link("Show cluster", ["cluster"]),
  migrating: SHOW_MIGRATIONS,
  migration_trouble: SHOW_MIGRATIONS,
  no_gateway: SHOW_NODES,
  repair_paused: { kind: "resume" },
  stripes_crowded: SHOW_DISKS,
  stripes_narrow: SHOW_DISKS,
  weak_buckets: { kind: "upgrade" },
  weak_data: { kind: "upgrade" },
  writes_refused: SHOW_DISKS,
};
const MACHINE_DOWN_IDS = ["machine_offline", "machine_replacing"];
const OUTAGE_IDS = [
  "data_unreadable",
  "salvage_first",
  "scheme_too_wide",
  "bucket_too_wide",
  "disks_full",
  "writes_refused",
  "gateway_failing",
  "medium_full",
  "medium_offline",
  "key_service_failing",
  "tier_damaged",
  "tier_unreadable",
  "tier_unmarked",
];

export function timeLeft(seconds: number | null): string {
  return seconds === null ? "Not known yet" : `About ${formatDuration(Math.max(1, seconds))}`;
}

/** "1 machine or 2 disks", from the server's figures. It is empty if nothing may fail, and undefined until the stripes are counted. */
export function lossesText({ tolerance, tolerance_basis: basis }: Cluster, of: "data" | "service"): string | undefined {
  const losses = tolerance?.[of];
  if (!losses || !basis?.stripes) return undefined;
  const counts = { zone: basis.has_zones ? losses.zones : 0, machine: losses.machines, disk: losses.disks };
  return Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([noun, count]) => plural(count, noun))
    .join(" or ");
}

export function toleranceText(cluster: Cluster): string | undefined {
  const [data, service] = [lossesText(cluster, "data"), lossesText(cluster, "service")];
  if (data === undefined || service === undefined) return undefined;
  if (!data) return "One more failure can stop the store and lose data.";
  if (!service) return `One more failure can stop the store. The data survives the loss of ${data}.`;
  return `The store survives the loss of ${service}${data === service ? "" : `, and its data that of ${data}`}.`;
}

export function offlineCause(disk: Disk, node?: ClusterNode): string {
  if (node && isSilent(node)) return `Its ${nodeNoun(node)} is not responding.`;
  if (/No such file or directory/i.test(disk.reason)) return "Its directory was deleted, or the disk is not mounted.";
  if (disk.reason.startsWith("an empty directory")) return "An empty directory is in its place: the disk is new, or it is not mounted.";
  return disk.reason ? sentence(`it reported: ${disk.reason}`) : "Its directory is missing, empty or unreadable.";
}

/** Giving up on a disk could then make a loss permanent. */
function needsDisksBack(cluster: Cluster): boolean {
  return cluster.problems.some(({ id }) => id === "data_unreadable" || id === "salvage_first");
}

export function hasRoomToRebuild(cluster: Cluster): boolean {
  const { data, parity } = parseScheme(cluster.erasure);
  return writableDisks(cluster).length >= data + parity;
}

const isHalfSilent = oncePerReport((cluster) => {
  const nodes = storageNodes(cluster);
  return nodes.length > 0 && 2 * nodes.filter(isSilent).length >= nodes.length;
});

function remedy(cluster: Cluster, disk: Disk, hasRoom: boolean): { text: string; steps: Step[] } {
  const outage = outageOf(cluster, disk);
  if (needsDisksBack(cluster)) return { text: "Bring it back, because some data may exist nowhere else.", steps: [] };
  if (outage?.maintenance) return { text: "Nothing is rebuilt during maintenance.", steps: [] };
  if (isHalfSilent(cluster)) return { text: "At least half of the nodes are silent, so check the power and the network.", steps: [] };
  if (cluster.repair.queued_extents === 0) return { text: "No object depends on it.", steps: [] };
  if (cluster.repair_paused) return { text: "Nothing is rebuilt while repair is paused.", steps: [] };
  if (hasRoom && outage?.given_up) return { text: "Its data is being rebuilt on the other disks.", steps: [FOLLOW_REPAIR] };
  if (!hasRoom || typeof outage?.given_up_in_seconds !== "number")
    return { text: "Too few disks are left to rebuild its data elsewhere, so bring it back or replace it.", steps: [] };
  const wait = formatDuration(outage.given_up_in_seconds);
  return { text: `Unless it returns, its data will be rebuilt on the other disks in ${wait}.`, steps: [{ kind: "rebuild" }] };
}

export function diskFinding(cluster: Cluster, disk: Disk, hasRoom = hasRoomToRebuild(cluster)): Finding {
  const node = nodeOf(cluster, disk);
  const { text, steps } = remedy(cluster, disk, hasRoom);
  const isReplaceable = !needsDisksBack(cluster) && !(node && isSilent(node));
  return {
    title: `The disk ${diskName(disk)} is offline.`,
    detail: `${offlineCause(disk, node)} ${text}`,
    steps: isReplaceable ? [...steps, { kind: "replace", disk }] : steps,
  };
}

/** A silent node is one finding, however many disks it has. */
function offlineFindings(cluster: Cluster): Finding[] {
  const hasRoom = hasRoomToRebuild(cluster);
  const offline = cluster.disks.filter((disk) => !isOnline(disk));
  return [...groupBy(offline, (disk) => nodeOf(cluster, disk))].flatMap(([node, disks]) => {
    if (!node || !isSilent(node) || !disks[0]) return disks.map((disk) => diskFinding(cluster, disk, hasRoom));
    const { text, steps } = remedy(cluster, disks[0], hasRoom);
    const show = link(`Show ${nodeNoun(node)}`, ["cluster"], { node: node.name });
    if (isReplaced(cluster, node))
      return note(`The machine ${node.name} was replaced.`, "Its old disks are listed until their data is rebuilt", FOLLOW_REPAIR);
    if (node.machineState === "removing") return { title: `The machine ${node.name} is being removed.`, detail: text, steps: [show] };
    if (node.machineState === "replacing")
      return note(`The machine ${node.name} is waiting for its replacement.`, "Start a machine with that name and empty disks", show);
    return {
      title: `The ${nodeNoun(node)} ${node.name} is ${node.state === "maintenance" ? "offline for maintenance" : "not responding"}.`,
      detail: `Start it, or check its network, to get ${plural(disks.length, "disk")} back. ${text}`,
      steps: [show, ...steps],
    };
  });
}

function adviceFinding(cluster: Cluster, { id, text, command }: Advice): Finding {
  if (id === "repair_running") {
    const left = timeLeft(cluster.repair.eta_seconds).toLowerCase();
    return { title: "Repair is restoring full redundancy.", detail: `${text} Time left: ${left}.`, steps: [FOLLOW_REPAIR] };
  }
  const lead = id === "data_unreadable" ? "Some objects cannot be read, because too many of their shards are missing. " : "";
  const [title = text, ...rest] = (lead + text).split(/(?<=\.) /);
  // Resuming would skip the salvage that a restored cluster needs.
  const step = id === "repair_paused" && cluster.needs_salvage ? FOLLOW_REPAIR : STEPS[id];
  return { title, detail: rest.join(" "), steps: step ? [step] : [], command: step ? undefined : command };
}

function note(title: string, detail: string | null, next?: Step | string): Finding {
  const finding = { title, detail: detail ? sentence(detail) : undefined };
  return typeof next === "object" ? { ...finding, steps: [next] } : { ...finding, steps: [], command: next };
}

/** What the status reports without giving advice. */
function featureFindings(cluster: Cluster): Finding[] {
  const filling = cluster.disks.filter((disk) => diskCondition(disk).tone === "warning").length;
  const findings = [
    filling > 0 && note(`${plural(filling, "disk is", "disks are")} running out of space.`, "Free some space, or add disks", SHOW_SPACE),
    ...cluster.quota_warnings.map(({ scope, name, state }) =>
      note(
        `The ${scope} ${name} has reached its ${state === "soft" ? "soft quota" : "quota"}.`,
        null,
        scope === "bucket" ? link("Show bucket", ["buckets", name]) : "cairn quota list",
      ),
    ),
    ...cluster.limit_warnings.map(({ name, description }) => note(`The account ${name} has reached a limit.`, description)),
    ...cluster.replication_troubled.map(({ bucket, error }) =>
      note(`Replication of ${bucket} is behind.`, error, link("Show replication", ["buckets", bucket, "replication"])),
    ),
    ...cluster.targets_failing.map(({ name, error }) => note(`The event target ${name} is failing.`, error, "cairn target list")),
    ...cluster.services_failing.map(({ kind, name, error }) => note(`The ${kind} ${name} is failing.`, error)),
    cluster.lifecycle_asleep.length > 0 && note("Some lifecycle rules have yet to be enabled.", null, "cairn lifecycle list"),
    cluster.lifecycle_day_waits_seconds > 0 &&
      note("The clock has jumped.", "Lifecycle rules and usage records wait until you confirm the date", "cairn lifecycle confirm-day"),
  ];
  return findings.filter((finding) => finding !== false);
}

function healthyFinding(cluster: Cluster): Finding {
  const disks = cluster.disks.length === 1 ? "The disk is online" : `All ${plural(cluster.disks.length, "disk")} are online`;
  const title = "The store is healthy.";
  if (parseScheme(cluster.erasure).parity === 0)
    return { title, detail: `${disks}, but new buckets have no redundancy: if a disk fails, its data is lost.`, steps: [] };
  return {
    title,
    detail: cluster.versions > 0 ? `${disks}, and all data has full redundancy.` : `${disks} and ready for data.`,
    steps: [],
  };
}

export function diagnose(cluster: Cluster): Diagnosis {
  const offline = offlineFindings(cluster);
  const isMachineDown = (name: string) => cluster.machines?.some((machine) => machine.name === name && machine.state === "offline");
  const areVotersExplained = !isCluster(cluster) || cluster.voters_troubled?.every(({ name }) => isMachineDown(name));
  const repeated = areVotersExplained ? [...MACHINE_DOWN_IDS, "metadata_behind"] : MACHINE_DOWN_IDS;
  const isSymptom = ({ id }: Advice) => id === "disk_offline" || (offline.length > 0 && repeated.includes(id));
  const explain = (list: Advice[]) => list.filter((advice) => !isSymptom(advice)).map((advice) => adviceFinding(cluster, advice));
  const outages = explain(OUTAGE_IDS.flatMap((wanted) => cluster.problems.filter(({ id }) => id === wanted)));
  const lesser = explain(cluster.problems.filter(({ id }) => !OUTAGE_IDS.includes(id)));
  const isDiskTheCause =
    cluster.repair.queued_extents > 0 || lesser.length === 0 || cluster.problems.some(({ id }) => MACHINE_DOWN_IDS.includes(id));
  const [first, ...problems] = isDiskTheCause ? [...outages, ...offline, ...lesser] : [...outages, ...lesser, ...offline];
  const notices = [...featureFindings(cluster), ...explain(cluster.notices)];
  const weakness = notices.find(({ steps }) => steps[0]?.kind === "upgrade");
  if (!first && cluster.state === "ok" && weakness)
    return { tone: "warning", main: weakness, problems, notices: notices.filter((notice) => notice !== weakness) };
  if (!first && cluster.state === "ok") return { tone: "ok", main: healthyFinding(cluster), problems, notices };
  const main = first ?? note("Some data lacks full redundancy.", null, FOLLOW_REPAIR);
  if (outages.length > 0) return { tone: "danger", main, problems, notices };
  const cause = main.title.replace(/^./, (letter) => letter.toLowerCase());
  if (cluster.state === "ok")
    return { tone: "warning", main: { ...main, title: `All data has full redundancy, but ${cause}` }, problems, notices };
  const detail = `${main.detail ?? ""} No data has been lost.`.trim();
  const isLossRuledOut = !cluster.problems.some(({ id }) => id === "disks_in_doubt") && !cluster.needs_salvage;
  return {
    tone: "warning",
    main: { ...main, title: `The store is degraded: ${cause}`, ...(isLossRuledOut && { detail }) },
    problems,
    notices,
  };
}
