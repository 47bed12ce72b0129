// Voters and gateways: as the roles of the machine that has their name, and as a table.
import { useMemo } from "preact/hooks";
import { type Admin, admin } from "../../api";
import type { Load } from "../../lib";
import { Badge, Card, Loaded, Name, Table } from "../../ui";
import { useReport } from "./load";
import { type Cluster, type ClusterNode, type Condition, isCluster, isSilent, nodeCondition } from "./model";
import { ConditionBadge } from "./parts";

type Member = Admin["Member"];
export type Process = ReturnType<typeof memberRow>;

function memberRow({ node, name, address, role, leads, reachable, version }: Member) {
  const condition: Condition = reachable ? { label: "Online", tone: "ok" } : { label: "Offline", tone: "danger" };
  return { id: node, name: name || address, role: `Metadata ${leads ? "leader" : role.replace("-", "")}`, version, condition };
}

export function useProcesses(cluster: Cluster): Load<Process[]> {
  const members = useReport(async (signal) => (isCluster(cluster) ? admin.list("metadata", "members", {}, signal) : []));
  const data = useMemo(() => {
    const gateways = cluster.nodes
      .filter(({ role }) => role === "gateway")
      .map((node) => ({ ...node, role: "Gateway", condition: nodeCondition(node) }));
    return members.data && [...members.data.map(memberRow), ...gateways];
  }, [cluster, members.data]);
  return { ...members, data };
}

/** If the whole machine is offline, its state says so once. */
export function Roles({ node, processes }: { node: ClusterNode; processes: Process[] }) {
  const roles = [
    { id: node.id, role: "Storage", runs: !isSilent(node) },
    ...processes.map(({ id, role, condition }) => ({ id, role, runs: condition.tone === "ok" })).reverse(),
  ];
  const isOff = !roles.some(({ runs }) => runs);
  return (
    <ul class="cluster-roles" aria-label="Roles">
      {roles.map(({ id, role, runs }) => (
        <li key={id}>{runs || isOff ? <Badge>{role}</Badge> : <Badge tone="danger">{role} offline</Badge>}</li>
      ))}
    </ul>
  );
}

export function Processes({ load }: { load: Load<Process[]> }) {
  return (
    <Card title="Metadata and gateways" description="Voters keep the metadata, and gateways serve clients." flush>
      <Loaded load={load}>
        {(rows) => (
          <Table
            label="Processes"
            rows={[...rows].sort((a, b) => Number(a.condition.tone === "ok") - Number(b.condition.tone === "ok"))}
            rowKey={(row) => row.id}
            pageSize={15}
            columns={[
              { header: "Name", cell: (row) => <Name value={row.name} />, sort: (row) => row.name },
              { header: "Role", cell: (row) => row.role },
              { header: "State", cell: (row) => <ConditionBadge {...row.condition} />, sort: (row) => row.condition.label },
              { header: "Version", cell: (row) => row.version ?? "–" },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}
