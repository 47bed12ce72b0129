// Returns a folder to an earlier moment with the server's undo job. A dry run of the same job is the preview.
import { useLayoutEffect, useState } from "preact/hooks";
import { type Admin, admin, can, hasStatus, serverNow, type Versioning } from "../../../api";
import { delay, formatTime, href, localTimeValue, plural, sentence, TIME_ZONE_HINT } from "../../../lib";
import { Badge, Button, Dialog, FormDialog, Name, Notice, Table, TextField, toast, toastError } from "../../../ui";
import { decodeKey, type Folder, folderName, nameBelow } from "../keys";
import { announceChange, headObject } from "../objects";

type Job = Admin["Job"];

interface Preview {
  job: Job;
  samples: { key: string; effect: string }[];
}

const POLL_MS = 500;
const SAMPLES_MAX = 10;

export function mayUndo(): boolean {
  return can("cairn:JobWrite") && can("cairn:StatusRead");
}

/** The signal cancels a preview. A real undo goes on, because half of one would leave a state that never existed. */
async function runJob(source: Folder, moment: Date, isPreview: boolean, onProgress: (job: Job) => void, signal: AbortSignal): Promise<Job> {
  let job = await admin.post("jobs", { kind: "undo", source, time: moment.toISOString(), dry_run: isPreview });
  while (!job.ended) {
    onProgress(job);
    await delay(POLL_MS);
    if (isPreview && signal.aborted) await admin.post("jobs/state", { id: job.id, action: "cancel" });
    job = await admin.get("jobs/show", { name: job.id }, isPreview ? signal : undefined);
  }
  if (job.state !== "done") throw new Error(sentence(job.why ?? "The job was canceled"));
  return job;
}

/** A sample names either the version that comes back, or the newer one that gets a delete marker. */
async function describeSample(line: string, moment: Date): Promise<Preview["samples"][number]> {
  const [bucket = "", encoded = "", versionId, result] = line.split(",");
  const key = decodeKey(encoded);
  if (result !== "done") return { key, effect: "Skipped" };
  try {
    const head = await headObject({ bucket, key, versionId });
    return { key, effect: new Date(head.get("last-modified") ?? "") < moment ? "Restored" : "Deleted" };
  } catch (error) {
    if (hasStatus(error, 400, 403, 404)) return { key, effect: "Changed" }; // An operator need not be able to read the files.
    throw error;
  }
}

function failuresOf({ failed, failures }: Job): string {
  const advice = "quota" in failures ? " Raise the quota and try again. Do not delete old versions, which may be the only copies." : "";
  return `${plural(failed, "file")} cannot be changed (${Object.keys(failures).join(", ").replaceAll("_", " ")}).${advice}`;
}

function PreviewResult({ job, samples, prefix }: Preview & { prefix: string }) {
  if (job.done + job.failed === 0) return <Notice>Nothing here has changed since that moment.</Notice>;
  return (
    <>
      <Notice tone="warning" title={`${plural(job.done, "file")} will change`}>
        Files that did not exist then will be deleted, and the others get their earlier contents back. All versions are kept, so you can
        undo this too. Each restored file is a new version, which counts toward quotas. {job.failed > 0 && failuresOf(job)}
      </Notice>
      <Table
        label="Changes"
        rows={samples}
        rowKey={({ key }) => key}
        columns={[
          {
            header: samples.length < job.done ? "Some of the files" : "File",
            cell: ({ key }) => <Name value={nameBelow(prefix, key)} wrap />,
          },
          {
            header: "Will be",
            align: "right",
            cell: ({ effect }) => <Badge tone={effect === "Restored" ? "ok" : "warning"}>{effect}</Badge>,
          },
        ]}
      />
    </>
  );
}

export function UndoDialog({ folder, versioning, onClose }: { folder: Folder; versioning?: Versioning; onClose: () => void }) {
  const [stopper] = useState(() => new AbortController());
  const [time, setTime] = useState(localTimeValue(serverNow() - 3_600_000));
  const [running, setRunning] = useState<Partial<Job>>();
  const [preview, setPreview] = useState<Preview>();
  useLayoutEffect(() => () => stopper.abort(), [stopper]);
  const title = `Undo changes in ${folderName(folder)}`;
  const moment = new Date(time);
  const run = (isPreview: boolean) => runJob(folder, moment, isPreview, setRunning, stopper.signal);
  const showPreview = async () => {
    const job = await run(true);
    setPreview({
      job,
      samples: await Promise.all(
        job.samples
          .filter((line) => line !== null)
          .slice(0, SAMPLES_MAX)
          .map((line) => describeSample(line, moment)),
      ),
    });
  };
  const undo = async () => {
    const job = await run(false).finally(announceChange);
    const outcome = `Returned ${plural(job.done, "file")} to the state of ${formatTime(moment)}.`;
    if (job.failed > 0) throw new Error(`${outcome} ${failuresOf(job)}`);
    toast(job.changed > 0 ? `${outcome} Skipped ${plural(job.changed, "file")} that changed in the meantime.` : outcome);
    if (!stopper.signal.aborted) onClose();
  };
  const isReady = Boolean(preview?.job.done);
  const submit = async () => {
    setRunning({ dry_run: !isReady });
    try {
      await (isReady ? undo() : showPreview());
    } catch (error) {
      if (!stopper.signal.aborted) throw error;
      if (isReady) toastError(error);
    } finally {
      setRunning(undefined);
    }
  };
  if (versioning === "Off" || versioning === "Suspended")
    return (
      <Dialog title={title} onClose={onClose} footer={<Button href={href(["buckets", folder.bucket])}>Bucket settings</Button>}>
        <p>Changes can be undone only in a bucket that keeps versions. Turn on versioning to be able to undo future changes.</p>
      </Dialog>
    );
  const isUndoing = running && !running.dry_run;
  return (
    <FormDialog
      title={title}
      description="Return every file here, including subfolders, to how it was at an earlier moment."
      submitLabel={isReady ? "Undo changes" : "Preview"}
      danger={isReady}
      onSubmit={submit}
      onClose={onClose}
      onCancel={isUndoing ? undefined : onClose}
    >
      <TextField
        label="Return to"
        type="datetime-local"
        step={1}
        required
        hint={TIME_ZONE_HINT}
        disabled={Boolean(running)}
        value={time}
        onChange={(value) => {
          setTime(value);
          setPreview(undefined);
        }}
      />
      {running && (
        <Notice>
          Examined {plural(running.seen ?? 0, "version")} so far. {isUndoing && "The server continues if you close this."}
        </Notice>
      )}
      {preview && !running && <PreviewResult {...preview} prefix={folder.prefix} />}
    </FormDialog>
  );
}
