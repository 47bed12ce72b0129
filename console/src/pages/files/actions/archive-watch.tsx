// The browser does not tell a page how a download ended, and an archive that lacks files looks like any other. So the server is asked.
import { consoleAction } from "../../../api";
import { delay, formatCount, plural, Store, sentence, useStore } from "../../../lib";
import { addPanel } from "../../../shell/panels";
import { Button, Dialog, Notice, toast } from "../../../ui";

interface Outcome {
  state: "unknown" | "running" | "finished" | "cut";
  sent: number;
  missing: number;
  reason: string;
}

const REPORT_NAME = "CAIRN-ERRORS.txt";
const POLL_MS = { first: 250, most: 4000 };
/** The download may not have begun yet, or another gateway may serve it. */
const UNKNOWN_POLLS_MAX = 10;
const incomplete = new Store<(Outcome & { name: string })[]>([]);

function IncompleteArchive() {
  const [archive, ...others] = useStore(incomplete);
  if (!archive) return null;
  const { name, sent, missing, reason } = archive;
  const close = () => incomplete.set(others);
  const footer = (
    <Button variant="primary" onClick={close}>
      OK
    </Button>
  );
  return (
    <Dialog title={`${name} is incomplete`} footer={footer} onClose={close}>
      <Notice tone="danger" title={`It lacks ${formatCount(missing)} of ${plural(sent + missing, "file")}`}>
        The first error was “{sentence(reason)}”
      </Notice>
      <p>
        <code>{REPORT_NAME}</code> in the archive names the missing files. Do not delete the originals.
      </p>
    </Dialog>
  );
}

async function outcomeOf(id: string, signal: AbortSignal): Promise<Outcome | undefined> {
  let unknownCount = 0;
  for (let waitMs = POLL_MS.first; unknownCount < UNKNOWN_POLLS_MAX && !signal.aborted; waitMs = Math.min(2 * waitMs, POLL_MS.most)) {
    await delay(waitMs);
    const outcome = await consoleAction<Outcome>("GetArchiveOutcome", { ArchiveId: id }).catch(() => undefined); // It counts as unknown.
    if (outcome?.state === "finished" || outcome?.state === "cut") return outcome;
    unknownCount = outcome?.state === "running" ? 0 : unknownCount + 1;
  }
  return undefined;
}

/** The signal says that the download did not start, which the user has been told. */
export async function watchArchive(id: string, name: string, signal: AbortSignal): Promise<void> {
  const outcome = await outcomeOf(id, signal);
  if (signal.aborted) return;
  if (!outcome) return toast(`It is not known whether ${name} is complete. It is, unless it contains ${REPORT_NAME}.`, "info");
  if (outcome.state === "cut") return toast(`The download of ${name} was interrupted.`, "danger");
  if (outcome.missing === 0) return;
  incomplete.set([...incomplete.value, { ...outcome, name }]);
  addPanel(IncompleteArchive);
}
