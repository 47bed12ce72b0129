import { useLayoutEffect, useState } from "preact/hooks";
import { readVersioning, type Versioning } from "../../../api";
import { formatBytes, plural, useLoad, useUnsaved, visibleText } from "../../../lib";
import { Checkbox, FormDialog, Loaded, Name, Notice, TextField, toast } from "../../../ui";
import { arnOf, baseName } from "../keys";
import { announceChange, type Entry } from "../objects";
import { type Rights, WhyDenied } from "../rights";
import { batchesOf, deleteBatch, type Refusal } from "./delete";
import { mayRestore, type Scope, undoDeletion } from "./restore";

interface DeleteProps {
  bucket: string;
  /** A folder stands for every key that starts with its own. */
  entries: Entry[];
  rights: Rights;
  onDeleted: () => void;
  onClose: () => void;
}

const NAMED_MAX = 5;
const COUNTED_MAX = 2000;
const UNDONE_MAX = 100_000;
const CONSEQUENCES: Record<Versioning, string> = {
  Enabled: "This bucket keeps versions, so this can be undone, also later under “Show deleted”.",
  Suspended: "Versioning is suspended. Files that were written while it was off cannot be restored.",
  Off: "This bucket does not keep versions, so this cannot be undone.",
  Unknown: "Unless this bucket keeps versions, this cannot be undone.",
};

async function describeLoss(batches: AsyncIterable<Entry[]>, noun: string): Promise<string> {
  let [count, bytes] = [0, 0];
  for await (const batch of batches) {
    if (count >= COUNTED_MAX && batch.length > 0) return `More than ${plural(count, noun)} (at least ${formatBytes(bytes)})`;
    count += batch.length;
    bytes += batch.reduce((sum, { size = 0 }) => sum + size, 0);
  }
  return `${plural(count, noun)} (${formatBytes(bytes)})`;
}

function titleOf(bucket: string, entries: Entry[]): string {
  const [only] = entries;
  if (!only || entries.length > 1) return `Delete ${plural(entries.length, "item")}?`;
  if (!only.isFolder) return `Delete ${baseName(only.key)}?`;
  if (only.key === "") return `Delete everything in ${bucket}?`;
  return only.key.endsWith("/") ? `Delete the folder ${baseName(only.key)}?` : `Delete everything that starts with ${only.key}?`;
}

/** Without versioning there is no marker. While it is suspended, the marker has the id "null" and may have replaced the contents. */
function undoOf(scope: Scope, deletedCount: number, markerIds: Map<string, string>) {
  const isKept = markerIds.size === deletedCount && [...markerIds.values()].every((id) => id !== "" && id !== "null");
  return isKept && mayRestore(scope.rights) ? { label: "Undo", onSelect: () => undoDeletion(scope, markerIds) } : undefined;
}

export function DeleteDialog({ bucket, entries, rights, onDeleted, onClose }: DeleteProps) {
  const [stopper] = useState(() => new AbortController());
  const [withVersions, setWithVersions] = useState(entries.every((entry) => entry.isDeleted));
  const [typed, setTyped] = useState("");
  const [isRunning, setRunning] = useState(false);
  const [tally, setTally] = useState<{ deleted: number; refused: number; example?: Refusal }>();
  const noun = withVersions ? "version" : "file";
  const versioning = useLoad((signal) => readVersioning(bucket, signal), []);
  const loss = useLoad((signal) => describeLoss(batchesOf(bucket, entries, withVersions, signal), noun), [withVersions]);
  useUnsaved(isRunning);
  useLayoutEffect(() => () => stopper.abort(), [stopper]);

  const deleteAll = async () => {
    let sum: NonNullable<typeof tally> = { deleted: 0, refused: 0 };
    const markerIds = new Map<string, string>();
    setTally(sum);
    setRunning(true);
    try {
      for await (const batch of batchesOf(bucket, entries, withVersions, stopper.signal)) {
        stopper.signal.throwIfAborted();
        const refusals = await deleteBatch(bucket, batch, withVersions || markerIds.size >= UNDONE_MAX ? undefined : markerIds);
        sum = {
          deleted: sum.deleted + batch.length - refusals.length,
          refused: sum.refused + refusals.length,
          example: sum.example ?? refusals[0],
        };
        setTally(sum);
      }
    } finally {
      setRunning(false);
      announceChange();
      if (sum.deleted > 0)
        toast(`Deleted ${plural(sum.deleted, noun)}.`, "ok", undoOf({ bucket, entries, rights }, sum.deleted, markerIds));
    }
    if (sum.refused > 0 || stopper.signal.aborted) return;
    onDeleted();
    onClose();
  };
  const kept = versioning.data;
  const mustType = kept && (withVersions || kept !== "Enabled") && entries.some((entry) => entry.isFolder);
  return (
    <FormDialog
      title={titleOf(bucket, entries)}
      submitLabel="Delete"
      danger
      disabled={!kept || !loss.data || (mustType && typed !== "delete")}
      onSubmit={deleteAll}
      onClose={onClose}
    >
      {entries.length > 1 && (
        <p class="muted">
          <Name
            value={entries
              .slice(0, NAMED_MAX)
              .map(({ key }) => baseName(key))
              .join(", ")}
            wrap
          />
          {entries.length > NAMED_MAX && " and others"}
        </p>
      )}
      <Loaded load={versioning}>
        {(state) => (
          <Loaded load={loss}>
            {(amount) => (
              <p>
                <strong>{amount}</strong> will be deleted. {withVersions ? "This cannot be undone." : CONSEQUENCES[state]}
              </p>
            )}
          </Loaded>
        )}
      </Loaded>
      {kept && kept !== "Off" && rights.DeleteObjectVersion && rights.ListBucketVersions && (
        <Checkbox label="Permanently delete all versions" disabled={isRunning} checked={withVersions} onChange={setWithVersions} />
      )}
      {mustType && <TextField label="Type “delete” to confirm" value={typed} onChange={setTyped} />}
      {isRunning && <Notice>Deleted {plural(tally?.deleted ?? 0, noun)} so far. Cancel keeps the rest.</Notice>}
      {tally?.example && (
        <Notice tone="danger" title={`${plural(tally.refused, noun)} could not be deleted`}>
          <Name value={tally.example.key} />: {visibleText(tally.example.error.message)}{" "}
          <WhyDenied
            error={tally.example.error}
            action={withVersions ? "s3:DeleteObjectVersion" : "s3:DeleteObject"}
            resource={arnOf(bucket, tally.example.key)}
          />
        </Notice>
      )}
    </FormDialog>
  );
}
