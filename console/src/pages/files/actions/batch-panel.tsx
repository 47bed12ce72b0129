// The moves, copies and restores of this tab. Like uploads, they go on while the user visits other pages. They run one after another,
// because a later one may work on the files of an earlier one.
import { formatCount, formatDuration, guardWork, plural, Store, saveText, useStore, visibleText } from "../../../lib";
import { addPanel } from "../../../shell/panels";
import { Button, Dialog, Icon, Meter, Name, Notice, Spinner, Table, toast } from "../../../ui";
import { compareKeys } from "../keys";
import { announceChange } from "../objects";
import { confirmReplace } from "../upload/replace";
import { Batch, type Leftover, type Work } from "./batch";

const PAGE_ROWS = 8;
const REDRAW_MS = 500;

const batches = new Set<Batch>();
const redraws = new Store(0);
/** The batch whose outcome is shown in a dialog. */
const reviewed = new Store<Batch | undefined>(undefined);
let lastTurn: Promise<void> = Promise.resolve();

function redraw(): void {
  redraws.set(redraws.value + 1);
}

function dismiss(batch: Batch): void {
  batches.delete(batch);
  if (reviewed.value === batch) reviewed.set(undefined);
  redraw();
}

function tallyOf({ work, done: { files, folders } }: Batch): string {
  return `${work.verb} ${files === 0 && folders > 0 ? plural(folders, "folder") : plural(files, "file")}`;
}

/** A user who has moved on to something else is not interrupted. The panel keeps the outcome until they ask for it. */
async function follow(batch: Batch, run: () => Promise<void>, startedAt: string): Promise<void> {
  const timer = setInterval(redraw, REDRAW_MS);
  await run();
  clearInterval(timer);
  announceChange();
  redraw();
  if (!batches.has(batch)) return;
  if (batch.leftovers.length === 0 && !batch.gap && !batch.refusal) {
    toast(`${tallyOf(batch)}.`);
    return dismiss(batch);
  }
  if (location.hash === startedAt && !document.querySelector("dialog[open]")) reviewed.set(batch);
}

export function startBatch(work: Work): void {
  const batch = new Batch(work);
  const startedAt = location.hash;
  batches.add(batch);
  addPanel(BatchPanel);
  redraw();
  lastTurn = lastTurn.then(() => follow(batch, () => batch.start(), startedAt));
}

function saveList(leftovers: Leftover[]): void {
  saveText("remaining-files.txt", leftovers.map(({ task, error }) => `${visibleText(task.key)}\t${error.message}\n`).join(""));
}

function Leftovers({ batch }: { batch: Batch }) {
  const { leftovers, gap, refusal, work } = batch;
  const state = `not ${work.verb.toLowerCase()}`;
  return (
    <>
      {refusal && (
        <Notice tone="danger" title="Nothing was changed">
          {visibleText(refusal.message)}
        </Notice>
      )}
      {gap && (
        <Notice tone="danger" title="Files that are not listed here may remain">
          {visibleText(gap.message)} Start again to continue.
        </Notice>
      )}
      {leftovers.length > 0 && (
        <>
          <Notice tone="warning" title={`${plural(leftovers.length, "file was", "files were")} ${state}`} />
          <Table
            label={`Files that were ${state}`}
            rows={leftovers.toSorted((left, right) => compareKeys(left.task.key, right.task.key))}
            rowKey={({ task }) => task.key}
            pageSize={PAGE_ROWS}
            columns={[
              { header: "File", width: "40%", cell: ({ task }) => <Name value={task.key} wrap /> },
              { header: "Reason", cell: ({ error }) => <Name value={error.message} wrap /> },
            ]}
          />
        </>
      )}
    </>
  );
}

function Outcome({ batch }: { batch: Batch }) {
  const conflictCount = batch.conflicts.length;
  const replace = async () => {
    if (!(await confirmReplace([batch.work.bucket], conflictCount))) return;
    reviewed.set(undefined);
    follow(batch, () => batch.replace(), location.hash);
  };
  const footer = (
    <>
      {batch.leftovers.length > 0 && (
        <Button icon="download" onClick={() => saveList(batch.leftovers)}>
          Save the list
        </Button>
      )}
      {conflictCount > 0 && <Button onClick={replace}>Replace {plural(conflictCount, "existing file")}</Button>}
      <Button variant="primary" onClick={() => dismiss(batch)}>
        Done
      </Button>
    </>
  );
  return (
    <Dialog wide title={batch.work.title} description={`${tallyOf(batch)}.`} footer={footer} onClose={() => dismiss(batch)}>
      <Leftovers batch={batch} />
    </Dialog>
  );
}

function Progress({ batch }: { batch: Batch }) {
  const { phase, work, total, done, leftovers, startedMs } = batch;
  if (phase === "waiting") return <p class="muted">Waiting for its turn</p>;
  if (phase === "counting") return <p class="muted">Counting: {plural(total.files, "file")} so far</p>;
  if (phase === "ended") return <p>{tallyOf(batch)}, but did not finish.</p>;
  const handled = done.files + done.folders + leftovers.length;
  const all = Math.max(handled, total.files + total.folders); // Files may have arrived since they were counted.
  const secondsLeft = Math.ceil((((Date.now() - startedMs) / 1000) * (all - handled)) / handled);
  return (
    <>
      <Meter progress label={visibleText(work.title)} value={handled} max={all} />
      <p class="muted">
        {work.verb} {formatCount(done.files)} of {plural(Math.max(done.files, total.files), "file")}
        {handled > 0 && ` · ${formatDuration(secondsLeft)} left`}
      </p>
      <p class="muted">Keep this tab open. If you stop, no file is lost.</p>
    </>
  );
}

function BatchCard({ batch }: { batch: Batch }) {
  const hasEnded = batch.phase === "ended";
  const stop = () => {
    if (batch.phase === "waiting") dismiss(batch);
    batch.stop();
  };
  return (
    <section class="files-uploads stack tight small" aria-label={visibleText(batch.work.title)}>
      <div class="row nowrap">
        {hasEnded ? (
          <span class="toned tone-warning">
            <Icon name="warning" />
          </span>
        ) : (
          <Spinner />
        )}
        <strong class="grow" role="status" aria-busy={!hasEnded}>
          <Name value={batch.work.title} />
        </strong>
        <Button small onClick={hasEnded ? () => reviewed.set(batch) : stop}>
          {hasEnded ? "Show why" : "Stop"}
        </Button>
      </div>
      <Progress batch={batch} />
    </section>
  );
}

function BatchPanel() {
  useStore(redraws);
  const shown = useStore(reviewed);
  return (
    <>
      {[...batches].map((batch) => batch !== shown && <BatchCard key={batch} batch={batch} />)}
      {shown && <Outcome batch={shown} />}
    </>
  );
}

guardWork(() => [...batches].some(({ phase }) => phase !== "ended"));
