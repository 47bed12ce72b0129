import { useMemo, useState } from "preact/hooks";
import { href, navigate, type Route } from "../../lib";
import { Card, EmptyState, Notice, SearchField, Segmented, Switch } from "../../ui";
import { DiskDrawer, DiskTable, NodeDrawer } from "./details";
import { Drawing, Legend, type Machine, TILES_MAX } from "./drawing";
import { MediaTable } from "./media";
import { type Cluster, type Disk, diskCondition, disksOf, groupBy, isCluster, isReplaced, nodeOf, storageNodes } from "./model";
import { NodeTable } from "./node-table";
import { type Process, Processes, useProcesses } from "./processes";

const DRAWN_NODES_MAX = 64;
const VIEWS = [
  { value: "", label: "Map" },
  { value: "list", label: "List" },
];

function machinesOf(cluster: Cluster, processes: Process[] = []): Machine[] {
  if (!isCluster(cluster)) return [{ disks: cluster.disks }];
  const byName = groupBy(processes, ({ name }) => name);
  return storageNodes(cluster)
    .filter((node) => !isReplaced(cluster, node))
    .map((node) => ({ node, disks: disksOf(cluster, node), processes: byName.get(node.name) }));
}

interface MatchesProps {
  cluster: Cluster;
  all: Machine[];
  needle: string;
  onlyTrouble: boolean;
  isList: boolean;
}

function Matches({ cluster, all, needle, onlyTrouble, isList }: MatchesProps) {
  const matches = (disk: Disk) => {
    const node = nodeOf(cluster, disk);
    const isMachineDegraded = !isList && node?.machineState === "degraded";
    if (onlyTrouble && !isMachineDegraded && diskCondition(disk, node).tone === "ok") return false;
    return (
      disk.id.startsWith(needle) || [node?.zone, node?.rack, disk.node, disk.path, disk.medium].join(" ").toLowerCase().includes(needle)
    );
  };
  const isFiltered = onlyTrouble || needle !== "";
  const machines = all.filter(({ disks }) => !isFiltered || disks.some(matches));
  if (machines.length === 0) {
    return (
      <Card flush>
        <EmptyState icon="disk" title={isFiltered ? "No disk matches the filter" : "No storage node has joined yet"} />
      </Card>
    );
  }
  if (isList && isCluster(cluster)) return <DiskTable cluster={cluster} disks={cluster.disks.filter(matches)} />;
  if (machines.length > DRAWN_NODES_MAX) {
    return (
      <>
        <p class="muted small">Nodes that need attention come first. Filter down to {DRAWN_NODES_MAX} nodes to see a map of their disks.</p>
        <NodeTable machines={machines} />
      </>
    );
  }
  const isDense = cluster.disks.length > TILES_MAX;
  return (
    <>
      {isDense && <Legend />}
      <Drawing machines={machines} isDense={isDense} />
    </>
  );
}

export function Hardware({ cluster, query }: { cluster: Cluster; query: Route["query"] }) {
  const [search, setSearch] = useState("");
  const [onlyTrouble, setOnlyTrouble] = useState(false);
  const show = (view = query.view) => navigate(href(["cluster"], { view }), { replace: true });
  const disk = cluster.disks.find(({ id }) => id === query.disk);
  const processes = useProcesses(cluster);
  const all = useMemo(() => machinesOf(cluster, processes.data), [cluster, processes.data]);
  const chosen = all.find(({ node }) => node && node.name === query.node);
  const noun = cluster.machines ? "machine" : "node";
  const mapShowsAllRoles =
    cluster.machines && query.view !== "list" && (processes.data ?? []).every(({ name }) => all.some(({ node }) => node?.name === name));
  // Thousands of cells are compared only when something has changed.
  const matches = useMemo(
    () => (
      <Matches cluster={cluster} all={all} needle={search.trim().toLowerCase()} onlyTrouble={onlyTrouble} isList={query.view === "list"} />
    ),
    [cluster, all, search, onlyTrouble, query.view],
  );
  return (
    <>
      {query.disk && !disk && <Notice>That disk is no longer part of the store.</Notice>}
      {query.node && !chosen && <Notice>That {noun} is no longer part of the cluster.</Notice>}
      <MediaTable cluster={cluster} />
      {isCluster(cluster) && (
        <div class="row cluster-toolbar">
          <Segmented label="View" value={query.view ?? ""} options={VIEWS} onChange={show} />
          <SearchField label={`Find a zone, ${noun} or disk`} value={search} onChange={setSearch} />
          <Switch label="Needs attention" checked={onlyTrouble} onChange={setOnlyTrouble} />
        </div>
      )}
      {matches}
      {isCluster(cluster) ? !mapShowsAllRoles && <Processes load={processes} /> : <DiskTable cluster={cluster} disks={cluster.disks} />}
      {disk && <DiskDrawer cluster={cluster} disk={disk} onClose={show} />}
      {chosen?.node && <NodeDrawer cluster={cluster} node={chosen.node} processes={chosen.processes} onClose={show} />}
    </>
  );
}
