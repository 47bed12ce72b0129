import { can, config, s3Endpoint } from "../../../api";
import { formatBytes, formatCount, formatDate, href } from "../../../lib";
import { Button, Card, CopyField, Name, Notice, Stat } from "../../../ui";
import type { Summary, TabProps } from "../bucket";
import { DeleteCard } from "./delete";
import { EncryptionCard } from "./encryption";
import { LockCard } from "./lock";
import { QuotaCard } from "./quota";
import { TagsCard } from "./tags";
import { VersioningCard } from "./versioning";

function Figures({ summary }: { summary: Summary }) {
  return (
    <div class="stats">
      <Stat label="Objects" value={formatCount(summary.objects)} hint="Current versions only" />
      <Stat label="Size" value={formatBytes(summary.bytes)} hint="Including old versions" />
      <Stat label="Erasure scheme" value={summary.erasure} hint="Data and parity shards" />
      <Stat
        label="Created"
        value={formatDate(summary.created)}
        hint={<Name value={summary.owner ? `In the account ${summary.owner}` : "Its account was deleted"} />}
      />
    </div>
  );
}

export function SettingsTab({ bucket }: TabProps) {
  const nextSteps = (
    <>
      <Button small icon="upload" href={href(["files", bucket.name])}>
        Upload files
      </Button>
      <Button small icon="key" href={href(["buckets", bucket.name, "access"])}>
        Set up access
      </Button>
    </>
  );
  return (
    <>
      {bucket.summary?.objects === 0 && bucket.may("PutBucketPolicy") && (
        <Notice title="This bucket has no files" action={nextSteps}>
          Upload some, or give an application keys for it.
        </Notice>
      )}
      {bucket.summary && <Figures summary={bucket.summary} />}
      <div class="columns buckets-settings">
        {bucket.versioning !== "Unknown" && <VersioningCard bucket={bucket} status={bucket.versioning} />}
        {bucket.may("GetBucketObjectLockConfiguration") && <LockCard bucket={bucket} />}
        {bucket.may("GetEncryptionConfiguration") && <EncryptionCard bucket={bucket} />}
        {can("cairn:SettingRead") && <QuotaCard scope="bucket" name={bucket.name} />}
        {bucket.may("GetBucketTagging") && <TagsCard bucket={bucket} />}
        <Card title="Connection" description="An S3 client needs these, the bucket's name and its keys.">
          <div class="columns narrow">
            <CopyField label="Endpoint" value={s3Endpoint()} />
            <CopyField label="Region" value={config().region} />
          </div>
        </Card>
      </div>
      {bucket.may("DeleteBucket") && <DeleteCard bucket={bucket} />}
    </>
  );
}
