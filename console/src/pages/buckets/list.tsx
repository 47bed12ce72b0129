import { useState } from "preact/hooks";
import { admin, can, listBuckets, useAllowed } from "../../api";
import { formatBytes, formatCount, href, navigate, useLoad } from "../../lib";
import { Badge, Button, Card, EmptyState, Form, Icon, Loaded, Name, PageHeader, Table, TextField, Time } from "../../ui";
import { type Summary, unlessDenied } from "./bucket";
import { CreateBucket } from "./create";

type Row = Partial<Summary> & Pick<Summary, "name" | "created">;

function loadRows(signal: AbortSignal): Promise<Row[] | undefined> {
  return can("cairn:SettingRead") ? admin.list<Summary>("buckets", "buckets", {}, signal) : unlessDenied(listBuckets(signal));
}

export function Features({ bucket }: { bucket: Row }) {
  return (
    <span class="row">
      {bucket.public ? (
        <Badge tone="warning" icon="globe">
          Public
        </Badge>
      ) : (
        <Badge>{bucket.acls_can_publish ? "Private, except by object ACLs" : "Private"}</Badge>
      )}
      {bucket.versioning === "enabled" && <Badge icon="history">Versioned</Badge>}
      {bucket.object_lock && <Badge icon="lock">Object Lock</Badge>}
    </span>
  );
}

function OpenByName() {
  const [name, setName] = useState("");
  return (
    <Card
      title="Open a bucket by name"
      description="You do not have permission to list buckets, but you can open one that you have access to."
    >
      <Form submitLabel="Open bucket" onSubmit={() => navigate(href(["buckets", name.trim()]))}>
        <TextField label="Bucket name" required value={name} onChange={setName} />
      </Form>
    </Card>
  );
}

function BucketTable({ rows, onCreate }: { rows: Row[]; onCreate?: () => void }) {
  const isOperator = can("cairn:SettingRead");
  return (
    <Table
      label="Buckets"
      rows={rows}
      rowKey={(row) => row.name}
      rowHref={(row) => href(["buckets", row.name])}
      filter={(row) => `${row.name} ${row.owner ?? ""}`}
      columns={[
        {
          header: "Name",
          sort: (row) => row.name,
          cell: (row) => (
            <>
              <Icon name="bucket" />
              <Name value={row.name} />
            </>
          ),
        },
        isOperator && { header: "Properties", cell: (row) => <Features bucket={row} /> },
        isOperator &&
          rows.some((row) => row.owner !== "root") && {
            header: "Account",
            sort: (row) => row.owner ?? "",
            cell: (row) => <Name value={row.owner ?? "Deleted account"} />,
          },
        isOperator && { header: "Objects", align: "right", sort: (row) => row.objects ?? 0, cell: (row) => formatCount(row.objects) },
        isOperator && { header: "Size", align: "right", sort: (row) => row.bytes ?? 0, cell: (row) => formatBytes(row.bytes) },
        { header: "Created", align: "right", hideOnPhone: true, sort: (row) => row.created, cell: (row) => <Time value={row.created} /> },
      ]}
      rowActions={(row) => (
        <Button small variant="ghost" icon="folder" label={`Files in ${row.name}`} href={href(["files", row.name])}>
          Files
        </Button>
      )}
      empty={
        <EmptyState
          icon="bucket"
          title="There are no buckets yet"
          action={
            onCreate && (
              <Button icon="plus" onClick={onCreate}>
                Create your first bucket
              </Button>
            )
          }
        >
          Most people use one bucket for each application or project.
        </EmptyState>
      }
    />
  );
}

export function BucketList({ isCreating }: { isCreating: boolean }) {
  const rows = useLoad(loadRows, []);
  const { mayCreate } = useAllowed({ mayCreate: ["s3:CreateBucket", "arn:aws:s3:::*"] });
  const create = () => navigate(href(["buckets"], { create: 1 }), { replace: true });
  return (
    <>
      <PageHeader
        title="Buckets"
        description="A bucket holds files, and has its own settings for access, protection and cleanup."
        actions={
          mayCreate && (
            <Button variant="primary" icon="plus" onClick={create}>
              Create bucket
            </Button>
          )
        }
      />
      <Loaded load={rows}>
        {(found) => (found ? <BucketTable rows={found} onCreate={mayCreate ? create : undefined} /> : <OpenByName />)}
      </Loaded>
      {isCreating && <CreateBucket onClose={() => navigate(href(["buckets"]), { replace: true })} />}
    </>
  );
}
