import { can } from "../../api";
import { formatBytes, formatCount, formatPercent, href, plural } from "../../lib";
import { Badge, PageHeader, S3AddressNotice, Stat } from "../../ui";
import { lossesText } from "../cluster/diagnosis";
import { Health } from "../cluster/health";
import { useCluster } from "../cluster/load";
import { type Cluster, isCluster, isOnline, nodeNoun, parseScheme, storageNodes } from "../cluster/model";
import { ReplaceDisk } from "../cluster/replace-disk";
import { Capacity } from "./capacity";
import { FirstSteps } from "./first-steps";
import { LargestBuckets } from "./largest-buckets";
import { Sites } from "./sites";
import { Traffic } from "./traffic";
import "./overview.css";

function RedundancyStat({ cluster }: { cluster: Cluster }) {
  const { parity } = parseScheme(cluster.erasure);
  const weakened = cluster.stripes - cluster.stripes_by_strength.full;
  const { unreadable } = cluster.stripes_by_strength;
  if (unreadable > 0)
    return (
      <Stat
        label="Redundancy"
        value="Exhausted"
        tone="danger"
        hint={`${formatPercent(unreadable / cluster.stripes)} of the data is unreadable`}
      />
    );
  if (weakened > 0)
    return <Stat label="Redundancy" value="Reduced" tone="warning" hint={`For ${formatPercent(weakened / cluster.stripes)} of the data`} />;
  if (cluster.weak_bucket_count || cluster.weak_data_bytes)
    return <Stat label="Redundancy" value="Mixed" tone="warning" hint={`Not everything has the parity of ${cluster.erasure}`} />;
  if (parity === 0) return <Stat label="Redundancy" value="None" tone="warning" hint={`Scheme ${cluster.erasure} has no parity`} />;
  const losses = lossesText(cluster, "service");
  return <Stat label="Redundancy" value="Full" hint={losses ? `Survives the loss of ${losses}` : `Scheme ${cluster.erasure}`} />;
}

function Figures({ cluster }: { cluster: Cluster }) {
  const online = cluster.disks.filter(isOnline).length;
  return (
    <div class="stats overview-figures">
      <Stat
        label="Stored"
        value={formatBytes(cluster.bytes)}
        hint={`${plural(cluster.objects, "object")} in ${plural(cluster.buckets, "bucket")}`}
      />
      <Stat
        label="Room for new data"
        value={cluster.capacity ? formatBytes(cluster.capacity.room_bytes) : "Not known"}
        hint={cluster.capacity ? "Estimated after parity" : "Until the upgrade is finished"}
      />
      <a href={href(["cluster"])}>
        <Stat
          label="Disks online"
          value={`${formatCount(online)} of ${formatCount(cluster.disks.length)}`}
          tone={online < cluster.disks.length ? "danger" : undefined}
          hint={isCluster(cluster) ? `On ${plural(storageNodes(cluster).length, nodeNoun(storageNodes(cluster)[0]))}` : "On one server"}
        />
      </a>
      <a href={href(["cluster", "redundancy"])}>
        <RedundancyStat cluster={cluster} />
      </a>
    </div>
  );
}

function Dashboard({ cluster }: { cluster: Cluster }) {
  const isReady = cluster.state === "ok" && cluster.site?.role !== "stand-by";
  return (
    <>
      <Figures cluster={cluster} />
      {isReady && <FirstSteps hasBucket={cluster.buckets > 0} hasFiles={cluster.versions > 0} />}
      {cluster.site && <Sites site={cluster.site} />}
      {can("cairn:MetricsRead") && <Traffic />}
      <div class="overview-storage">
        {cluster.capacity && <Capacity cluster={cluster} capacity={cluster.capacity} />}
        {can("cairn:SettingRead") && cluster.versions > 0 && <LargestBuckets />}
      </div>
      <ReplaceDisk cluster={cluster} />
    </>
  );
}

export default function OverviewPage() {
  const load = useCluster();
  const cluster = load.data;
  return (
    <>
      <PageHeader
        title="Overview"
        badges={cluster?.site?.role === "stand-by" && <Badge tone="info">Standby site</Badge>}
        actions={cluster && <span class="muted small">Cairn {cluster.version}</span>}
      />
      <Health load={load} />
      <S3AddressNotice />
      {cluster && <Dashboard cluster={cluster} />}
    </>
  );
}
