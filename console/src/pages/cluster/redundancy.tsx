import { admin, can } from "../../api";
import { formatCount, formatDuration, plural, useLoad } from "../../lib";
import { Button, Card, Details, EmptyState, Loaded, Notice, Table } from "../../ui";
import { scrub } from "./actions";
import { ConsistencyCheck } from "./consistency";
import { toleranceText } from "./diagnosis";
import { type Cluster, type Condition, DOMAINS, isCluster, isOnline, parseScheme, type Strengths, storageNodes } from "./model";
import { ConditionBadge } from "./parts";

function missingShards(strength: string): number {
  return Number(strength.match(/^missing_(\d+)$/)?.[1] ?? 0);
}

function strengthCondition(strength: string): Condition {
  if (strength === "full") return { label: "Full redundancy", tone: "ok" };
  if (strength === "smaller_code") return { label: "Written with fewer shards", tone: "info" };
  if (strength === "unreadable") return { label: "Unreadable", tone: "danger" };
  return { label: `${plural(missingShards(strength), "shard")} missing`, tone: "warning" };
}

/** How many more disks the weakest stripe of a scheme can lose. */
function margin(scheme: string, strengths: Strengths): Condition {
  if (strengths.unreadable > 0) return { label: "Already unreadable", tone: "danger" };
  const worst = Math.max(0, ...Object.entries(strengths).map(([name, count]) => (count ? missingShards(name) : 0)));
  const left = parseScheme(scheme).parity - worst;
  if (left <= 0) return { label: "No disk", tone: "danger" };
  if (strengths.smaller_code > 0) return { label: `At most ${plural(left, "disk")}`, tone: "warning" };
  return { label: plural(left, "disk"), tone: worst > 0 ? "warning" : "ok" };
}

export function StrengthBar({ strengths }: { strengths: Strengths }) {
  const parts = Object.entries(strengths)
    .filter(([, count]) => count > 0)
    .map(([name, count]) => ({ count, ...strengthCondition(name) }));
  if (parts.length === 0) return null;
  return (
    <div>
      <div class="cluster-bar">
        {parts.map(({ label, tone, count }) => (
          <span key={label} class={`tone-${tone}`} style={{ flexGrow: count }} />
        ))}
      </div>
      <ul class="chart-legend">
        {parts.map(({ label, tone, count }) => (
          <li key={label} class={`tone-${tone}`}>
            <span class="dot" />
            {label} <strong>{plural(count, "stripe")}</strong>
          </li>
        ))}
      </ul>
    </div>
  );
}

function SchemeCard({ cluster }: { cluster: Cluster }) {
  const { data, parity } = parseScheme(cluster.erasure);
  const shards = Array.from({ length: data + parity }, (_, index) => (index < data ? `D${index + 1}` : `P${index - data + 1}`));
  return (
    <Card title={`Erasure scheme ${cluster.erasure}`} description="New buckets use this scheme.">
      <div class="row" aria-hidden="true">
        {shards.map((shard, index) => (
          <span key={shard} class={`cluster-shard tone-${index < data ? "info" : "ok"}`}>
            {shard}
          </span>
        ))}
      </div>
      <p class="muted">
        Objects are cut into stripes of {plural(data, "data shard")} and {plural(parity, "parity shard")}, each on a different disk.{" "}
        {parity > 0 ? `A stripe survives the loss of any ${plural(parity, "disk")}.` : "If a disk fails, its data is lost."}
      </p>
      <StrengthBar strengths={cluster.stripes_by_strength} />
    </Card>
  );
}

function SafeguardsCard({ cluster }: { cluster: Cluster }) {
  const layout = useLoad(async (signal) => (isCluster(cluster) ? admin.get("rebalance", {}, signal) : null), [cluster.state]);
  const ages = cluster.disks.filter(isOnline).map((disk) => disk.scrub_age_seconds);
  const unscrubbed = ages.filter((age) => age === null).length;
  const domains = DOMAINS.filter((domain) => domain === "node" || storageNodes(cluster).some((node) => node[domain]));
  const spare = { node: cluster.tolerance?.service?.machines, zone: cluster.tolerance?.service?.zones, rack: undefined };
  const survival = (exposed: number | undefined, tolerated: number | undefined) => {
    if (exposed === undefined) return isCluster(cluster) ? "Not known" : "Not covered: all disks are in one server";
    if (exposed > 0) return "Would make some data unavailable";
    if (tolerated === 0) return "Not covered at present";
    return cluster.repair.queued_extents > 0 ? "Covered once repair is complete" : "Covered by the layout";
  };
  return (
    <Card
      title="Safeguards"
      description="A scrub reads every shard and repairs damaged ones."
      actions={
        can("cairn:RepairRun") && (
          <Button small onClick={() => scrub()}>
            Scrub all disks
          </Button>
        )
      }
    >
      <Loaded load={layout}>
        {(plan) => (
          <Details
            items={[
              ["Right now", toleranceText(cluster) ?? "Not known"],
              ...domains.map((domain): [string, string] => [
                `Loss of a ${domain}`,
                survival(plan?.failure_domains?.[domain].exposed_before, spare[domain]),
              ]),
              [
                "Metadata copies",
                `${cluster.metadata_replicas - cluster.metadata_replicas_behind} of ${cluster.metadata_replicas} up to date`,
              ],
              [
                "Oldest scrub",
                unscrubbed > 0 ? `None yet on ${plural(unscrubbed, "disk")}` : `${formatDuration(Math.max(...ages.map(Number)))} ago`,
              ],
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

/** The count reads every extent's record, so it is repeated only on request or when the health changes. */
function SchemesCard({ cluster }: { cluster: Cluster }) {
  const durability = useLoad((signal) => admin.get("durability", {}, signal), [cluster.state, cluster.disks_away.length]);
  return (
    <Card
      title="Stored data"
      description="An exact count of the stripes of each scheme."
      flush
      actions={
        <Button small icon="refresh" onClick={durability.reload}>
          Count again
        </Button>
      }
    >
      <Loaded load={durability}>
        {({ classes, crowded_stripes }) => (
          <>
            {crowded_stripes > 0 && (
              <Notice tone="warning">
                {plural(crowded_stripes, "stripe")} would not survive the loss of one zone, rack or node. Stop no node until they have been
                spread out.
              </Notice>
            )}
            <Table
              label="Schemes"
              rows={classes}
              rowKey={(row) => row.class}
              empty={<EmptyState title="There are no stripes yet">Very small objects are kept with the metadata.</EmptyState>}
              columns={[
                { header: "Scheme", cell: (row) => row.class },
                { header: "Can still lose", cell: (row) => <ConditionBadge {...margin(row.class, row.stripes_by_strength)} /> },
                { header: "Stripes", align: "right", cell: (row) => formatCount(row.stripes) },
                { header: "Degraded", align: "right", cell: (row) => formatCount(row.degraded_stripes) },
              ]}
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}

export function Redundancy({ cluster }: { cluster: Cluster }) {
  const isCheckUrgent = cluster.stripes_by_strength.unreadable > 0;
  return (
    <>
      {isCheckUrgent && <ConsistencyCheck />}
      <div class="columns">
        <SchemeCard cluster={cluster} />
        <SafeguardsCard cluster={cluster} />
      </div>
      <SchemesCard cluster={cluster} />
      {!isCheckUrgent && <ConsistencyCheck />}
    </>
  );
}
