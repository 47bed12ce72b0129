import { useState } from "preact/hooks";
import { hasStatus, listBuckets, useAllowed } from "../../api";
import { href, useLoad } from "../../lib";
import { Button, Card, EmptyState, Icon, Loaded, Name, PageHeader, Table, Time } from "../../ui";
import { arnOf } from "./keys";
import { OpenByName } from "./open-by-name";

function NoBuckets() {
  const may = useAllowed({ create: ["s3:CreateBucket", arnOf("*")] });
  const create = may.create && (
    <Button icon="plus" href={href(["buckets"], { create: "1" })}>
      Create a bucket
    </Button>
  );
  return (
    <EmptyState icon="bucket" title="There are no buckets yet" action={create}>
      Files are kept in buckets.
    </EmptyState>
  );
}

export function BucketChooser() {
  const buckets = useLoad(listBuckets, []);
  const [isAsking, setAsking] = useState(false);
  const isDenied = hasStatus(buckets.error, 403);
  return (
    <>
      <PageHeader
        title="Files"
        description="Choose a bucket to browse, upload and share its files."
        actions={!isDenied && <Button onClick={() => setAsking(!isAsking)}>Open by name</Button>}
      />
      {(isDenied || isAsking) && (
        <Card
          title="Open by name"
          description={
            isDenied
              ? "You may not list the buckets. Enter the bucket or folder that you were given."
              : "Buckets that another account shares with you are not in the list."
          }
        >
          <OpenByName />
        </Card>
      )}
      {!isDenied && (
        <Loaded load={buckets}>
          {(rows) => (
            <Table
              label="Buckets"
              rows={rows}
              rowKey={({ name }) => name}
              rowHref={({ name }) => href(["files", name])}
              filter={({ name }) => name}
              empty={<NoBuckets />}
              columns={[
                {
                  header: "Bucket",
                  sort: ({ name }) => name,
                  cell: ({ name }) => (
                    <>
                      <Icon name="bucket" />
                      <Name value={name} />
                    </>
                  ),
                },
                { header: "Created", align: "right", sort: ({ created }) => created, cell: ({ created }) => <Time value={created} /> },
              ]}
            />
          )}
        </Loaded>
      )}
    </>
  );
}
