import { useState } from "preact/hooks";
import { type Admin, admin, can, identity } from "../../api";
import { sentence, useLoad } from "../../lib";
import { Badge, Button, Card, confirm, EmptyState, ErrorNotice, FormDialog, Loaded, Name, Select, Table, TextField, Time } from "../../ui";
import { fullAlias, keyName, keyStore } from "./data/kms";
import { isKmsOperator, mayKms } from "./data/rights";
import { AccountField, NoRows, useAccountName } from "./parts";
import { CreateButton, SectionHeader, sectionHref, showCreated, showList } from "./sections";
import { StateBadge } from "./state-badge";

type Status = Admin["KmsStatus"];

export function AliasField(field: { value: string; onChange: (value: string) => void }) {
  const error = /[^\w/-]|^(alias\/)?aws\//.test(field.value) && "Use only letters from A to Z, digits and /_- and do not start with aws/.";
  return (
    <TextField
      label="Alias"
      required
      maxLength={250}
      placeholder="reports"
      hint="Buckets and applications can refer to the key by this name."
      error={error}
      {...field}
    />
  );
}

function CreateKeyDialog({ services = [] }: { services?: Status["services"] }) {
  const [alias, setAlias] = useState("");
  const [description, setDescription] = useState("");
  const [account, setAccount] = useState(identity().account);
  const [service, setService] = useState("");
  const [remoteKey, setRemoteKey] = useState("");
  const create = async () =>
    showCreated(
      "kms",
      await keyStore().create({ alias: fullAlias(alias), description, account, ...(service && { service, remote_key: remoteKey }) }),
    );
  const places = [{ value: "", label: "None" }, ...services.map(({ name }) => ({ value: name, label: name }))];
  return (
    <FormDialog title="Create KMS key" submitLabel="Create key" onSubmit={create} onClose={() => showList("kms")}>
      <AliasField value={alias} onChange={setAlias} />
      <TextField label="Description" placeholder="Optional" value={description} onChange={setDescription} />
      {isKmsOperator() && <AccountField value={account} onChange={setAccount} />}
      {services.length > 0 && (
        <Select
          label="External key service"
          hint="With a service, nothing can be decrypted without it."
          value={service}
          onChange={setService}
          options={places}
        />
      )}
      {service && <TextField label="Key at the service" required value={remoteKey} onChange={setRemoteKey} />}
    </FormDialog>
  );
}

function StoreCards({ status, reload }: { status: Status; reload: () => void }) {
  const askToRotate = () =>
    confirm({
      title: "Rotate the cluster key?",
      loss: "Within a few seconds, new objects use the next generation. Existing objects stay readable.",
      confirmLabel: "Rotate key",
      danger: false,
      action: () => admin.post("kms/cluster-key/rotate").then(reload),
    });
  return (
    <>
      <Card
        title="Cluster key"
        description={`SSE-S3 uses this key instead of a KMS key. It is at generation ${status.cluster_key.generation}.`}
        actions={
          can("cairn:KmsWrite") && (
            <Button small icon="refresh" onClick={askToRotate}>
              Rotate
            </Button>
          )
        }
      />
      <Card
        flush
        title="External key services"
        description={
          <>
            To connect Vault, OpenBao or AWS KMS, run <code>cairn kms service add</code> with the root keys.
          </>
        }
      >
        <Table
          label="Key services"
          rows={status.services}
          rowKey={(row) => row.name}
          columns={[
            { header: "Name", cell: (row) => <Name value={row.name} /> },
            { header: "Type", cell: (row) => row.kind },
            { header: "Keys", cell: (row) => row.keys },
            {
              header: "State",
              cell: ({ error }) =>
                error ? (
                  <>
                    <Badge dot tone="danger">
                      Failing
                    </Badge>{" "}
                    <Name wrap value={sentence(error)} />
                  </>
                ) : (
                  <StateBadge state="ok" />
                ),
            },
          ]}
          empty={<NoRows>There are none, so Cairn holds all keys itself.</NoRows>}
        />
      </Card>
    </>
  );
}

export function KmsKeyList({ isCreating }: { isCreating: boolean }) {
  const keys = useLoad(() => keyStore().list(), []);
  const status = useLoad(async () => (isKmsOperator() ? admin.get("kms") : undefined), []);
  const accountName = useAccountName();
  return (
    <>
      <SectionHeader section="kms" action={mayKms("CreateKey") && <CreateButton section="kms">Create KMS key</CreateButton>} />
      <Loaded load={keys}>
        {(rows) => (
          <Table
            label="KMS keys"
            rows={rows}
            rowKey={(key) => key.id}
            rowHref={(key) => sectionHref("kms", key.id)}
            filter={(key) => `${key.arn} ${key.aliases} ${key.description}`}
            columns={[
              { header: "Key", sort: keyName, cell: (key) => <Name value={keyName(key)} /> },
              { header: "State", sort: (key) => key.state, cell: (key) => <StateBadge state={key.state} /> },
              isKmsOperator() && { header: "Account", cell: (key) => <Name value={accountName(key.account)} /> },
              { header: "Description", cell: (key) => <Name value={key.description || "–"} />, hideOnPhone: true },
              { header: "Created", sort: (key) => key.created ?? 0, cell: (key) => <Time value={key.created} /> },
            ]}
            empty={
              <EmptyState icon="lock" title="There are no KMS keys yet">
                Create a key, and then choose it in a bucket's encryption settings.
              </EmptyState>
            }
          />
        )}
      </Loaded>
      {status.data ? <StoreCards status={status.data} reload={status.reload} /> : <ErrorNotice error={status.error} />}
      {isCreating && mayKms("CreateKey") && <CreateKeyDialog services={status.data?.services} />}
    </>
  );
}
