import { Button, Card, confirm, Name, Table, useDialog } from "../../ui";
import { directory } from "./data/directory";
import { NOUN, type Summary } from "./data/model";
import { may } from "./data/rights";
import { isUsableIn, NoRows, PickDialog } from "./parts";
import type { EntityProps } from "./permissions";
import { holderHref } from "./sections";

const OF_USER = { kind: "group", title: "Groups", add: "Add to group", none: "This user is not in any group." } as const;
const OF_GROUP = { kind: "user", title: "Members", add: "Add member", none: "This group has no members." } as const;

/** The groups of a user, or the members of a group. */
export function Memberships({ entity, reload }: EntityProps) {
  const dialog = useDialog();
  const { kind, title, add, none } = entity.kind === "user" ? OF_USER : OF_GROUP;
  const pairWith = (other: Pick<Summary, "name" | "account">) =>
    kind === "group" ? { group: other, user: entity } : { group: entity, user: other };
  const set = (name: string, isMember = true) => {
    const { group, user } = pairWith({ name });
    return directory().setMember(group.name, user.name, isMember).then(reload);
  };
  const isCandidate = (other: Summary) => {
    const { group, user } = pairWith(other);
    return !entity.memberships.includes(other.name) && isUsableIn(group.name, user.account);
  };
  const candidates = async () => (await directory().list(kind)).filter(isCandidate).map(({ name }) => ({ value: name, label: name }));
  const pick = () => dialog.open(<PickDialog title={add} label={NOUN[kind]} load={candidates} onPick={set} onClose={dialog.close} />);
  const askToRemove = (name: string) => {
    const { group, user } = pairWith({ name });
    return confirm({
      title: `Remove ${user.name} from ${group.name}?`,
      loss: "The group's policies no longer apply to the user.",
      confirmLabel: "Remove from group",
      action: () => set(name, false),
    });
  };
  return (
    <Card
      flush
      title={title}
      actions={
        may("AddUserToGroup") && (
          <Button small icon="plus" onClick={pick}>
            {add}
          </Button>
        )
      }
    >
      <Table
        label={title}
        rows={entity.memberships}
        rowKey={(name) => name}
        rowHref={(name) => holderHref({ kind, name })}
        columns={[{ header: NOUN[kind], cell: (name) => <Name value={name} /> }]}
        rowActions={(name) =>
          may("RemoveUserFromGroup") && (
            <Button small variant="ghost" icon="close" label={`Remove ${name}`} onClick={() => askToRemove(name)} />
          )
        }
        empty={<NoRows>{none}</NoRows>}
      />
      {dialog.view}
    </Card>
  );
}
