import { useState } from "preact/hooks";
import { admin, can, useAllowed } from "../../api";
import { formatBytes, formatCount, href, navigate, useLoad } from "../../lib";
import { Button, Card, EmptyState, Form, Icon, Loaded, Name, PageHeader, Table, TextField, Time } from "../../ui";
import { listStartPlaces } from "../files/places";
import { CreateBucket } from "./create";
import { Features } from "./features";
import { type Summary, withSummaries } from "./storage";

async function loadRows(signal: AbortSignal): Promise<{ rows: Summary[]; isRestricted?: boolean }> {
  if (can("cairn:SettingRead")) return { rows: await admin.list("buckets", "buckets", {}, signal) };
  const { places, isRestricted } = await listStartPlaces(signal);
  const rows = new Map(places.map(({ bucket, created }) => [bucket, { name: bucket, created }]));
  return { rows: await withSummaries([...rows.values()], signal), isRestricted };
}

function OpenByName() {
  const [name, setName] = useState("");
  return (
    <Card
      title="Open a bucket by name"
      description="You do not have permission to list all buckets, but you can open any that you have access to."
    >
      <Form submitLabel="Open bucket" onSubmit={() => navigate(href(["buckets", name.trim()]))}>
        <TextField label="Bucket name" required value={name} onChange={setName} />
      </Form>
    </Card>
  );
}

function BucketTable({ rows, onCreate }: { rows: Summary[]; onCreate?: () => void }) {
  const isOperator = can("cairn:SettingRead");
  const hasSizes = rows.some((row) => row.bytes !== undefined);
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
        rows.some((row) => row.exposure) && { header: "Properties", cell: (row) => <Features bucket={row} /> },
        isOperator &&
          rows.some((row) => row.owner !== "root") && {
            header: "Account",
            sort: (row) => row.owner ?? "",
            cell: (row) => <Name value={row.owner ?? "Deleted account"} />,
          },
        hasSizes && { header: "Objects", align: "right", sort: (row) => row.objects ?? 0, cell: (row) => formatCount(row.objects) },
        hasSizes && { header: "Size", align: "right", sort: (row) => row.bytes ?? 0, cell: (row) => formatBytes(row.bytes) },
        {
          header: "Created",
          align: "right",
          hideOnPhone: true,
          sort: (row) => row.created ?? "",
          cell: (row) => <Time value={row.created} />,
        },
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
        {(found) => (
          <>
            {(found.rows.length > 0 || !found.isRestricted) && <BucketTable rows={found.rows} onCreate={mayCreate ? create : undefined} />}
            {found.isRestricted && <OpenByName />}
          </>
        )}
      </Loaded>
      {isCreating && <CreateBucket onClose={() => navigate(href(["buckets"]), { replace: true })} />}
    </>
  );
}
