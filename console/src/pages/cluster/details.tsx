// The details of a disk and of a node, with what can be done to them.
import { can } from "../../api";
import { formatBytes, formatCount, formatDuration, formatPercent, href, visibleText } from "../../lib";
import { Button, Details, Drawer, Meter, Name, Notice, Table } from "../../ui";
import { removeMachine, replaceMachine, scrub, setDiskState, setNodeState } from "./actions";
import { diskFinding } from "./diagnosis";
import { Steps } from "./health";
import { MediumButton } from "./media";
import {
  availableBytes,
  type Cluster,
  type ClusterNode,
  type Disk,
  diskCondition,
  diskFill,
  disksOf,
  hasMedia,
  isOnline,
  isSilent,
  mediumLabel,
  nodeCondition,
  nodeNoun,
  nodeOf,
  outageOf,
  sum,
} from "./model";
import { ConditionBadge } from "./parts";
import { type Process, Roles } from "./processes";

interface DrawerProps {
  cluster: Cluster;
  onClose: () => void;
}

function Fill({ disk }: { disk: Disk }) {
  if (!isOnline(disk)) return <>–</>;
  return (
    <div class="row nowrap">
      <Meter label="Fill" value={diskFill(disk)} tone={diskCondition(disk).tone} />
      {formatPercent(diskFill(disk))}
    </div>
  );
}

export function DiskTable({ cluster, disks, isBrief }: { cluster: Cluster; disks: Disk[]; isBrief?: boolean }) {
  const condition = (disk: Disk) => diskCondition(disk, nodeOf(cluster, disk));
  const bytes = (header: string, amount: (disk: Disk) => number) =>
    !isBrief && { header, align: "right" as const, sort: amount, cell: (disk: Disk) => formatBytes(isOnline(disk) ? amount(disk) : null) };
  return (
    <Table
      label="Disks"
      rows={[...disks].sort((a, b) => Number(isOnline(a)) - Number(isOnline(b)))}
      rowKey={(disk) => disk.id}
      rowHref={(disk) => href(["cluster"], { disk: disk.id, view: isBrief ? undefined : "list" })}
      columns={[
        { header: "Disk", cell: (disk) => <Name value={disk.path} wrap />, sort: (disk) => disk.path },
        !isBrief &&
          cluster.nodes.length > 0 && {
            header: cluster.machines ? "Machine" : "Node",
            cell: (disk) => <Name value={disk.node ?? ""} />,
            sort: (disk) => disk.node ?? "",
          },
        hasMedia(cluster) && { header: "Medium", cell: (disk) => mediumLabel(disk), sort: (disk) => mediumLabel(disk) },
        { header: "State", cell: (disk) => <ConditionBadge {...condition(disk)} />, sort: (disk) => condition(disk).label },
        { header: "Fill", cell: (disk) => <Fill disk={disk} />, sort: diskFill },
        bytes("Data", (disk) => disk.used_bytes),
        bytes("Free", availableBytes),
      ]}
    />
  );
}

function DiskButtons({ disk }: { disk: Disk }) {
  const mayDrain = disk.node !== null && can("cairn:DiskDrain");
  return (
    <div class="row">
      {isOnline(disk) && can("cairn:RepairRun") && <Button onClick={() => scrub(disk)}>Scrub now</Button>}
      {can("cairn:DiskDrain") && <MediumButton disk={disk} />}
      {mayDrain && isOnline(disk) && disk.placement === "in" && <Button onClick={() => setDiskState(disk, "draining")}>Drain disk</Button>}
      {mayDrain && disk.placement === "draining" && <Button onClick={() => setDiskState(disk, "in")}>Return to service</Button>}
      {mayDrain && disk.placement !== "in" && (
        <Button icon="trash" onClick={() => setDiskState(disk, "removed")}>
          Remove disk
        </Button>
      )}
    </div>
  );
}

