// The rights of a user or role that do not come from its own policies.
import { consoleAction, hasStatus } from "../../api";
import { href, useLoad } from "../../lib";
import { Badge, Card, Loaded, Name, Notice, Table } from "../../ui";
import { Lines } from "../buckets/editing/cells";
import { describeStatement, type Statement } from "../buckets/model/policy";
import { directory } from "./data/directory";
import { type Entity, type PolicyPlace, policyName } from "./data/model";
import { Link, NoRows } from "./parts";
import { policyHref } from "./sections";

interface BucketGrant {
  bucket: string;
  statement: Statement;
  dead: boolean;
}

type GroupPolicy = { group: Entity; place: PolicyPlace };

function nullIfDenied(error: unknown): null {
  if (hasStatus(error, 403)) return null;
  throw error;
}

async function listGroupPolicies(user: Entity): Promise<GroupPolicy[]> {
  const groups = await Promise.all(user.memberships.map((name) => directory().show({ kind: "group", name })));
  return groups.flatMap((group) => {
    const places: PolicyPlace[] = [...group.policies.map((id) => ({ id })), ...group.inlinePolicies.map((id) => ({ id, holder: group }))];
    return places.map((place) => ({ group, place }));
  });
}

export function GroupPolicies({ user }: { user: Entity }) {
  const load = useLoad(() => listGroupPolicies(user).catch(nullIfDenied), [user]);
  if (user.memberships.length === 0 || load.data === null) return null;
  const table = (rows: GroupPolicy[] | null) => (
    <Table
      label="Policies of groups"
      rows={rows ?? []}
      rowKey={({ group, place }) => `${group.name} ${policyHref(place)}`}
      columns={[
        { header: "Policy", cell: ({ place }) => <Link to={policyHref(place)} name={policyName(place.id)} /> },
        {
          header: "Through the group",
          cell: ({ group }) => (
            <span class="row">
              <Name value={group.name} />
              {group.state === "disabled" && <Badge tone="warning">Disabled, so it does not apply</Badge>}
            </span>
          ),
        },
      ]}
      empty={<NoRows>The user's groups have no policies.</NoRows>}
    />
  );
  return (
    <Card flush title="From groups" description="The user also has the policies of these groups.">
      <Loaded load={load}>{table}</Loaded>
    </Card>
  );
}

function Effect({ grant: { statement, dead } }: { grant: BucketGrant }) {
  if (dead) return <Badge tone="warning">None: it was for an earlier holder of this name</Badge>;
  if (statement.NotPrincipal) return <Badge>Exempt from a Deny</Badge>;
  return statement.Effect === "Allow" ? <Badge tone="ok">Allows</Badge> : <Badge tone="danger">Denies</Badge>;
}

export function BucketGrants({ entity: { kind, arn } }: { entity: Entity }) {
  const load = useLoad(
    (signal) => consoleAction<{ grants: BucketGrant[]; truncated: boolean }>("ListBucketGrants", { Arn: arn }, signal).catch(nullIfDenied),
    [arn],
  );
  if (load.data === null) return null;
  const rows = load.data?.grants ?? [];
  const table = () => (
    <Table
      label="Statements of bucket policies"
      rows={rows}
      rowKey={(row) => rows.indexOf(row)}
      rowHref={(row) => href(["buckets", row.bucket, "access"])}
      columns={[
        { header: "Bucket", cell: (row) => <Name value={row.bucket} /> },
        { header: "Effect", cell: (row) => <Effect grant={row} /> },
        { header: "Actions", cell: (row) => <Name wrap value={describeStatement(row.statement).actions} /> },
        { header: "On", width: "28%", cell: (row) => <Lines lines={describeStatement(row.statement).resources} /> },
      ]}
      empty={<NoRows>No bucket policy that you can read names this {kind}.</NoRows>}
    />
  );
  return (
    <Card
      flush
      title="From bucket policies"
      description={`These statements name the ${kind}. Those for everyone or for a whole account can apply too.`}
    >
      {load.data?.truncated && <Notice tone="warning">There are more statements than can be shown.</Notice>}
      <Loaded load={load}>{table}</Loaded>
    </Card>
  );
}
