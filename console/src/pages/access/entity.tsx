// The page of one user, group or role.
import { admin, identity } from "../../api";
import { formatDuration, formatTime, href, plural, useLoad } from "../../lib";
import { Badge, Button, Card, confirm, Details, JsonEditor, Loaded, Name, Notice, PageHeader, toast, useDialog } from "../../ui";
import { CreateKeyDialog } from "../keys/create-key";
import { KeyTable } from "../keys/key-table";
import { SESSION_HOURS } from "./create-role";
import { directory } from "./data/directory";
import { type Entity, type Holder, NOUN } from "./data/model";
import { isOperator, may, mayOperate } from "./data/rights";
import { endSessionsItem } from "./end-sessions";
import { Memberships } from "./memberships";
import { AccountLink, ActionsMenu, Copyable, PickDialog } from "./parts";
import { Boundary, type EntityProps, Permissions } from "./permissions";
import { BucketGrants, GroupPolicies } from "./rights-sources";
import { crumbs, showList } from "./sections";
import { StateBadge } from "./state-badge";

function deletionLoss({ kind, memberships, inlinePolicies }: Entity): string {
  const inline = plural(inlinePolicies.length, "inline policy", "inline policies");
  return {
    user: `The user's access keys, sessions and share links stop working, and ${inline} will be deleted. Buckets and objects stay in the account.`,
    group: `The group's policies no longer apply to its ${plural(memberships.length, "member")}, and ${inline} will be deleted. The users stay.`,
    role: `All sessions of the role end at once. Its trust policy and ${inline} will be deleted.`,
  }[kind];
}

function EntityMenu({ entity, reload }: EntityProps) {
  const { kind, name, state } = entity;
  const isSelf = entity.arn === identity().arn;
  const maySwitch = mayOperate() && kind !== "role" && !isSelf;
  const setEnabled = (enabled: boolean) => admin.post(kind === "group" ? "groups/state" : "users/state", { name, enabled }).then(reload);
  const askToDisable = () =>
    confirm({
      title: `Disable ${name}?`,
      loss:
        kind === "user"
          ? "The user's access keys, sessions and share links stop working until you enable the user again."
          : "The group's policies, including their Deny statements, stop applying to its members until you enable it again.",
      confirmLabel: `Disable ${kind}`,
      action: () => setEnabled(false),
    });
  const remove = async () => {
    // Deleting takes several calls. Reading the entity again lets a second attempt continue after a failure.
    await directory().remove(state === "damaged" ? entity : await directory().show(entity));
    toast(`The ${kind} ${name} was deleted.`);
    showList(`${kind}s`);
  };
  const askToDelete = () =>
    confirm({
      title: `Delete ${name}?`,
      loss: `${deletionLoss(entity)} This cannot be undone.`,
      confirmLabel: `Delete ${kind}`,
      action: remove,
    });
  return (
    <ActionsMenu
      items={[
        maySwitch && state === "disabled" && { label: "Enable", icon: "play", onSelect: () => setEnabled(true) },
        maySwitch && state !== "disabled" && { label: "Disable", icon: "pause", onSelect: askToDisable },
        kind !== "group" && endSessionsItem(kind, name),
        may(`Delete${NOUN[kind]}`) &&
          !isSelf &&
          !entity.ownsAccount && { label: "Delete", icon: "trash", danger: true, onSelect: askToDelete },
      ]}
    />
  );
}

function UserKeys({ user }: { user: Entity }) {
  const keys = useLoad(() => directory().listKeys(user.name), [user.name]);
  const dialog = useDialog();
  const calls = directory().keyCalls(user.name);
  const create = () => dialog.open(<CreateKeyDialog calls={calls} account={user.account} onCreated={keys.reload} onClose={dialog.close} />);
  return (
    <Card
      flush
      title="Access keys"
      description="The last use of a key can take two hours to appear."
      actions={
        calls.create && (
          <Button small icon="plus" onClick={create}>
            Create access key
          </Button>
        )
      }
    >
      <KeyTable load={keys} calls={calls} />
      {dialog.view}
    </Card>
  );
}

function Trust({ role }: { role: string }) {
  return (
    <Card title="Who may assume this role">
      <JsonEditor
        label="Trust policy"
        readOnly={!may("UpdateAssumeRolePolicy")}
        read={() => directory().readTrust(role)}
        write={(text, { revision }) => directory().writeTrust(role, { text, revision })}
      />
    </Card>
  );
}

function SessionLength({ entity, reload }: EntityProps) {
  const dialog = useDialog();
  const save = (hours: string) => directory().setSessionHours(entity.name, Number(hours)).then(reload);
  const change = () =>
    dialog.open(
      <PickDialog title="Change duration" label="Longest session" load={async () => SESSION_HOURS} onPick={save} onClose={dialog.close} />,
    );
  return (
    <div class="row spread">
      {formatDuration(entity.maxSessionSeconds)}
      {may("UpdateRole") && (
        <Button small onClick={change}>
          Change duration
        </Button>
      )}
      {dialog.view}
    </div>
  );
}

function EntityCards(props: EntityProps) {
  const { kind, name, state, account, arn, created } = props.entity;
  if (state === "damaged")
    return (
      <Notice tone="danger" title="This record cannot be read">
        Delete the {kind} and create it again.
      </Notice>
    );
  return (
    <>
      {state === "refused" && (
        <Notice tone="danger" title="All requests are refused">
          One of the policies or groups below cannot be read. Remove it.
        </Notice>
      )}
      <Permissions {...props} />
      {kind === "user" && <GroupPolicies user={props.entity} />}
      {kind !== "group" && <BucketGrants entity={props.entity} />}
      {kind === "user" && may("ListAccessKeys") && <UserKeys user={props.entity} />}
      {kind === "role" ? <Trust role={name} /> : <Memberships {...props} />}
      <Card title="Details">
        <Details
          items={[
            account !== undefined && ["Account", <AccountLink account={account} />],
            arn !== undefined && ["ARN", <Copyable value={arn} />],
            ["Created", formatTime(created)],
            kind === "role" && ["Longest session", <SessionLength {...props} />],
            kind !== "group" && ["Permissions boundary", <Boundary {...props} kind={kind} />],
          ]}
        />
      </Card>
    </>
  );
}

export function EntityView({ holder }: { holder: Holder }) {
  const { kind, name } = holder;
  const load = useLoad(() => directory().show(holder), [kind, name]);
  const entity = load.data;
  const simulator = href(["access", "simulator"], { user: kind === "role" ? `role/${name}` : name });
  return (
    <>
      <PageHeader
        title={name}
        breadcrumbs={crumbs(`${kind}s`)}
        description={entity?.description && <Name wrap value={entity.description} />}
        badges={
          entity &&
          isOperator() && (
            <>
              <StateBadge state={entity.state} />
              {entity.ownsAccount && <Badge>Owns its account</Badge>}
            </>
          )
        }
        actions={
          entity && (
            <>
              {kind !== "group" && may("SimulatePrincipalPolicy") && (
                <Button icon="play" href={simulator}>
                  Simulate a request
                </Button>
              )}
              <EntityMenu entity={entity} reload={load.reload} />
            </>
          )
        }
      />
      <Loaded load={load}>{(shown) => <EntityCards entity={shown} reload={load.reload} />}</Loaded>
    </>
  );
}
