import { useState } from "preact/hooks";
import { formatBytes, formatTime, plural, TIME_ZONE_HINT, useLoad } from "../../../lib";
import { FormDialog, Loaded, TextField } from "../../../ui";
import { baseName } from "../keys";
import type { Entry } from "../objects";
import { BatchDialog } from "./batch-dialog";
import { type DeletedFile, deletedFiles, restoreTasks } from "./restore";

interface RestoreProps {
  bucket: string;
  entries: Entry[];
  onDone: () => void;
  onClose: () => void;
}

const COUNTED_MAX = 10_000;

async function firstDeleted(bucket: string, entries: Entry[], signal: AbortSignal): Promise<DeletedFile[]> {
  const found: DeletedFile[] = [];
  for await (const file of deletedFiles(bucket, entries, signal)) if (found.push(file) === COUNTED_MAX) break;
  return found;
}

function Summary({ files, isPartial }: { files: DeletedFile[]; isPartial: boolean }) {
  if (files.length === 0)
    return <p>{isPartial ? "There are too many deleted files to count." : "There are no deleted files to restore."}</p>;
  const bytes = files.reduce((sum, { version }) => sum + (version.size ?? 0), 0);
  const times = files.map(({ deletedMs }) => deletedMs);
  const [first, last] = [formatTime(Math.min(...times)), formatTime(Math.max(...times))];
  return (
    <p>
      <strong>
        {isPartial && "At least "}
        {plural(files.length, "file")} ({formatBytes(bytes)})
      </strong>
      , deleted {first === last ? `on ${first}` : `between ${first} and ${last}`}, will be restored.
    </p>
  );
}

/** Files are restored at once. For folders it asks first, because they may also hold files that were deleted long before. */
export function RestoreDialog({ bucket, entries, onDone, onClose }: RestoreProps) {
  const [since, setSince] = useState("");
  const [isRunning, setRunning] = useState(!entries.some(({ isFolder }) => isFolder));
  const deleted = useLoad(async (signal) => (isRunning ? [] : firstDeleted(bucket, entries, signal)), []);
  const sinceMs = since ? new Date(since).getTime() : 0;
  const [only, second] = entries;
  const title = `Restore ${only?.key && !second ? baseName(only.key) : "deleted files"}`;
  if (isRunning)
    return (
      <BatchDialog {...{ title, bucket, onDone }} verb="Restored" tasks={(signal) => restoreTasks(bucket, entries, sinceMs, signal)} />
    );
  const chosen = deleted.data?.filter(({ deletedMs }) => deletedMs >= sinceMs) ?? [];
  const isPartial = deleted.data?.length === COUNTED_MAX;
  return (
    <FormDialog
      title={title}
      description="Deleted files, also in subfolders, get their last contents back. Files that exist now are not changed."
      submitLabel="Restore"
      disabled={chosen.length === 0 && !isPartial}
      onSubmit={() => setRunning(true)}
      onClose={onClose}
    >
      <Loaded load={deleted}>{() => <Summary files={chosen} isPartial={isPartial} />}</Loaded>
      <TextField
        label="Only files deleted since"
        type="datetime-local"
        step={1}
        hint={`Leave it empty to restore all. ${TIME_ZONE_HINT}`}
        value={since}
        onChange={setSince}
      />
    </FormDialog>
  );
}
