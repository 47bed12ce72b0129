import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { hasStatus } from "../../../api";
import { formatBytes, formatCount, formatDuration, formatRate, onNavigation, plural, useStore, visibleText } from "../../../lib";
import { Button, confirm, Icon, Meter, Name, Notice, Spinner, useDialog } from "../../../ui";
import { arnOf, baseName } from "../keys";
import { WhyDenied } from "../rights";
import { UploadOptionsDialog } from "./options-dialog";
import { cancel, cancelAll, clearIfFinished, isUnfinished, isWorking, queue, queueChanges, retry, totals, type Upload } from "./queue";
import { confirmReplace } from "./replace";

const ROWS_MAX = 20;
const PATH_CHARACTERS_MAX = 36;
const RATE_WINDOW_MS = 10_000;

function firstUploads(): Upload[] {
  const shown: Upload[] = [];
  for (const group of [queue.active, queue.failed, queue.conflicts, queue.waiting]) {
    for (const upload of group) if (shown.push(upload) === ROWS_MAX) return shown;
  }
  return shown;
}

async function replace(uploads: Upload[]): Promise<void> {
  const buckets = uploads.map(({ object }) => object.bucket);
  if (await confirmReplace(buckets, uploads.length)) retry(uploads, { mayReplace: true });
}

function confirmCancel(): void {
  const loss = "The remaining files will not be uploaded, and their finished parts are discarded. Files that are complete stay.";
  confirm({ title: "Stop all uploads?", loss, confirmLabel: "Stop uploads", action: cancelAll });
}

/** The end of a path tells files apart, so its beginning gives way. */
function shortPath(key: string): string {
  return key.length > PATH_CHARACTERS_MAX && key.includes("/") ? `…/${baseName(key)}` : key;
}

function UploadRow({ upload }: { upload: Upload }) {
  const { object, error, size, sentBytes } = upload;
  const name = visibleText(baseName(object.key));
  const isConflict = queue.conflicts.has(upload);
  return (
    <li>
      <div class="row nowrap">
        <span class="grow">
          <Name value={shortPath(object.key)} />
        </span>
        <span class="muted">{isConflict ? "Exists" : formatBytes(size)}</span>
        {isConflict && (
          <Button small label={`Replace ${name}`} onClick={() => replace([upload])}>
            Replace
          </Button>
        )}
        {error && <Button small variant="ghost" icon="refresh" label={`Retry ${name}`} onClick={() => retry([upload])} />}
        <Button small variant="ghost" icon="close" label={`Cancel ${name}`} onClick={() => cancel([upload])} />
      </div>
      {queue.active.has(upload) && <Meter progress label={name} value={sentBytes} max={size} />}
      {error && (
        <p class="toned tone-danger">
          {visibleText(error.message)} <WhyDenied error={error} action="s3:PutObject" resource={arnOf(object.bucket, object.key)} />
        </p>
      )}
    </li>
  );
}

function Progress() {
  const samples = useRef<{ ms: number; bytes: number }[]>([]);
  const now = { ms: Date.now(), bytes: [...queue.active].reduce((sum, { sentBytes }) => sum + sentBytes, totals.doneBytes) };
  samples.current = [...samples.current.filter(({ ms }) => now.ms - ms < RATE_WINDOW_MS), now];
  const [oldest = now] = samples.current;
  const rate = (1000 * (now.bytes - oldest.bytes)) / Math.max(1000, now.ms - oldest.ms);
  return (
    <>
      <Meter progress label="All uploads" value={now.bytes + totals.doneCount} max={totals.bytes + totals.count} />
      <p class="muted">
        {formatBytes(now.bytes)} of {formatBytes(totals.bytes)}
        {rate > 0 && ` · ${formatRate(rate)} · ${formatDuration(Math.ceil((totals.bytes - now.bytes) / rate))} left`}
      </p>
    </>
  );
}

/** A refusal does not say whether the policy misses a header, so the upload options are offered after each one. */
function Failures() {
  const { view, open, close } = useDialog();
  const { failed } = queue;
  const refused = [...failed].find(({ error }) => hasStatus(error, 403))?.object.bucket;
  const retryRefused = () => retry([...failed].filter(({ object }) => object.bucket === refused));
  return (
    <Notice tone="danger" title={`${plural(failed.size, "file")} failed`}>
      {refused && "The bucket may require encryption."}
      <div class="row files-decision">
        <Button small onClick={() => retry(failed)}>
          Retry all
        </Button>
        {refused && (
          <Button small onClick={() => open(<UploadOptionsDialog bucket={refused} onSaved={retryRefused} onClose={close} />)}>
            Upload options
          </Button>
        )}
      </div>
      {view}
    </Notice>
  );
}

function Decisions() {
  const { conflicts, failed } = queue;
  return (
    <>
      {conflicts.size > 0 && (
        <Notice tone="warning" title={plural(conflicts.size, "file already exists", "files already exist")}>
          <div class="row files-decision">
            <Button small onClick={() => replace([...conflicts])}>
              Replace all
            </Button>
            <Button small onClick={() => cancel(conflicts)}>
              Skip all
            </Button>
          </div>
        </Notice>
      )}
      {failed.size > 0 && <Failures />}
    </>
  );
}

export function UploadPanel() {
  useStore(queueChanges);
  const [isOpen, setOpen] = useState(true);
  useLayoutEffect(() => onNavigation(clearIfFinished), []);
  if (totals.count === 0 && !isWorking()) return null;
  const shown = firstUploads();
  const hiddenCount = totals.count - totals.doneCount - shown.length;
  const tone = isUnfinished() ? "warning" : "ok";
  return (
    <section class="files-uploads stack tight small" aria-label="Uploads">
      <div class="row nowrap">
        {isWorking() ? (
          <Spinner />
        ) : (
          <span class={`toned tone-${tone}`}>
            <Icon name={tone} />
          </span>
        )}
        <strong class="grow" role="status" aria-busy={isWorking()}>
          Uploaded {isUnfinished() && `${formatCount(totals.doneCount)} of `}
          {plural(totals.count, "file")}
        </strong>
        {isUnfinished() && (
          <Button
            small
            variant="ghost"
            icon={isOpen ? "chevron-down" : "chevron-up"}
            label={isOpen ? "Hide the list" : "Show the list"}
            onClick={() => setOpen(!isOpen)}
          />
        )}
        <Button
          small
          variant="ghost"
          icon="close"
          label={isUnfinished() ? "Stop all uploads" : "Dismiss"}
          onClick={isUnfinished() ? confirmCancel : clearIfFinished}
        />
      </div>
      {isWorking() && <Progress />}
      {isOpen && <Decisions />}
      {isOpen && shown.length > 0 && (
        <ul>
          {shown.map((upload) => (
            <UploadRow key={upload} upload={upload} />
          ))}
          {hiddenCount > 0 && <li class="muted">and {formatCount(hiddenCount)} more</li>}
        </ul>
      )}
    </section>
  );
}
