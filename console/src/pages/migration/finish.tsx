import { useLayoutEffect, useState } from "preact/hooks";
import { admin } from "../../api";
import { delay, formatRelative, plural, sentence, visibleText } from "../../lib";
import { Checkbox, FormDialog, Notice } from "../../ui";
import { change } from "../cluster/load";
import type { Migration } from "./model";
import { Proof, SourceRemains } from "./proof";

const POLL_MS = 1000;

/** Finds what was written to the source since the operator's comparison, and throws if anything was. */
async function recheck({ remote, bucket }: Migration, signal: AbortSignal, onProgress: (now: Migration) => void): Promise<void> {
  // If the source is down, this fails while the last comparison still counts.
  await admin.get("migrations/count", { remote, bucket }, signal);
  let now: Migration | undefined = await admin.post("migrations/verify", { remote, bucket });
  while (now?.state === "verifying") {
    onProgress(now);
    await delay(POLL_MS);
    now = (await admin.list("migrations", "migrations", { remote }, signal)).find((row) => row.bucket === bucket);
  }
  if (now?.trouble) throw new Error(`The migration was not finished: ${now.trouble}`);
}

function Progress({ migration: { trouble, verify } }: { migration: Migration }) {
  if (trouble) return <Notice tone="warning">The comparison is waiting. {visibleText(sentence(trouble))}</Notice>;
  return <Notice>Compared {plural(verify?.seen ?? 0, "version")} so far. If you close this dialog, the migration is not finished.</Notice>;
}

export function FinishDialog({ migration, onClose }: { migration: Migration; onClose: () => void }) {
  const { remote, bucket, verify } = migration;
  const [rechecks, setRechecks] = useState(true);
  const [acceptsCount, setAcceptsCount] = useState(false);
  const [progress, setProgress] = useState<Migration>();
  const [closing] = useState(() => new AbortController());
  useLayoutEffect(() => () => closing.abort(), []);
  const submit = async () => {
    try {
      if (rechecks) await recheck(migration, closing.signal, setProgress);
    } catch (error) {
      if (!closing.signal.aborted) throw error;
    } finally {
      setProgress(undefined);
    }
    if (closing.signal.aborted) return;
    await change("migrations/finish", { remote, bucket, accept_count: acceptsCount });
    onClose();
  };
  return (
    <FormDialog
      title={`Finish the migration of ${bucket}?`}
      description="Cairn will stop using the source, and enable the lifecycle rules. A finished migration cannot be continued."
      submitLabel="Finish migration"
      onSubmit={submit}
      onClose={onClose}
    >
      <Proof migration={migration} />
      <SourceRemains migration={migration} />
      <Checkbox
        label="Compare both sides once more"
        hint={`The last comparison began ${formatRelative(verify?.began)}. Skip this only if nobody can have written to the source since.`}
        checked={rechecks}
        disabled={progress !== undefined}
        onChange={setRechecks}
      />
      {migration.proof?.count_is_higher && (
        <Checkbox
          label="Finish although MinIO counts more keys than it lists"
          hint="Check its disks for hidden keys first, as docs/guides/from-minio.md describes."
          checked={acceptsCount}
          disabled={progress !== undefined}
          onChange={setAcceptsCount}
        />
      )}
      {progress && <Progress migration={progress} />}
    </FormDialog>
  );
}
