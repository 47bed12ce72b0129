import type { Versioning } from "../../../api";
import { href } from "../../../lib";
import { Button, Card, confirm, Notice, toast } from "../../../ui";
import { type Bucket, setVersioning } from "../bucket";
import { StatusBadge } from "../editing/cells";

const QUESTIONS = {
  Enabled: {
    title: "Enable versioning?",
    loss: "Old versions use space until you or a lifecycle rule delete them. You can suspend versioning later, but not turn it off.",
    confirmLabel: "Enable versioning",
    danger: false,
  },
  Suspended: {
    title: "Suspend versioning?",
    loss: "Existing versions are kept. Objects that were written without versioning, before or from now on, are lost when they are overwritten or deleted.",
    confirmLabel: "Suspend versioning",
  },
};

function VersioningButton({ bucket }: { bucket: Bucket }) {
  const status = bucket.versioning === "Enabled" ? "Suspended" : "Enabled";
  const change = async () => {
    const action = () => setVersioning(bucket.name, status).then(bucket.reload);
    if (await confirm({ ...QUESTIONS[status], action })) toast(`Versioning is ${status.toLowerCase()}.`);
  };
  if (!bucket.may("PutBucketVersioning") || bucket.summary?.object_lock) return null;
  return (
    <Button small label={QUESTIONS[status].confirmLabel} onClick={change}>
      {status === "Enabled" ? "Enable" : "Suspend"}
    </Button>
  );
}

export function VersioningNeeded({ bucket, feature }: { bucket: Bucket; feature: string }) {
  if (bucket.versioning === "Unknown" || bucket.versioning === "Enabled") return null;
  return (
    <Notice tone="warning" action={<VersioningButton bucket={bucket} />}>
      {feature} needs versioning, which is {bucket.versioning.toLowerCase()} in this bucket.
    </Notice>
  );
}

export function VersioningCard({ bucket, status }: { bucket: Bucket; status: Exclude<Versioning, "Unknown"> }) {
  return (
    <Card
      title="Versioning"
      description="Keep old versions of overwritten and deleted objects."
      actions={<VersioningButton bucket={bucket} />}
    >
      <p class="row">
        <StatusBadge status={status} />
        {status !== "Enabled" && "Overwrites and deletes are permanent."}
        {status === "Enabled" && bucket.may("PutLifecycleConfiguration") && (
          <span>
            A <a href={href(["buckets", bucket.name, "lifecycle"])}>lifecycle rule</a> can clear out old versions.
          </span>
        )}
      </p>
    </Card>
  );
}
