import { hasStatus } from "../../../api";
import { useLoad } from "../../../lib";
import { Button, EmptyState, ErrorState, Loading } from "../../../ui";
import { arnOf, type Folder } from "../keys";
import { announceChange } from "../objects";
import { OpenByName } from "../open-by-name";
import { listPlaces, PlaceTable, pathOf } from "../places";
import { WhyDenied } from "../rights";
import { pickFiles } from "../upload/sources";

interface ErrorProps {
  error: Error;
  folder: Folder;
  /** The listing was the one that opens a folder, without a search or deleted files. */
  isPlain: boolean;
  showsDeleted: boolean;
}

function Refusal({ error, folder, isPlain, showsDeleted }: ErrorProps) {
  return (
    <div class="files-error">
      <ErrorState error={error} onRetry={announceChange} />
      {hasStatus(error, 403) && (
        <div class="files-denied stack">
          <WhyDenied error={error} action={showsDeleted ? "s3:ListBucketVersions" : "s3:ListBucket"} resource={arnOf(folder.bucket)} />
          {isPlain && <OpenByName start={pathOf(folder)} hint="If you have access to only one folder, add its name." />}
        </div>
      )}
    </div>
  );
}

/** A user who may not list a folder may still use something inside it, or upload to it. */
function WayOn(props: ErrorProps) {
  const { folder } = props;
  const { data, loading } = useLoad((signal) => listPlaces(folder.bucket, signal), []);
  if (loading) return <Loading />;
  const inside = data?.places.filter(({ prefix }) => prefix.startsWith(folder.prefix)) ?? [];
  if (inside.length === 0) return <Refusal {...props} />;
  if (inside[0]?.prefix === folder.prefix) {
    const choose = (
      <Button icon="upload" onClick={() => pickFiles(folder)}>
        Choose files
      </Button>
    );
    return (
      <EmptyState icon="upload" title="You can upload files here" action={choose}>
        You may not see which files are here. That needs the permission <code>s3:ListBucket</code>.
      </EmptyState>
    );
  }
  return (
    <div class="files-error files-places stack">
      <p class="muted">You have access to only a part of this {folder.prefix ? "folder" : "bucket"}.</p>
      <PlaceTable places={inside} />
    </div>
  );
}

export function ListError(props: ErrorProps) {
  return props.isPlain && hasStatus(props.error, 403) ? <WayOn {...props} /> : <Refusal {...props} />;
}