export function DiskDrawer({ cluster, disk, onClose }: DrawerProps & { disk: Disk }) {
  const node = nodeOf(cluster, disk);
  const online = isOnline(disk);
  const finding = !online && diskFinding(cluster, disk);
  const outage = outageOf(cluster, disk);
  return (
    <Drawer title={disk.path} description="Disk" onClose={onClose}>
      {finding && <Notice tone="warning">{visibleText(finding.detail ?? "")}</Notice>}
      {finding && <Steps steps={finding.steps} isMain />}
      <Details
        items={[
          ["State", <ConditionBadge key="state" {...diskCondition(disk, node)} />],
          outage !== undefined && ["Offline for", formatDuration(outage.away_seconds)],
          disk.reason !== "" && ["Server's message", visibleText(disk.reason)],
          node !== undefined && [
            node.machineState ? "Machine" : "Node",
            <a key="node" href={href(["cluster"], { node: node.name })}>
              <Name value={node.name} />
            </a>,
          ],
          ["Medium", mediumLabel(disk)],
          !!disk.device && ["Device", <Name key="device" value={disk.device} />],
          !!disk.serial && ["Serial number", <Name key="serial" value={disk.serial} wrap />],
          online && ["Fill", <Fill key="fill" disk={disk} />],
          online && ["Free", `${formatBytes(availableBytes(disk))} of ${formatBytes(disk.total_bytes)}`],
          online && ["Cairn's data", formatBytes(disk.used_bytes)],
          online && ["Shards", formatCount(disk.shards)],
          online && ["Last scrub", disk.scrub_age_seconds === null ? "None yet" : `${formatDuration(disk.scrub_age_seconds)} ago`],
          ["ID", <code key="id">{disk.id}</code>],
        ]}
      />
      <DiskButtons disk={disk} />
    </Drawer>
  );
}

function NodeButtons({ node }: { node: ClusterNode }) {
  return (
    <div class="row">
      {node.state !== "in" && <Button onClick={() => setNodeState(node, "in")}>Return to service</Button>}
      {node.state !== "draining" && <Button onClick={() => setNodeState(node, "draining")}>Drain node</Button>}
      {node.state === "in" && <Button onClick={() => setNodeState(node, "maintenance")}>Start maintenance</Button>}
      {isSilent(node) && (
        <Button icon="trash" onClick={() => setNodeState(node, "removed")}>
          Remove node
        </Button>
      )}
    </div>
  );
}

function MachineButtons({ node }: { node: ClusterNode }) {
  const mayChange = can("cairn:MetadataWrite") && node.machineState !== "removing";
  const isReplacing = node.machineState === "replacing";
  return (
    <div class="row">
      {can("cairn:NodeDrain") &&
        !isReplacing &&
        (node.state === "in" ? (
          <Button onClick={() => setNodeState(node, "maintenance")}>Start maintenance</Button>
        ) : (
          <Button onClick={() => setNodeState(node, "in")}>Return to service</Button>
        ))}
      {mayChange && isSilent(node) && !isReplacing && <Button onClick={() => replaceMachine(node.name)}>Replace machine</Button>}
      {mayChange && (
        <Button icon="trash" onClick={() => removeMachine(node.name)}>
          Remove machine
        </Button>
      )}
    </div>
  );
}

export function NodeDrawer({ cluster, node, processes, onClose }: DrawerProps & { node: ClusterNode; processes?: Process[] }) {
  const disks = disksOf(cluster, node);
  const condition = nodeCondition(node, disks);
  const held = formatBytes(sum(disks.filter(isOnline), (disk) => disk.used_bytes));
  return (
    <Drawer title={node.name} description={node.machineState ? "Machine" : "Storage node"} onClose={onClose}>
      {node.machineState === "replacing" && <Notice tone="warning">Start a machine with this name and empty disks.</Notice>}
      {(condition.label === "Draining" || (node.machineState === "removing" && !isSilent(node))) && (
        <Notice
          action={
            <Button small href={href(["cluster", "jobs"])}>
              Show time left
            </Button>
          }
        >
          This {nodeNoun(node)} still holds {held}.
        </Notice>
      )}
      {condition.label === "Drained" && <Notice tone="ok">This node holds no data. To retire it, stop it and then remove it here.</Notice>}
      <Details
        items={[
          ["State", <ConditionBadge key="state" {...condition} />],
          processes !== undefined && ["Roles", <Roles key="roles" node={node} processes={processes} />],
          isSilent(node) ? ["Silent for", formatDuration(node.heartbeat_age_seconds)] : ["Cairn's data", held],
          ["Zone", visibleText(node.zone) || null],
          ["Rack", visibleText(node.rack) || null],
          ["Address", visibleText(node.address)],
          ["Version", node.version],
        ]}
      />
      {node.machineState ? <MachineButtons node={node} /> : can("cairn:NodeDrain") && <NodeButtons node={node} />}
      <DiskTable cluster={cluster} disks={disks} isBrief />
    </Drawer>
  );
}
