import { href } from "../../../lib";
import { Checkbox, Name, Notice, TextField } from "../../../ui";
import type { Bucket } from "../bucket";
import { StatusBadge } from "../editing/cells";
import type { Fields } from "../editing/fields";
import { SettingCard, useSetting } from "../editing/setting-card";
import { LOGGING, type Logging, type LoggingDraft, loggingMapping } from "../model/reports";

function summary({ LoggingEnabled: target }: Logging) {
  if (!target)
    return (
      <p class="row">
        <StatusBadge status="Off" />
        Requests are not logged.
      </p>
    );
  return (
    <p class="row">
      <StatusBadge status="Enabled" />
      Logs are written to
      <a href={href(["files", target.TargetBucket])}>
        <Name wrap value={`${target.TargetBucket}/${target.TargetPrefix ?? ""}`} />
      </a>
    </p>
  );
}

/** `neighbours` are the buckets of the same account. */
export function LoggingCard({ bucket, neighbours }: { bucket: Bucket; neighbours: string[] }) {
  const setting = useSetting(bucket, LOGGING, "PutBucketLogging");
  const fields = ({ draft, field, flag }: Fields<LoggingDraft>) => (
    <>
      <Checkbox label="Log the requests to this bucket" {...flag("isOn")} />
      {draft.isOn && (
        <>
          <TextField
            label="Destination bucket"
            required
            suggestions={neighbours}
            hint="It must be in the same account."
            {...field("bucket")}
          />
          <TextField label="Destination prefix" hint={`For example, ${bucket.name}/`} {...field("prefix")} />
          {draft.bucket === bucket.name && (
            <Notice tone="warning">Everybody who can read this bucket will be able to read its logs. Another bucket is safer.</Notice>
          )}
        </>
      )}
    </>
  );
  return (
    <SettingCard
      title="Access log"
      description="Record each request to this bucket in log files, which usually arrive every hour."
      setting={setting}
      mapping={loggingMapping}
      fields={fields}
    >
      {summary}
    </SettingCard>
  );
}
