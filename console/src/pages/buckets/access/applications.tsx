import { useState } from "preact/hooks";
import { href, navigate } from "../../../lib";
import { Badge, Button, Card, confirm, EmptyState, Menu, type MenuItem, Name, Notice, Table, toast } from "../../../ui";
import type { Bucket } from "../bucket";
import { Lines } from "../editing/cells";
import { bucketArn, RIGHTS, type Right, userName, withoutRights } from "../model/policy";
import { GiveAccess } from "./give-access";
import { allowUser, changeStatements, checkEffect } from "./grants";
import type { Application, PolicyState } from "./policy-state";

const LABELS = { read: "Read", write: "Write" };

function foldersCell({ folders }: Application) {
  const describe = (rights: Set<Right>) => RIGHTS.filter((right) => rights.has(right)).join(" and ");
  return <Lines lines={[...folders].map(([folder, rights]) => `${folder} (${describe(rights)})`)} />;
}

export function ApplicationsCard({ bucket, applications, directory }: PolicyState & { bucket: Bucket }) {
  const [isGiving, setGiving] = useState(false);
  const [warning, setWarning] = useState<string>();
  const mayWrite = bucket.may("PutBucketPolicy");

  const report = async ({ user }: Application, rights: Right[], isAllowed: boolean) => {
    const problem = directory && user && (await checkEffect(bucket.name, directory, user, rights, isAllowed));
    setWarning(problem);
    if (!problem) toast(isAllowed ? "Access was granted." : "The grant was removed.");
    await bucket.reload();
  };
  const revoke = async (row: Application, rights: Right[]) => {
    const isRevoked = await confirm({
      title: `Remove access for ${userName(row.arn)}?`,
      loss: `Applications with this user's keys will lose the right to ${rights.join(" and ")} in ${bucket.name} at once. The user and its keys are not deleted.`,
      confirmLabel: "Remove access",
      action: () => changeStatements(bucket.name, directory, (statements) => withoutRights(statements, row, rights)),
    });
    if (isRevoked) await report(row, rights, false);
  };
  const rightItem = (row: Application, right: Right): MenuItem | false => {
    const { user } = row;
    if (row.rights.includes(right))
      return row.rights.length > 1 && { label: `Remove ${right} access`, icon: "close", onSelect: () => revoke(row, [right]) };
    if (!directory || !user) return false;
    return {
      label: `Add ${right} access${row.folders.size > 0 ? " to the whole bucket" : ""}`,
      icon: "plus",
      onSelect: () => allowUser(bucket.name, directory, user, [right]).then(() => report(row, [right], true)),
    };
  };
  const simulate = ({ user }: Application) =>
    navigate(href(["access", "simulator"], { user: user?.name, action: "s3:GetObject", resource: `${bucketArn(bucket.name)}/example` }));
  const menu = (row: Application) => (
    <Menu
      label={`Actions for ${userName(row.arn)}`}
      items={[
        row.user !== undefined && { label: "Test in the simulator", icon: "shield", onSelect: () => simulate(row) },
        ...RIGHTS.map((right) => mayWrite && rightItem(row, right)),
        mayWrite && { label: "Remove all access", icon: "trash", danger: true, onSelect: () => revoke(row, RIGHTS) },
      ]}
    />
  );
  const rightsCell = (row: Application) => {
    if (directory && !row.user) return <Badge tone="warning">Deleted or renamed user</Badge>;
    return (
      <span class="row">
        {RIGHTS.map(
          (right) =>
            row.rights.includes(right) && (
              <Badge key={right} tone="info">
                {LABELS[right]}
              </Badge>
            ),
        )}
      </span>
    );
  };
  return (
    <Card
      flush
      title="Applications"
      description="Give each application its own keys, so that you can take its access back at any time."
      actions={
        mayWrite &&
        directory && (
          <Button variant="primary" icon="key" onClick={() => setGiving(true)}>
            Give an application access
          </Button>
        )
      }
    >
      {warning && (
        <Notice tone="warning">
          <Name wrap value={warning} />
        </Notice>
      )}
      <Table
        label="Applications"
        rows={applications}
        rowKey={(row) => row.id}
        rowActions={menu}
        columns={[
          {
            header: "User",
            width: "40%",
            cell: (row) => (
              <strong>
                <Name value={userName(row.arn)} />
              </strong>
            ),
          },
          { header: "Rights", cell: rightsCell },
          ...(applications.some(({ folders }) => folders.size > 0) ? [{ header: "Rights in folders", cell: foldersCell }] : []),
        ]}
        empty={
          <EmptyState icon="key" title="No application has been given access here">
            Users can also have access through their own policies.
          </EmptyState>
        }
      />
      {isGiving && directory && (
        <GiveAccess bucket={bucket.name} directory={directory} onSaved={bucket.reload} onClose={() => setGiving(false)} />
      )}
    </Card>
  );
}
