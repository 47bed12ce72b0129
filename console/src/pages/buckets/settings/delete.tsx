import { useLayoutEffect, useState } from "preact/hooks";
import { ApiError, s3 } from "../../../api";
import { formatBytes, href, navigate, plural, useLoad, useUnsaved } from "../../../lib";
import { Button, Card, Checkbox, FormDialog, Loaded, Notice, TextField, toast } from "../../../ui";
import { batchesOf, deleteBatch } from "../../files/actions/delete";
import { listPage } from "../../files/objects";
import { type Bucket, unlessDenied } from "../bucket";
import { readDocument } from "../documents";
import { REPLICATION } from "../model/replication";
import { LOCK } from "./lock";

/** Sentences about what emptying the bucket destroys. There are none if it is empty, or if the user may not list it. */
async function describeContents({ name, summary }: Bucket, signal: AbortSignal): Promise<string[]> {
  const [page, lock, replication] = await Promise.all([
    unlessDenied(listPage(name, true, {}, signal)),
    unlessDenied(readDocument(name, LOCK, signal)),
    unlessDenied(readDocument(name, REPLICATION, signal)),
  ]);
  if (!page?.entries.length) return [];
  const bytes = page.entries.reduce((sum, entry) => sum + (entry.size ?? 0), 0);
  const listed = `${page.next ? "more than " : ""}${plural(page.entries.length, "object or version", "objects and versions")} (${formatBytes(bytes)})`;
  const lines = [
    `It holds ${page.next && summary?.objects !== undefined ? `${plural(summary.objects, "object")} and their old versions (${formatBytes(summary.bytes)})` : listed}.`,
  ];
  if (lock?.value.ObjectLockEnabled)
    lines.push("If a version is locked, it stays and so does the bucket, but other versions are still lost.");
  if (replication?.value.Rules?.some((rule) => rule.DeleteReplication?.Status === "Enabled"))
    lines.push("A replication rule passes deletes on, so copies at its destination can be lost too.");
  return lines;
}

async function deleteIfEmpty(bucket: string, signal: AbortSignal): Promise<boolean> {
  try {
    await s3("DELETE", { bucket, signal });
    return true;
  } catch (error) {
    if (error instanceof ApiError && error.code === "BucketNotEmpty") return false;
    throw error;
  }
}

async function emptyBucket(bucket: string, signal: AbortSignal, onDeleted: (count: number) => void): Promise<void> {
  for await (const batch of batchesOf(bucket, [{ key: "", size: 0, isFolder: true }], true, signal)) {
    signal.throwIfAborted();
    const refusals = await deleteBatch(bucket, batch);
    onDeleted(batch.length - refusals.length);
    if (refusals[0])
      throw new Error(`The bucket was kept, because “${refusals[0].key}” could not be deleted. ${refusals[0].error.message}`);
  }
}

function DeleteDialog({ bucket, onClose }: { bucket: Bucket; onClose: () => void }) {
  const { name } = bucket;
  const contents = useLoad((signal) => describeContents(bucket, signal), []);
  const [empties, setEmpties] = useState(false);
  const [typed, setTyped] = useState("");
  const [deletedCount, setDeletedCount] = useState(0);
  const [isRunning, setRunning] = useState(false);
  const [closing] = useState(() => new AbortController());
  useLayoutEffect(() => () => closing.abort(), [closing]);
  useUnsaved(isRunning);

  // The bucket is tried first, so that one which may not be deleted keeps its contents.
  const remove = async () => {
    if (await deleteIfEmpty(name, closing.signal)) return true;
    if (!empties) return false;
    await emptyBucket(name, closing.signal, (count) => setDeletedCount((total) => total + count));
    return deleteIfEmpty(name, closing.signal);
  };
  const submit = async () => {
    setRunning(true);
    if (!(await remove().finally(() => setRunning(false)))) {
      contents.reload();
      throw new Error("The bucket was kept, because it still has objects or old versions. An application may be writing to it.");
    }
    toast(`The bucket ${name} was deleted.`);
    navigate(href(["buckets"]), { replace: true });
  };
  const isReady = typed === name && (empties || contents.data?.length === 0);
  return (
    <FormDialog title={`Delete ${name}?`} submitLabel="Delete bucket" danger disabled={!isReady} onSubmit={submit} onClose={onClose}>
      <p>The bucket, its settings and any unfinished uploads will be lost. Another account can then take its name.</p>
      <Loaded load={contents}>
        {(lines) =>
          lines.length > 0 && (
            <>
              <Notice tone="warning" title="This bucket is not empty">
                {lines.join(" ")}
              </Notice>
              <Checkbox label="Permanently delete everything in it" disabled={isRunning} checked={empties} onChange={setEmpties} />
            </>
          )
        }
      </Loaded>
      <TextField label={`Type “${name}” to confirm`} value={typed} onChange={setTyped} />
      {deletedCount > 0 && (
        <Notice>Deleted so far: {plural(deletedCount, "version")}. Cancel stops here, but does not bring anything back.</Notice>
      )}
    </FormDialog>
  );
}

export function DeleteCard({ bucket }: { bucket: Bucket }) {
  const [isOpen, setOpen] = useState(false);
  const open = () => bucket.reload().then(() => setOpen(true));
  const close = () => {
    setOpen(false);
    bucket.reload();
  };
  return (
    <>
      <Card
        danger
        title="Delete this bucket"
        description="This cannot be undone."
        actions={
          <Button icon="trash" onClick={open}>
            Delete bucket
          </Button>
        }
      />
      {isOpen && <DeleteDialog bucket={bucket} onClose={close} />}
    </>
  );
}
