// One row for each node, the troubled ones first. It replaces the drawing when there are too many nodes for that.
import { formatBytes, href } from "../../lib";
import { Meter, Name, Table } from "../../ui";
import type { Machine } from "./drawing";
import {
  availableBytes,
  type ClusterNode,
  type Condition,
  type Disk,
  diskCondition,
  diskFill,
  isOnline,
  nodeCondition,
  sum,
} from "./model";
import { ConditionBadge } from "./parts";

const WORST_FIRST = ["danger", "warning", "neutral", "info", "ok"];
const rank = ({ tone }: Condition) => WORST_FIRST.indexOf(tone);

function conditionOf(node: ClusterNode, disks: Disk[]): Condition {
  const own = nodeCondition(node, disks);
  const ofDisks = disks.map((disk) => diskCondition(disk, node)).sort((a, b) => rank(a) - rank(b));
  const [worst] = ofDisks;
  if (own.tone !== "ok" || !worst || worst.tone === "ok") return own;
  return { ...worst, label: `${ofDisks.filter(({ label }) => label === worst.label).length} ${worst.label.toLowerCase()}` };
}

function rowOf(node: ClusterNode, disks: Disk[]) {
  const online = disks.filter(isOnline);
  return {
    ...node,
    condition: conditionOf(node, disks),
    disks: disks.length,
    offline: disks.length - online.length,
    fill: sum(online, diskFill) / Math.max(1, online.length),
    free: sum(online, availableBytes),
  };
}

export function NodeTable({ machines }: { machines: Machine[] }) {
  const rows = machines.flatMap(({ node, disks }) => (node ? [rowOf(node, disks)] : []));
  return (
    <Table
      label="Nodes"
      rows={rows.sort((a, b) => rank(a.condition) - rank(b.condition) || b.offline - a.offline)}
      rowKey={(row) => row.id}
      rowHref={(row) => href(["cluster"], { node: row.name })}
      pageSize={25}
      columns={[
        { header: "Node", cell: (row) => <Name value={row.name} />, sort: (row) => row.name },
        { header: "Zone", cell: (row) => <Name value={row.zone} />, sort: (row) => row.zone },
        { header: "Rack", cell: (row) => <Name value={row.rack} />, sort: (row) => row.rack, hideOnPhone: true },
        { header: "State", cell: (row) => <ConditionBadge {...row.condition} />, sort: (row) => rank(row.condition) },
        { header: "Disks online", cell: (row) => `${row.disks - row.offline} of ${row.disks}`, sort: (row) => row.offline },
        { header: "Fill", cell: (row) => <Meter label="Fill" value={row.fill} />, sort: (row) => row.fill },
        { header: "Free", align: "right", cell: (row) => formatBytes(row.free), sort: (row) => row.free },
      ]}
    />
  );
}
