// Zones, machines and disks. A few disks are labelled tiles. Many are small cells, and the keyboard reaches them through their node.
import { classes, formatBytes, formatPercent, href, navigate, plural, visibleText } from "../../lib";
import { Icon, Name } from "../../ui";
import { compareNames } from "./load";
import {
  type ClusterNode,
  type Disk,
  diskCondition,
  diskFill,
  diskName,
  groupBy,
  isOnline,
  isSilent,
  mediumLabel,
  nodeCondition,
  nodeNoun,
  sum,
} from "./model";
import { ConditionBadge } from "./parts";
import { type Process, Roles } from "./processes";

/** A single server is a machine without a node. */
export interface Machine {
  node?: ClusterNode;
  disks: Disk[];
  /** The voters and gateways that have the node's name. */
  processes?: Process[];
}

export const TILES_MAX = 48;
const LEGEND = { ok: "Online", warning: "Low on space", info: "Draining", neutral: "Maintenance", danger: "Offline" };

function describe(disk: Disk, node?: ClusterNode): string {
  const fill = isOnline(disk) ? `, ${formatPercent(diskFill(disk))} full` : "";
  return visibleText(`${diskName(disk)}: ${diskCondition(disk, node).label}${fill}`);
}

/** How many leading folders all paths share. The rest tells the disks apart. */
function sharedDepth(disks: Disk[]): number {
  const paths = disks.map(({ path }) => path.split("/"));
  return paths[0]?.findIndex((part, depth) => paths.some((path) => path[depth] !== part || depth === path.length - 1)) ?? 0;
}

function Tiles({ node, disks }: Machine) {
  const depth = sharedDepth(disks);
  return (
    <div class="cluster-tiles">
      {disks.map((disk) => {
        const { label, tone } = diskCondition(disk, node);
        return (
          <a key={disk.id} class={`cluster-tile tone-${tone}`} href={href(["cluster"], { disk: disk.id })} title={describe(disk, node)}>
            <span class={`cluster-cell tone-${tone}`} style={{ "--fill": `${diskFill(disk) * 100}%` }} />
            <span class="grow">
              <strong>
                <Name value={disk.path.split("/").slice(depth).join("/")} />
              </strong>
              <span class="toned">{label}</span>
              {isOnline(disk) && (
                <span class="muted">
                  {formatPercent(diskFill(disk))} of {formatBytes(disk.total_bytes)}
                  {disk.medium && ` ${mediumLabel(disk)}`}
                </span>
              )}
            </span>
          </a>
        );
      })}
    </div>
  );
}

function openPointedDisk(event: MouseEvent): void {
  const { disk } = (event.target as HTMLElement).dataset;
  if (!disk) return;
  event.preventDefault();
  navigate(href(["cluster"], { disk }));
}

function Cells({ node, disks }: Machine) {
  const label = visibleText(`${disks.filter(isOnline).length} of ${plural(disks.length, "disk")} online on ${node?.name ?? "this server"}`);
  return (
    <a class="cluster-cells" href={href(["cluster"], { node: node?.name })} aria-label={label} onClick={openPointedDisk}>
      {disks.map((disk) => (
        <span
          key={disk.id}
          class={`cluster-cell tone-${diskCondition(disk, node).tone}`}
          style={{ "--fill": `${Math.round(diskFill(disk) * 100)}%` }}
          data-disk={disk.id}
          title={describe(disk, node)}
        />
      ))}
    </a>
  );
}

function MachineBox({ node, disks, processes, isDense }: Machine & { isDense: boolean }) {
  const condition = node && nodeCondition(node, disks);
  return (
    <div class={classes("cluster-node", condition?.tone === "danger" && "cluster-node-troubled")}>
      <div class="row nowrap">
        <Icon name="server" />
        {node ? (
          <a class="cluster-node-name" href={href(["cluster"], { node: node.name })}>
            <Name value={node.name} />
          </a>
        ) : (
          <strong>This server</strong>
        )}
        <span class="grow muted small">{node?.rack && <Name value={node.rack} />}</span>
        {condition && !(isDense && condition.tone === "ok") && <ConditionBadge {...condition} />}
      </div>
      {node && processes && <Roles node={node} processes={processes} />}
      {disks.length === 0 && (
        <span class="muted small">
          {node?.witness ? "This witness votes, and stores no shards." : `This ${nodeNoun(node)} has no disks.`}
        </span>
      )}
      {isDense ? <Cells node={node} disks={disks} /> : <Tiles node={node} disks={disks} />}
    </div>
  );
}

function isOffline({ node, disks }: Machine): boolean {
  return node !== undefined && isSilent(node) && !disks.some(isOnline);
}

export function Drawing({ machines, isDense }: { machines: Machine[]; isDense: boolean }) {
  const zones = [...groupBy(machines, ({ node }) => node?.zone ?? "")].sort(([a], [b]) => compareNames(a, b));
  return (
    <div class={classes("cluster-zones", isDense && "cluster-dense")}>
      {zones.map(([zone, members]) => (
        <div key={zone} class="cluster-zone">
          {members[0]?.node && (
            <div class="row nowrap">
              <Icon name="globe" />
              <h2 class="grow">
                <Name value={zone || "No zone"} />
              </h2>
              {zone && members.every(isOffline) && <ConditionBadge label="Offline" tone="danger" />}
              <span class="muted small">
                {plural(members.length, nodeNoun(members[0].node))} ·{" "}
                {plural(
                  sum(members, ({ disks }) => disks.length),
                  "disk",
                )}
              </span>
            </div>
          )}
          <div class="cluster-nodes">
            {members.map((machine) => (
              <MachineBox key={machine.node?.id} {...machine} isDense={isDense} />
            ))}
          </div>
        </div>
      ))}
    </div>
  );
}

export function Legend() {
  return (
    <ul class="chart-legend" aria-label="Legend">
      {Object.entries(LEGEND).map(([tone, label]) => (
        <li key={tone}>
          <span class={`cluster-cell tone-${tone}`} />
          {label}
        </li>
      ))}
      <li>Each cell is a disk, and its level shows how full it is.</li>
    </ul>
  );
}
