import { useState } from "preact/hooks";
import { formatDate, formatTime, plural, useLoad } from "../../lib";
import {
  Button,
  Card,
  confirm,
  Details,
  FormDialog,
  JsonEditor,
  Loaded,
  Name,
  Notice,
  PageHeader,
  TextField,
  toast,
  useDialog,
} from "../../ui";
import { fullAlias, isDefaultKey, type KeyChange, type KmsKey, keyName, keyStore } from "./data/kms";
import { type KmsAction, mayKms } from "./data/rights";
import { AliasField } from "./kms-keys";
import { RetireDialog } from "./kms-retire";
import { AccountLink, ActionsMenu, Copyable } from "./parts";
import { crumbs } from "./sections";
import { StateBadge } from "./state-badge";

interface KeyProps {
  kmsKey: KmsKey;
  reload: () => Promise<void>;
}

const mayChange = (key: KmsKey, action: KmsAction) => mayKms(action) && !isDefaultKey(key);

function AliasDialog({ kmsKey, reload, onClose }: KeyProps & { onClose: () => void }) {
  const [alias, setAlias] = useState("");
  const add = () => keyStore().addAlias(kmsKey, fullAlias(alias)).then(reload).then(onClose);
  return (
    <FormDialog title="Add alias" submitLabel="Add alias" onSubmit={add} onClose={onClose}>
      <AliasField value={alias} onChange={setAlias} />
    </FormDialog>
  );
}

function RotationDialog({ kmsKey, reload, onClose }: KeyProps & { onClose: () => void }) {
  const [days, setDays] = useState(String(kmsKey.rotate_days ?? 365));
  const save = () =>
    keyStore()
      .change(kmsKey.id, days ? "rotate-every" : "rotate-never", Number(days))
      .then(reload)
      .then(onClose);
  return (
    <FormDialog title="Automatic rotation" onSubmit={save} onClose={onClose}>
      <TextField
        label="Days between rotations"
        hint="Choose 90 to 2560, or leave it empty to turn rotation off."
        type="number"
        min={90}
        max={2560}
        value={days}
        onChange={setDays}
      />
    </FormDialog>
  );
}

function KeyActions(props: KeyProps) {
  const { kmsKey: key, reload } = props;
  const dialog = useDialog();
  const shared = { ...props, onClose: dialog.close };
  const may = (action: KmsAction, ...states: string[]) => mayChange(key, action) && states.includes(key.state);
  const change = (what: KeyChange, outcome: string) =>
    keyStore()
      .change(key.id, what)
      .then(reload)
      .then(() => toast(outcome));
  const askToRotate = () =>
    confirm({
      title: "Rotate this key?",
      loss: "New objects get new key material. Existing objects stay readable.",
      confirmLabel: "Rotate key",
      danger: false,
      action: () => change("rotate", "The key was rotated."),
    });
  return (
    <>
      {may("EnableKey", "disabled") && (
        <Button icon="play" onClick={() => change("enable", "The key was enabled.")}>
          Enable
        </Button>
      )}
      {may("CancelKeyDeletion", "pending-deletion") && (
        <Button icon="undo" onClick={() => change("cancel-delete", "The key will be kept. It is still disabled.")}>
          Cancel deletion
        </Button>
      )}
      {may("RotateKeyOnDemand", "enabled") && (
        <Button icon="refresh" onClick={askToRotate}>
          Rotate now
        </Button>
      )}
      <ActionsMenu
        items={[
          may("EnableKeyRotation", "enabled") && {
            label: "Automatic rotation",
            icon: "clock",
            onSelect: () => dialog.open(<RotationDialog {...shared} />),
          },
          may("CreateAlias", "enabled", "disabled") && {
            label: "Add alias",
            icon: "tag",
            onSelect: () => dialog.open(<AliasDialog {...shared} />),
          },
          may("DisableKey", "enabled") && {
            label: "Disable",
            icon: "pause",
            onSelect: () => dialog.open(<RetireDialog change="disable" {...shared} />),
          },
          may("ScheduleKeyDeletion", "enabled", "disabled") && {
            label: "Delete",
            icon: "trash",
            danger: true,
            onSelect: () => dialog.open(<RetireDialog change="schedule-delete" {...shared} />),
          },
        ]}
      />
      {dialog.view}
    </>
  );
}

function Aliases({ kmsKey: key, reload }: KeyProps) {
  const askToRemove = (alias: string) =>
    confirm({
      title: `Remove ${alias}?`,
      loss: "Buckets and applications that name the key by this alias can no longer write with it. Existing objects stay readable.",
      confirmLabel: "Remove alias",
      action: () => keyStore().removeAlias(key, alias).then(reload),
    });
  return (
    <div class="row">
      {key.aliases.length === 0 && "None"}
      {key.aliases.map((alias) => (
        <span key={alias} class="row nowrap">
          <Name mono wrap value={alias} />
          {mayChange(key, "DeleteAlias") && (
            <Button small variant="ghost" icon="close" label={`Remove ${alias}`} onClick={() => askToRemove(alias)} />
          )}
        </span>
      ))}
    </div>
  );
}

function KeyCards(props: KeyProps) {
  const key = props.kmsKey;
  return (
    <>
      {key.deletion && (
        <Notice tone="danger" title={`This key will be destroyed on ${formatDate(key.deletion)}`}>
          After that, nothing that it encrypted can ever be read again.
        </Notice>
      )}
      {isDefaultKey(key) && <Notice>This is the account's default key. Cairn manages it, so it cannot be changed.</Notice>}
      <Card title="Details">
        <Details
          items={[
            ["ARN", <Copyable value={key.arn} />],
            ["Aliases", <Aliases {...props} />],
            ["Account", <AccountLink account={key.account} />],
            ["Created", formatTime(key.created)],
            ["Automatic rotation", key.rotate_days ? `Every ${plural(key.rotate_days, "day")}` : "Off"],
            Boolean(key.next_rotation) && ["Next rotation", formatDate(key.next_rotation)],
            key.versions !== undefined && ["Key material", plural(key.versions, "version")],
            Boolean(key.service) && ["External key", <Name wrap value={`${key.remote_key} at ${key.service}`} />],
          ]}
        />
      </Card>
      <Card
        title="Who may use this key"
        description="If the policy names an account, its users also need kms:GenerateDataKey and kms:Decrypt in their own policies."
      >
        <JsonEditor
          label="Key policy"
          readOnly={!mayChange(key, "PutKeyPolicy")}
          read={() => keyStore().readPolicy(key.id)}
          write={(text, { revision }) => keyStore().writePolicy(key.id, { text, revision })}
        />
      </Card>
    </>
  );
}

export function KmsKeyView({ id }: { id: string }) {
  const load = useLoad(() => keyStore().show(id), [id]);
  const key = load.data;
  return (
    <>
      <PageHeader
        title={key ? keyName(key) : "KMS key"}
        breadcrumbs={crumbs("kms")}
        description={key?.description && <Name wrap value={key.description} />}
        badges={key && <StateBadge state={key.state} />}
        actions={key && <KeyActions kmsKey={key} reload={load.reload} />}
      />
      <Loaded load={load}>{(shown) => <KeyCards kmsKey={shown} reload={load.reload} />}</Loaded>
    </>
  );
}
