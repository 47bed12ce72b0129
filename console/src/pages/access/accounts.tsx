import { useState } from "preact/hooks";
import { admin } from "../../api";
import { href, useLoad } from "../../lib";
import { FormDialog, Loaded, Name, Notice, Table, TextField } from "../../ui";
import type { KeyPair } from "../keys/model";
import { SecretDialog } from "../keys/secret-dialog";
import { listAccounts } from "./data/accounts";
import { mayOperate } from "./data/rights";
import { NameField } from "./parts";
import { CreateButton, SectionHeader, sectionHref, showCreated, showList } from "./sections";
import { StateBadge } from "./state-badge";

function CreateAccountDialog() {
  const [name, setName] = useState("");
  const [displayName, setDisplayName] = useState("");
  const [email, setEmail] = useState("");
  const [pair, setPair] = useState<KeyPair>();
  const create = async () =>
    setPair(await admin.post("users", { name, display_name: displayName, email, policy: "aws/AdministratorAccess" }));
  if (pair) return <SecretDialog title={`The administrator's key for ${name}`} pair={pair} onDone={() => showCreated("accounts", name)} />;
  return (
    <FormDialog
      mustFinish
      title="Create account"
      description="It gets an administrator of the same name, who manages its buckets and users."
      submitLabel="Create account"
      onSubmit={create}
      onClose={() => showList("accounts")}
    >
      <NameField placeholder="research" value={name} onChange={setName} />
      <TextField label="Display name" placeholder="Optional" value={displayName} onChange={setDisplayName} />
      <TextField
        label="Email address"
        placeholder="Optional"
        hint="ACLs can name the account by this address."
        value={email}
        onChange={setEmail}
      />
      <Notice>
        A new account cannot use your existing buckets. To give an application a key for one of them,{" "}
        <a href={href(["access", "users"], { create: 1 })}>create a user</a> instead.
      </Notice>
    </FormDialog>
  );
}

export function AccountList({ isCreating }: { isCreating: boolean }) {
  const accounts = useLoad(listAccounts, []);
  return (
    <>
      <SectionHeader section="accounts" action={mayOperate() && <CreateButton section="accounts">Create account</CreateButton>} />
      <Loaded load={accounts}>
        {(rows) => (
          <Table
            label="Accounts"
            rows={rows}
            rowKey={(row) => row.account}
            rowHref={(row) => sectionHref("accounts", row.name)}
            filter={(row) => `${row.name} ${row.account} ${row.display_name} ${row.email}`}
            columns={[
              { header: "Name", sort: (row) => row.name, cell: (row) => <Name value={row.name} /> },
              { header: "State", cell: (row) => <StateBadge state={row.suspended ? "suspended" : "ok"} /> },
              { header: "Number", cell: (row) => <code>{row.account}</code> },
              { header: "Display name", cell: (row) => <Name wrap value={row.display_name} /> },
              { header: "Email address", cell: (row) => <Name wrap value={row.email || "–"} />, hideOnPhone: true },
            ]}
          />
        )}
      </Loaded>
      {isCreating && mayOperate() && <CreateAccountDialog />}
    </>
  );
}
