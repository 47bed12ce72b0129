import { can } from "../../api";
import { href, type Route } from "../../lib";
import { PageHeader, Tabs } from "../../ui";
import { Audit } from "./audit";
import { Classes } from "./classes";
import { Hardware } from "./hardware";
import { Health } from "./health";
import { Jobs } from "./jobs";
import { useCluster } from "./load";
import { Redundancy } from "./redundancy";
import { MovesCard, RepairCard } from "./repair";
import { ReplaceDisk } from "./replace-disk";
import { Space } from "./space";
import { LiveTrace } from "./trace";

const TABS = [
  { id: "disks", label: "Disks", action: "cairn:StatusRead", href: href(["cluster"]) },
  { id: "space", label: "Space", action: "cairn:StatusRead" },
  { id: "redundancy", label: "Redundancy", action: "cairn:StatusRead" },
  { id: "jobs", label: "Repair and jobs", action: "cairn:StatusRead" },
  { id: "classes", label: "Storage classes", action: "cairn:SettingRead" },
  { id: "trace", label: "Live trace", action: "cairn:TraceRead" },
  { id: "audit", label: "Audit log", action: "cairn:AuditSearch" },
];

function StatusViews({ tab, path, query }: Route & { tab: string }) {
  const load = useCluster();
  const cluster = load.data;
  return (
    <>
      <Health load={load} onlyTrouble />
      {cluster && tab === "disks" && <Hardware cluster={cluster} query={query} />}
      {tab === "space" && <Space />}
      {cluster && tab === "redundancy" && <Redundancy cluster={cluster} />}
      {cluster && tab === "jobs" && (
        <>
          <div class="columns">
            <RepairCard cluster={cluster} />
            <MovesCard />
          </div>
          <Jobs openId={path[1]} />
        </>
      )}
      {cluster && <ReplaceDisk cluster={cluster} />}
    </>
  );
}

export default function ClusterPage({ path, query }: Route) {
  const tabs = TABS.filter(({ action }) => can(action)).map((tab) => ({ ...tab, href: tab.href ?? href(["cluster", tab.id]) }));
  const tab = tabs.find(({ id }) => id === path[0]) ?? tabs[0];
  return (
    <>
      <PageHeader title="Cluster" description="Where the data is, how well it is protected, and what the store is doing." />
      <Tabs label="Cluster" current={tab?.id ?? ""} tabs={tabs} />
      {tab?.action === "cairn:StatusRead" && <StatusViews tab={tab.id} path={path} query={query} />}
      {tab?.id === "classes" && <Classes />}
      {tab?.id === "trace" && <LiveTrace query={query} />}
      {tab?.id === "audit" && <Audit query={query} />}
    </>
  );
}
