// Shows the progress of a Batch, and afterwards the files that it left.
import { useLayoutEffect, useState } from "preact/hooks";
import { plural, saveText, useStore, useUnsaved, visibleText } from "../../../lib";
import { Button, Dialog, Name, Notice, Spinner, Table, toast } from "../../../ui";
import { compareKeys } from "../keys";
import { announceChange } from "../objects";
import { confirmReplace } from "../upload/replace";
import { Batch, type Leftover, type Task } from "./batch";

interface BatchProps {
  title: string;
  /** A past participle, such as "Moved". */
  verb: string;
  /** The bucket that is written to. */
  bucket: string;
  tasks: (signal: AbortSignal) => AsyncIterator<Task>;
  /** Every file was changed, or the user has seen the list of the others. */
  onDone: () => void;
}

const PAGE_ROWS = 8;

function saveList(leftovers: Leftover[]): void {
  saveText("remaining-files.txt", leftovers.map(({ task, error }) => `${visibleText(task.key)}\t${error.message}\n`).join(""));
}

function Leftovers({ batch, verb }: { batch: Batch; verb: string }) {
  const { leftovers, gap } = batch;
  const state = `not ${verb.toLowerCase()}`;
  return (
    <>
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

export function BatchDialog({ title, verb, bucket, tasks, onDone }: BatchProps) {
  const [batch] = useState(() => new Batch());
  const [closer] = useState(() => new AbortController());
  const isRunning = useStore(batch.phase) !== "ended";
  useStore(batch.redraws);
  useUnsaved(isRunning);
  const tally = () => {
    const { files, folders } = batch.done;
    return `${verb} ${files === 0 && folders > 0 ? plural(folders, "folder") : plural(files, "file")}`;
  };
  const finish = () => {
    announceChange();
    if (batch.leftovers.length > 0 || batch.gap || closer.signal.aborted) return;
    toast(`${tally()}.`);
    onDone();
  };
  useLayoutEffect(() => {
    batch.run(tasks(closer.signal)).then(finish);
    return () => {
      closer.abort();
      batch.stop();
    };
  }, []);

  if (isRunning)
    return (
      <Dialog title={title} footer={<Button onClick={() => batch.stop()}>Stop</Button>}>
        <p class="row" role="status">
          <Spinner /> {tally()} so far.
        </p>
        <p class="muted">Keep this tab open. If you stop, no file is lost.</p>
      </Dialog>
    );
  const conflictCount = batch.conflicts.length;
  const replace = async () => (await confirmReplace([bucket], conflictCount)) && batch.replace().then(finish);
  const footer = (
    <>
      {batch.leftovers.length > 0 && (
        <Button icon="download" onClick={() => saveList(batch.leftovers)}>
          Save the list
        </Button>
      )}
      {conflictCount > 0 && <Button onClick={replace}>Replace {plural(conflictCount, "existing file")}</Button>}
      <Button variant="primary" onClick={onDone}>
        Done
      </Button>
    </>
  );
  return (
    <Dialog wide title={title} description={`${tally()}.`} footer={footer} onClose={onDone}>
      <Leftovers batch={batch} verb={verb} />
    </Dialog>
  );
}
