import { useState } from "preact/hooks";
import { formatBytes, formatTime, plural, useLoad } from "../../../lib";
import { FormDialog, Loaded, Notice, Select } from "../../../ui";
import { baseName } from "../keys";
import { type Amount, type DeletedSince, deletionsOf } from "./deletions";
import { deletedMsOf, historiesOf, quotaProblem, restoreSince, type Scope, whyCopied } from "./restore";

const CHOICES_MAX = 50;

export function restoreTitle({ entries: [only, second] }: Scope): string {
  return `Restore ${only?.key && !second ? baseName(only.key) : "deleted files"}`;
}

/** The latest deletions, and the first one, which stands for all. `copied` is the latest deletion that only a copy undoes. */
async function readDeletions(scope: Scope, signal: AbortSignal) {
  let copied = { untilMs: -1, reason: "" };
  const bySecond = new Map<number, Amount>();
  for await (const history of historiesOf(scope, signal)) {
    const deletedMs = deletedMsOf(history);
    if (deletedMs === undefined) continue;
    const reason = whyCopied(scope, history);
    if (reason && deletedMs > copied.untilMs) copied = { untilMs: deletedMs, reason };
    const second = Math.floor(deletedMs / 1000);
    const { count = 0, bytes = 0 } = bySecond.get(second) ?? {};
    bySecond.set(second, { count: count + 1, bytes: bytes + (history.version?.size ?? 0) });
  }
  const all = deletionsOf(bySecond).filter((_, index, { length }) => index < CHOICES_MAX || index === length - 1);
  return { all, copied };
}

function labelOf({ count, sinceMs }: DeletedSince, index: number, all: DeletedSince[]): string {
  const files = plural(count, "file");
  if (index === 0) return `The last deletion (${files})`;
  if (index === all.length - 1) return `All deleted files (${files})`;
  return `All since ${formatTime(sinceMs)} (${files})`;
}

/** A folder may also hold files that were deleted or renamed long before, so only its last deletion is chosen at first. */
export function RestoreDialog({ scope, onDone, onClose }: { scope: Scope; onDone: () => void; onClose: () => void }) {
  const [choice, setChoice] = useState("0");
  const deletions = useLoad((signal) => readDeletions(scope, signal), []);
  const chosen = deletions.data?.all[Number(choice)];
  const isCopied = chosen && chosen.sinceMs <= (deletions.data?.copied.untilMs ?? -1);
  const problem = useLoad(async (signal) => isCopied && chosen && quotaProblem(scope, chosen, signal), [chosen]).data;
  const submit = () => {
    if (!chosen) return;
    restoreSince(restoreTitle(scope), scope, chosen.sinceMs);
    onDone();
  };
  const choose = ({ all }: { all: DeletedSince[] }) => {
    if (!chosen) return <p>There are no deleted files to restore.</p>;
    const options = all.map((deletion, index) => ({ value: String(index), label: labelOf(deletion, index, all) }));
    return (
      <>
        {all.length > 1 && <Select label="Files to restore" options={options} value={choice} onChange={setChoice} />}
        <p>
          <strong>
            {plural(chosen.count, "file")} ({formatBytes(chosen.bytes)})
          </strong>
          , deleted {choice === "0" ? "on" : "since"} {formatTime(chosen.sinceMs)}, will be restored.{" "}
          {isCopied
            ? `${deletions.data?.copied.reason}, so the files are copied. The copies get today's date, and count toward quotas.`
            : "They keep their dates, and take no further space."}
        </p>
      </>
    );
  };
  return (
    <FormDialog
      title={restoreTitle(scope)}
      description="Deleted files, also in subfolders, get their last contents back. Files that exist now are not changed."
      submitLabel="Restore"
      disabled={!chosen || Boolean(problem)}
      onSubmit={submit}
      onClose={onClose}
    >
      <Loaded load={deletions}>{choose}</Loaded>
      {problem && <Notice tone="danger">{problem}</Notice>}
    </FormDialog>
  );
}
