import { useLayoutEffect, useState } from "preact/hooks";
import { identity, useAllowed } from "../../api";
import { href, navigate, useLoad } from "../../lib";
import { Button, Card, EmptyState, Loaded, Notice, PageHeader } from "../../ui";
import { arnOf, folderHref } from "./keys";
import { OpenByName } from "./open-by-name";
import { listStartPlaces, type Places, PlaceTable } from "./places";

let landedUser = "";

/** A user with one place is taken there, but only once, so that this page and its form stay within reach. */
function land({ places: [only, second], isRestricted }: Places): void {
  if (!isRestricted || !only || second || landedUser === identity().arn) return;
  landedUser = identity().arn;
  navigate(folderHref(only), { replace: true });
}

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
  const loaded = useLoad(listStartPlaces, []);
  const [isAsking, setAsking] = useState(false);
  const { data } = loaded;
  const isDenied = Boolean(data?.isRestricted && data.places.length === 0);
  useLayoutEffect(() => data && land(data), [data]);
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
      {data?.is_truncated && <Notice>There are too many to list them all. Open the others by name.</Notice>}
      {!isDenied && <Loaded load={loaded}>{({ places }) => <PlaceTable places={places} empty={<NoBuckets />} />}</Loaded>}
    </>
  );
}
