import { type Admin, admin } from "../../../api";
import { href } from "../../../lib";
import { Badge, Button, Card, Loaded, Name, Table } from "../../../ui";
import { type Bucket, useBucketLoad } from "../bucket";
import { bucketArn } from "../model/policy";

type Access = Admin["Access"];

function describeSource({ by, policy, statement }: Access): string {
  return `${by}${policy ? ` ${policy}` : ""}${statement ? `, statement ${statement}` : ""}`;
}

function whoCell({ kind, name }: Access) {
  if (kind.startsWith("every"))
    return (
      <Badge tone="warning" icon="globe">
        {kind}
      </Badge>
    );
  return (
    <>
      <strong>
        <Name value={name || kind} />
      </strong>{" "}
      {kind !== "root" && <span class="muted">{kind}</span>}
    </>
  );
}

export function ReportCard({ bucket }: { bucket: Bucket }) {
  const load = useBucketLoad(bucket, (signal) => admin.list("access/bucket", "access", { name: bucket.name }, signal));
  const simulator = href(["access", "simulator"], { action: "s3:GetObject", resource: `${bucketArn(bucket.name)}/example` });
  return (
    <Card
      flush
      title="Who has access"
      description="This is the combined effect of all policies and the bucket's ACL."
      actions={
        <Button icon="shield" href={simulator}>
          Test a request
        </Button>
      }
    >
      <Loaded load={load}>
        {(rows) => (
          <Table
            label="Who has access"
            rows={rows}
            rowKey={(row) => rows.indexOf(row)}
            pageSize={20}
            columns={[
              { header: "Who", sort: (row) => row.name ?? "", cell: whoCell },
              {
                header: "May",
                cell: (row) =>
                  `${row.may.join(", ").replace("policy", "change the policy")}${row.conditional ? " (under conditions)" : ""}`,
              },
              { header: "On", cell: (row) => <Name value={row.on} /> },
              { header: "Granted by", cell: (row) => <Name wrap value={describeSource(row)} /> },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}
