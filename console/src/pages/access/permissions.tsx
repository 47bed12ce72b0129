// The policies and the permissions boundary of a user, group or role.
import { identity } from "../../api";
import { Badge, Button, Card, confirm, Name, Table, useDialog } from "../../ui";
import { directory } from "./data/directory";
import { type Entity, NOUN, type PolicyPlace, policyName } from "./data/model";
import { isOperator, may } from "./data/rights";
import { Link, NoRows, PickDialog, policyOptions } from "./parts";
import { holderHref, policyHref } from "./sections";

export interface EntityProps {
  entity: Entity;
  reload: () => Promise<void>;
}

function RemoveButton({ entity, reload, place }: EntityProps & { place: PolicyPlace }) {
  const verb = place.holder ? "Delete" : "Detach";
  const label = `${verb} ${policyName(place.id)}`;
  const fate = place.holder ? "Its text is deleted and cannot be restored." : "The policy itself is kept.";
  const risk = entity.arn === identity().arn ? "This is your own user, so you may lock yourself out." : "";
  const remove = () => (place.holder ? directory().removePolicy(place) : directory().setAttached(entity, place.id, false));
  const ask = () =>
    confirm({
      title: `${label}?`,
      loss: `What this policy allows or denies no longer applies to ${entity.name}. ${fate} ${risk}`,
      confirmLabel: `${verb} policy`,
      action: () => remove().then(reload),
    });
  return may(`${verb}${NOUN[entity.kind]}Policy`) ? (
    <Button small variant="ghost" icon={place.holder ? "trash" : "close"} label={label} onClick={ask} />
  ) : null;
}

export function Permissions({ entity, reload }: EntityProps) {
  const dialog = useDialog();
  const noun = NOUN[entity.kind];
  const places: PolicyPlace[] = [...entity.policies.map((id) => ({ id })), ...entity.inlinePolicies.map((id) => ({ id, holder: entity }))];
  const unattached = () => policyOptions(entity.account, ({ id }) => !entity.policies.includes(id));
  const attach = (id: string) => directory().setAttached(entity, id, true).then(reload);
  const pick = () =>
    dialog.open(<PickDialog title="Attach policy" label="Policy" load={unattached} onPick={attach} onClose={dialog.close} />);
  return (
    <Card
      flush
      title="Permissions"
      description={`These are the ${entity.kind}'s own policies. Another account's bucket must also allow the access in its policy.`}
      actions={
        <>
          {may(`Attach${noun}Policy`) && (
            <Button small icon="link" onClick={pick}>
              Attach policy
            </Button>
          )}
          {may(`Put${noun}Policy`) && (
            <Button small icon="plus" href={holderHref(entity, "grant")}>
              Grant access
            </Button>
          )}
        </>
      }
    >
      <Table
        label="Policies"
        rows={places}
        rowKey={policyHref}
        rowHref={policyHref}
        columns={[
          { header: "Policy", cell: ({ id }) => <Name value={policyName(id)} /> },
          { header: "Type", cell: ({ holder }) => <Badge>{holder ? "Inline" : "Attached"}</Badge> },
        ]}
        rowActions={(place) => <RemoveButton entity={entity} reload={reload} place={place} />}
        empty={<NoRows>This {entity.kind} has no policies of its own.</NoRows>}
      />
      {dialog.view}
    </Card>
  );
}

export function Boundary({ entity, reload, kind }: EntityProps & { kind: "user" | "role" }) {
  const dialog = useDialog();
  const { boundary } = entity;
  const set = (id: string, isSet = true) => directory().setBoundary(entity, id, isSet).then(reload);
  // The admin API refuses a built-in boundary, because the account could remove it.
  const candidates = () => policyOptions(entity.account, ({ isBuiltIn }) => !(isBuiltIn && isOperator()));
  const pick = () =>
    dialog.open(
      <PickDialog
        title="Set boundary"
        description="A boundary grants nothing. It limits what the other policies can grant."
        label="Policy"
        load={candidates}
        onPick={set}
        onClose={dialog.close}
      />,
    );
  const askToRemove = (id: string) =>
    confirm({
      title: "Remove the boundary?",
      loss: `The ${kind} gains everything that its policies allow and that the boundary held back.`,
      confirmLabel: "Remove boundary",
      action: () => set(id, false),
    });
  return (
    <div class="row spread">
      {boundary ? <Link to={policyHref({ id: boundary })} name={policyName(boundary)} /> : "None"}
      <span class="row">
        {boundary && may(`Delete${NOUN[kind]}PermissionsBoundary`) && (
          <Button small onClick={() => askToRemove(boundary)}>
            Remove boundary
          </Button>
        )}
        {may(`Put${NOUN[kind]}PermissionsBoundary`) && (
          <Button small onClick={pick}>
            Set boundary
          </Button>
        )}
      </span>
      {dialog.view}
    </div>
  );
}
