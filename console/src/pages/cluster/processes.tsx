import { admin } from "../../api";
import { Card, Loaded, Name, Table } from "../../ui";
import { useReport } from "./load";
import { type Cluster, type Condition, nodeCondition } from "./model";
import { ConditionBadge } from "./parts";

interface Member {
  node: string;
  name: string;
  address: string;
  role: "voter" | "stand-by";
  leads: boolean;
  reachable: boolean;
  version: string | null;
}

function memberRow({ node, name, address, role, leads, reachable, version }: Member) {
  const condition: Condition = reachable ? { label: "Online", tone: "ok" } : { label: "Offline", tone: "danger" };
  return { id: node, name: name || address, role: `Metadata ${leads ? "leader" : role.replace("-", "")}`, version, condition };
}

export function Processes({ cluster }: { cluster: Cluster }) {
  const members = useReport((signal) => admin.list<Member>("metadata", "members", {}, signal));
  const gateways = cluster.nodes
    .filter(({ role }) => role === "gateway")
    .map((node) => ({ ...node, role: "Gateway", condition: nodeCondition(node) }));
  return (
    <Card title="Metadata and gateways" description="Voters keep the metadata, and gateways serve clients." flush>
      <Loaded load={members}>
        {(rows) => (
          <Table
            label="Processes"
            rows={[...rows.map(memberRow), ...gateways].sort(
              (a, b) => Number(a.condition.tone === "ok") - Number(b.condition.tone === "ok"),
            )}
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
