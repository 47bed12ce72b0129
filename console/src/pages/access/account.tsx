import { type Admin, admin, can, type PostBody } from "../../api";
import { formatCount, href, plural, useLoad } from "../../lib";
import { Badge, Button, Card, confirm, Details, Loaded, Name, PageHeader, Stat, toast, useDialog } from "../../ui";
import { QuotaCard } from "../buckets/settings/quota";
import { directory } from "./data/directory";
import { ROOT_ACCOUNT } from "./data/model";
import { mayOperate } from "./data/rights";
import { EntityTable } from "./entities";
import { ActionsMenu, Copyable } from "./parts";
import { crumbs, showList } from "./sections";
import { StateBadge } from "./state-badge";
import { SuspendDialog } from "./suspend";

type CountedAccount = Admin["AccountDetail"];

function AccountMenu({ account: { name, suspended, lifecycle_paused, buckets }, reload }: { account: CountedAccount; reload: () => void }) {
  const dialog = useDialog();
  const setState = (state: Omit<PostBody<"accounts/state">, "name">) => admin.post("accounts/state", { name, ...state }).then(reload);
  const askToSuspend = () => dialog.open(<SuspendDialog name={name} onSuspended={reload} onClose={dialog.close} />);
  const remove = async () => {
    await admin.post("users/delete", { name, force: buckets > 0 });
    toast(`The account ${name} was deleted.`);
    showList("accounts");
  };
  const orphans =
    buckets > 0
      ? `Its ${plural(buckets, "bucket")} will stay without an owner, for root to manage, and their lifecycle rules will run.`
      : "It has no buckets.";
  const askToDelete = () =>
    confirm({
      title: `Delete ${name}?`,
      loss: `The account, its owner and the owner's access keys are deleted for good. ${orphans} Any other users, groups, roles and policies in it must be deleted first.`,
      confirmLabel: "Delete account",
      typeToConfirm: name,
      action: remove,
    });
  return (
    <>
      <ActionsMenu
        items={[
          suspended
            ? { label: "Resume", icon: "play", onSelect: () => setState({ suspended: false }) }
            : { label: "Suspend", icon: "pause", onSelect: askToSuspend },
          suspended &&
            !lifecycle_paused && {
              label: "Pause lifecycle rules",
              icon: "pause",
              onSelect: () => setState({ suspended: true, pause_lifecycle: true }),
            },
          { label: "Delete", icon: "trash", danger: true, onSelect: askToDelete },
        ]}
      />
      {dialog.view}
    </>
  );
}

function AccountCards({ account }: { account: CountedAccount }) {
  const number = account.account;
  const users = useLoad(async () => (await directory().list("user")).filter((user) => user.account === number), [number]);
  return (
    <>
      <div class="stats">
        <Stat label="Buckets" value={formatCount(account.buckets)} />
        <Stat label="Users" value={formatCount(account.users)} />
        <Stat label="Groups" value={formatCount(account.groups)} />
        <Stat label="Roles" value={formatCount(account.roles)} />
      </div>
      {can("cairn:SettingRead") && <QuotaCard scope="account" name={account.name} />}
      <Card
        flush
        title="Users"
        actions={
          mayOperate() && (
            <Button small icon="plus" href={href(["access", "users"], { create: 1, account: number })}>
              Create user
            </Button>
          )
        }
      >
        <Loaded load={users}>{(rows) => <EntityTable kind="user" rows={rows} />}</Loaded>
      </Card>
      <Card title="Details">
        <Details
          items={[
            ["Number", <Copyable value={number} />],
            ["Canonical ID", <Copyable value={account.canonical_id} />],
            ["Display name", <Name wrap value={account.display_name} />],
            ["Email address", <Name wrap value={account.email || "–"} />],
          ]}
        />
      </Card>
    </>
  );
}

export function AccountView({ name }: { name: string }) {
  const load = useLoad(() => admin.get("accounts/show", { name }), [name]);
  const account = load.data;
  return (
    <>
      <PageHeader
        title={account?.name ?? name}
        breadcrumbs={crumbs("accounts")}
        badges={
          account && (
            <>
              <StateBadge state={account.suspended ? "suspended" : "ok"} />
              {account.suspended && <Badge>{account.lifecycle_paused ? "Lifecycle rules paused" : "Lifecycle rules running"}</Badge>}
            </>
          )
        }
        actions={account && account.account !== ROOT_ACCOUNT && mayOperate() && <AccountMenu account={account} reload={load.reload} />}
      />
      <Loaded load={load}>{(shown) => <AccountCards account={shown} />}</Loaded>
    </>
  );
}
