import { identity } from "../../api";
import { formatRelative, href, type Load } from "../../lib";
import { Badge, CodeBlock, CopyButton, confirm, Dialog, EmptyState, Loaded, Menu, Name, Table, Time, toast, useDialog } from "../../ui";
import { StateBadge } from "../access/state-badge";
import type { AccessKey, KeyCalls } from "./model";

const isSignInKey = (key: AccessKey) => key.access_key === identity().access_key;

function lossOf(key: AccessKey, ending: string): string {
  return [
    `Applications that use the key ${key.access_key} lose access at once, and share links that were made with it stop working.`,
    key.last_used && `Its last recorded use was ${formatRelative(key.last_used)}.`,
    isSignInKey(key) && "You signed in with this key, so you will be signed out and will need another key to come back.",
    ending,
  ]
    .filter(Boolean)
    .join(" ");
}

function KeyCell({ value: key }: { value: AccessKey }) {
  return (
    <>
      <div class="row nowrap">
        <Name mono value={key.access_key} />
        <CopyButton value={key.access_key} label="Copy access key" />
      </div>
      <div class="muted small">
        <Name wrap value={[key.name, key.description].filter(Boolean).join(": ")} />
      </div>
    </>
  );
}

function KeyState({ value: key }: { value: AccessKey }) {
  return (
    <span class="row">
      <StateBadge state={key.state} />
      {key.has_policy && <Badge icon="lock">Restricted</Badge>}
      {isSignInKey(key) && <Badge tone="info">This sign-in</Badge>}
    </span>
  );
}

function KeyMenu({ value: key, calls, onChanged }: { value: AccessKey; calls: KeyCalls; onChanged: () => unknown }) {
  const { setEnabled, revoke, readPolicy } = calls;
  const id = key.access_key;
  const dialog = useDialog();
  const report = (outcome: string) => {
    toast(`The key was ${outcome}.`);
    onChanged();
  };
  const enable = () => setEnabled?.(id, true).then(() => report("enabled"));
  const askToDisable = () =>
    confirm({
      title: "Disable this key?",
      loss: lossOf(key, "It can be enabled again."),
      confirmLabel: "Disable key",
      action: () => setEnabled?.(id, false).then(() => report("disabled")),
    });
  const askToRevoke = () =>
    confirm({
      title: "Revoke this key?",
      loss: lossOf(key, "This cannot be undone."),
      confirmLabel: "Revoke key",
      action: () => revoke?.(id).then(() => report("revoked")),
    });
  const showPolicy = async () =>
    dialog.open(
      <Dialog
        title="The key's restriction"
        description="A request must be allowed by this policy and by the user's."
        onClose={dialog.close}
      >
        <CodeBlock value={(await readPolicy?.(id)) ?? ""} />
      </Dialog>,
    );
  return (
    <>
      <Menu
        label={`Actions for ${id}`}
        items={[
          Boolean(readPolicy && key.has_policy) && { label: "Show restriction", icon: "code", onSelect: showPolicy },
          Boolean(setEnabled) && key.state === "disabled" && { label: "Enable", icon: "play", onSelect: enable },
          Boolean(setEnabled) && key.state === "enabled" && { label: "Disable", icon: "pause", onSelect: askToDisable },
          Boolean(revoke) && { label: "Revoke", icon: "trash", danger: true, onSelect: askToRevoke },
        ]}
      />
      {dialog.view}
    </>
  );
}

const timeOr = (time: string | null | undefined, never: string) =>
  time === null ? <span class="muted">{never}</span> : <Time value={time} />;

export function KeyTable({ load, calls, showsUsers = false }: { load: Load<AccessKey[]>; calls: KeyCalls; showsUsers?: boolean }) {
  const has = (field: keyof AccessKey) => Boolean(load.data?.some((key) => key[field] !== undefined));
  return (
    <Loaded load={load}>
      {(keys) => (
        <Table
          label="Access keys"
          rows={keys}
          rowKey={(key) => key.access_key}
          filter={showsUsers ? (key) => `${key.access_key} ${key.user} ${key.name}` : undefined}
          columns={[
            { header: "Access key", cell: (key) => <KeyCell value={key} /> },
            showsUsers && {
              header: "User",
              sort: (key) => key.user,
              cell: (key) => (
                <a href={href(["access", "users", key.user])}>
                  <Name value={key.user} />
                </a>
              ),
            },
            { header: "State", cell: (key) => <KeyState value={key} /> },
            { header: "Created", sort: (key) => key.created, cell: (key) => <Time value={key.created} />, hideOnPhone: true },
            has("last_used") && { header: "Last used", cell: (key) => timeOr(key.last_used, "Not recorded yet") },
            has("expires") && { header: "Expires", cell: (key) => timeOr(key.expires, "Never") },
          ]}
          rowActions={(key) => <KeyMenu value={key} calls={calls} onChanged={load.reload} />}
          empty={
            <EmptyState icon="key" title="There are no access keys yet">
              An application or an S3 client needs an access key to sign its requests.
            </EmptyState>
          }
        />
      )}
    </Loaded>
  );
}
