import { useState } from "preact/hooks";
import { type Admin, admin, type PostBody } from "../../api";
import { formatBytes, plural } from "../../lib";
import { Badge, Button, Card, Field, Form, Name, Notice, Table, TextField } from "../../ui";

const ARCHIVE_BYTES_MAX = 750 * 1024;
const ACTIONS = {
  create: { label: "New", tone: "ok" },
  exists: { label: "Already here", tone: "neutral" },
  skip: { label: "Skipped", tone: "warning" },
  ignore: { label: "Not needed", tone: "neutral" },
} as const;

type Item = Admin["ImportItem"];
type ImportRequest = Omit<PostBody<"migration-users">, "dry_run" | "start">;

/** After the import there is no request, so that the page no longer holds the secrets. */
interface Outcome {
  items: Item[];
  request?: ImportRequest;
}

async function encodeArchive(file?: File): Promise<string> {
  if (!file) throw new Error("Choose an archive.");
  if (file.size > ARCHIVE_BYTES_MAX) throw new Error(`An archive can have at most ${formatBytes(ARCHIVE_BYTES_MAX)}.`);
  return btoa(Array.from(new Uint8Array(await file.arrayBuffer()), (byte) => String.fromCharCode(byte)).join(""));
}

async function runImport(request: ImportRequest, isDryRun: boolean): Promise<Item[]> {
  const items: Item[] = [];
  let start: number | undefined;
  do {
    const page = await admin.post("migration-users", { ...request, dry_run: isDryRun, start });
    items.push(...page.items);
    start = page.next ?? undefined;
  } while (start !== undefined);
  return items;
}

function ArchiveForm({ onPreview }: { onPreview: (outcome: Outcome) => void }) {
  const [file, setFile] = useState<File>();
  const [rootUser, setRootUser] = useState("");
  const [account, setAccount] = useState("");
  const preview = async () => {
    const request = { archive: await encodeArchive(file), account: account.trim() || undefined, root_user: rootUser.trim() || undefined };
    onPreview({ request, items: await runImport(request, true) });
  };
  const hint = (
    <>
      Create it with <code>mc admin cluster iam export ALIAS</code>. It holds every secret key, so delete it afterwards.
    </>
  );
  return (
    <Form submitLabel="Preview import" onSubmit={preview}>
      {!isSecureContext && (
        <Notice tone="warning">This connection is not encrypted, so others on the network could read the secret keys.</Notice>
      )}
      <Field label="Archive" hint={hint}>
        {(control) => (
          <input type="file" accept=".zip" required onChange={(event) => setFile(event.currentTarget.files?.[0])} {...control} />
        )}
      </Field>
      <div class="columns narrow">
        <TextField
          label="MinIO's root user"
          placeholder="The same as here"
          hint="It is needed to import root's service accounts."
          value={rootUser}
          onChange={setRootUser}
        />
        <TextField label="Account" placeholder="root" hint="The users will belong to it." value={account} onChange={setAccount} />
      </div>
    </Form>
  );
}

function ImportOutcome({ outcome: { items, request }, onChange }: { outcome: Outcome; onChange: (outcome?: Outcome) => void }) {
  const count = (wanted: Item["action"]) => items.filter(({ action }) => action === wanted).length;
  const [created, skipped] = [plural(count("create"), "item"), count("skip")];
  const table = (
    <Table
      label="Items of the archive"
      rows={items.map((item, index) => ({ ...item, index }))}
      rowKey={(item) => item.index}
      columns={[
        { header: "Name", cell: (item) => <Name value={item.name} />, sort: (item) => item.name },
        { header: "Kind", cell: (item) => item.kind },
        {
          header: "Result",
          cell: ({ action }) => <Badge tone={ACTIONS[action].tone}>{ACTIONS[action].label}</Badge>,
          sort: (item) => item.action,
        },
        { header: "Details", cell: (item) => <Name value={item.details.join("; ")} wrap /> },
      ]}
    />
  );
  if (!request)
    return (
      <div class="stack">
        <Notice tone={skipped > 0 ? "warning" : "ok"} action={<Button onClick={() => onChange()}>Done</Button>}>
          The import created {created} and skipped {skipped}.
        </Notice>
        {table}
      </div>
    );
  return (
    <Form
      submitLabel={`Import ${created}`}
      disabled={count("create") === 0}
      onSubmit={async () => onChange({ items: await runImport(request, false) })}
      onCancel={() => onChange()}
    >
      <Notice tone={skipped > 0 ? "warning" : "info"}>
        Nothing has changed yet. The import will create {created} and skip {skipped}.
      </Notice>
      {table}
    </Form>
  );
}

export function UserImport() {
  const [outcome, setOutcome] = useState<Outcome>();
  return (
    <Card
      title="Import MinIO's users"
      description="Users, groups, policies and service accounts arrive with their secrets, so applications keep their keys."
    >
      {outcome ? <ImportOutcome outcome={outcome} onChange={setOutcome} /> : <ArchiveForm onPreview={setOutcome} />}
    </Card>
  );
}
