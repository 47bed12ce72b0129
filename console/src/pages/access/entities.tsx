// The lists of users, groups and roles.
import { useState } from "preact/hooks";
import { type Route, useLoad } from "../../lib";
import { EmptyState, FormDialog, Loaded, Name, Table, Time } from "../../ui";
import { CreateRoleDialog } from "./create-role";
import { CreateUserDialog } from "./create-user";
import { directory } from "./data/directory";
import { type Kind, NOUN, type Summary } from "./data/model";
import { isOperator, may } from "./data/rights";
import { NameField, NameList, useAccountName } from "./parts";
import { CreateButton, holderHref, SectionHeader, showCreated, showList } from "./sections";
import { StateBadge } from "./state-badge";

const EMPTY = {
  user: { icon: "user", children: "To give an application or a person an access key, create a user for them." },
  group: { icon: "users", children: "Create a group to manage the permissions of a team in one place." },
  role: { icon: "clock", children: "Create a role for jobs and services that should not hold a permanent key." },
} as const;

export function EntityTable({ kind, rows }: { kind: Kind; rows: Summary[] }) {
  const accountName = useAccountName();
  const isDetailed = isOperator();
  const policiesOf = (row: Summary) => [...(row.policies ?? []), ...(row.inlinePolicies ?? [])];
  return (
    <Table
      label={`${NOUN[kind]}s`}
      rows={rows}
      rowKey={(row) => row.name}
      rowHref={holderHref}
      filter={(row) => [row.name, accountName(row.account), policiesOf(row), row.memberships].join(" ")}
      columns={[
        { header: "Name", sort: (row) => row.name, cell: (row) => <Name value={row.name} /> },
        isDetailed && { header: "State", sort: (row) => row.state, cell: (row) => <StateBadge state={row.state} /> },
        isDetailed &&
          kind !== "group" && {
            header: "Account",
            sort: (row) => accountName(row.account),
            cell: (row) => <Name value={accountName(row.account)} />,
          },
        isDetailed && { header: "Policies", cell: (row) => <NameList names={policiesOf(row)} /> },
        isDetailed &&
          kind !== "role" && { header: kind === "user" ? "Groups" : "Members", cell: (row) => <NameList names={row.memberships} /> },
        isDetailed && kind === "user" && { header: "Keys", cell: (row) => row.keyCount, hideOnPhone: true },
        !isDetailed && { header: "ARN", cell: (row) => <Name mono wrap value={row.arn ?? ""} />, hideOnPhone: true },
        { header: "Created", sort: (row) => row.created ?? "", cell: (row) => <Time value={row.created} />, hideOnPhone: isDetailed },
      ]}
      empty={<EmptyState title={`There are no ${kind}s yet`} {...EMPTY[kind]} />}
    />
  );
}

function CreateGroupDialog() {
  const [name, setName] = useState("");
  const create = () =>
    directory()
      .createGroup(name)
      .then(() => showCreated("groups", name));
  return (
    <FormDialog
      title="Create group"
      description="You add its members and permissions next."
      submitLabel="Create group"
      onSubmit={create}
      onClose={() => showList("groups")}
    >
      <NameField placeholder="analysts" maxLength={128} value={name} onChange={setName} />
    </FormDialog>
  );
}

export function EntityList({ kind, query }: { kind: Kind; query: Route["query"] }) {
  const entities = useLoad(() => directory().list(kind), [kind]);
  const mayCreate = may(`Create${NOUN[kind]}`);
  const dialogs = {
    user: <CreateUserDialog bucket={query.bucket} account={query.account} />,
    group: <CreateGroupDialog />,
    role: <CreateRoleDialog />,
  };
  return (
    <>
      <SectionHeader section={`${kind}s`} action={mayCreate && <CreateButton section={`${kind}s`}>{`Create ${kind}`}</CreateButton>} />
      <Loaded load={entities}>{(rows) => <EntityTable kind={kind} rows={rows} />}</Loaded>
      {mayCreate && query.create && dialogs[kind]}
    </>
  );
}
