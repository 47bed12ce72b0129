// The policies of a provider's people and groups.
import { useState } from "preact/hooks";
import { admin } from "../../api";
import { Button, Card, confirm, FormDialog, Name, Segmented, Table, TextField, useDialog } from "../../ui";
import type { Provider } from "./data/providers";
import { mayOperate } from "./data/rights";
import { NoRows, Picker, policyOptions } from "./parts";

export interface ProviderProps {
  provider: Provider;
  reload: () => Promise<void>;
}

const KINDS = [
  { value: "group", label: "Group" },
  { value: "user", label: "User" },
] as const;
const WHO = {
  oidc: { group: "Group name", user: "Subject (sub claim)" },
  ldap: { group: "Group DN", user: "User DN" },
  certificate: { group: "", user: "Common name (CN)" },
  unknown: { group: "Group", user: "User" },
};

function MappingDialog({ provider, reload, onClose }: ProviderProps & { onClose: () => void }) {
  const labels = WHO[provider.type];
  const [kind, setKind] = useState<"group" | "user">(labels.group ? "group" : "user");
  const [who, setWho] = useState("");
  const [policy, setPolicy] = useState("");
  const attach = () =>
    admin
      .post("idps/attach", { name: provider.name, [kind]: who, policies: [policy.replace(`${provider.account}/`, "")] })
      .then(reload)
      .then(onClose);
  return (
    <FormDialog
      title="Attach policy"
      description="The first policy of a group or user applies from their next sign-in."
      submitLabel="Attach policy"
      onSubmit={attach}
      onClose={onClose}
    >
      {labels.group && (
        <div class="row">
          <Segmented label="Attach to" value={kind} onChange={setKind} options={KINDS} />
        </div>
      )}
      <TextField label={labels[kind]} required value={who} onChange={setWho} />
      <Picker label="Policy" load={() => policyOptions(provider.account)} value={policy} onChange={setPolicy} />
    </FormDialog>
  );
}

export function Mappings({ provider, reload }: ProviderProps) {
  const dialog = useDialog();
  const rows = (provider.mappings ?? []).flatMap(({ user, group, policies }) => policies.map((policy) => ({ user, group, policy })));
  const askToDetach = ({ user, group, policy }: (typeof rows)[number]) =>
    confirm({
      title: `Detach ${policy}?`,
      loss: `The policy no longer applies to ${user ?? group}, even in sessions that have already begun.`,
      confirmLabel: "Detach policy",
      action: () => admin.post("idps/detach", { name: provider.name, user, group, policies: [policy] }).then(reload),
    });
  const attach = () => dialog.open(<MappingDialog provider={provider} reload={reload} onClose={dialog.close} />);
  return (
    <Card
      flush
      title="Permissions"
      description="Someone who gets no policy cannot sign in."
      actions={
        mayOperate() && (
          <Button small icon="link" onClick={attach}>
            Attach policy
          </Button>
        )
      }
    >
      <Table
        label="Permissions"
        rows={rows}
        rowKey={(row) => JSON.stringify(row)}
        columns={[
          { header: "Who", cell: (row) => <Name wrap value={row.user ?? row.group ?? ""} /> },
          { header: "Type", cell: (row) => (row.user ? "User" : "Group") },
          { header: "Policy", cell: (row) => <Name value={row.policy} /> },
        ]}
        rowActions={(row) =>
          mayOperate() && <Button small variant="ghost" icon="close" label={`Detach ${row.policy}`} onClick={() => askToDetach(row)} />
        }
        empty={<NoRows>No group or user of this provider has a policy yet.</NoRows>}
      />
      {dialog.view}
    </Card>
  );
}
