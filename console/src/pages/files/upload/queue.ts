// The uploads of this tab. They live outside the components, so they go on while the user visits other pages. A finished upload
// leaves only its count, and the panel is redrawn on a timer and not for each event.
import { hasStatus } from "../../../api";
import { asError, guardWork, Store } from "../../../lib";
import { toast } from "../../../ui";
import { baseName } from "../keys";
import { announceChange } from "../objects";
import { uploadHeaders } from "./options";
import { CONNECTIONS_MAX, sendFile, type Transfer, withRetries } from "./transfer";

export interface Upload extends Transfer {
  error?: Error;
  stopper?: AbortController;
}

const REDRAW_MS = 250;
const RELIST_MS = 5000;

export const queue = {
  waiting: new Set<Upload>(),
  active: new Set<Upload>(),
  failed: new Set<Upload>(),
  /** Their keys exist, and the user has to decide. */
  conflicts: new Set<Upload>(),
  /** Dropped folders that are still being read. */
  scans: new Set<AbortController>(),
};
/** Canceled and skipped files leave the totals. */
export const totals = { count: 0, bytes: 0, doneCount: 0, doneBytes: 0 };
export const queueChanges = new Store(0);
let isRedrawDue = false;
let relisted = { atMs: 0, doneCount: 0 };

export function isWorking(): boolean {
  return queue.active.size + queue.scans.size > 0;
}

export function isUnfinished(): boolean {
  return totals.doneCount < totals.count || isWorking();
}

function redraw(): void {
  isRedrawDue = false;
  queueChanges.set(queueChanges.value + 1);
  if (totals.doneCount !== relisted.doneCount && (!isWorking() || Date.now() - relisted.atMs > RELIST_MS)) {
    relisted = { atMs: Date.now(), doneCount: totals.doneCount };
    announceChange();
  }
  if (isWorking()) redrawSoon();
}

export function redrawSoon(): void {
  if (!isRedrawDue) setTimeout(redraw, REDRAW_MS);
  isRedrawDue = true;
}

async function discard({ size, multipart, object }: Upload): Promise<void> {
  totals.count--;
  totals.bytes -= size;
  if (!multipart) return;
  await withRetries(() => multipart.abort()).catch((error) =>
    toast(`The parts of “${baseName(object.key)}” that were already sent still take up space. ${asError(error).message}`, "danger"),
  );
}

async function run(upload: Upload): Promise<void> {
  upload.stopper = new AbortController();
  queue.active.add(upload);
  try {
    await sendFile(upload, upload.stopper.signal);
    totals.doneCount++;
    totals.doneBytes += upload.size;
  } catch (error) {
    if (upload.stopper.signal.aborted) await discard(upload);
    else if (hasStatus(error, 412)) queue.conflicts.add(upload);
    else queue.failed.add(Object.assign(upload, { error: asError(error) }));
  }
  queue.active.delete(upload);
  startWaiting();
}

function startWaiting(): void {
  for (const upload of queue.waiting) {
    if (queue.active.size >= CONNECTIONS_MAX) break;
    queue.waiting.delete(upload);
    run(upload);
  }
  redrawSoon();
}

export function enqueue(upload: Upload): void {
  totals.count++;
  totals.bytes += upload.size;
  queue.waiting.add(upload);
  startWaiting();
}

export function retry(uploads: Iterable<Upload>, changed?: Pick<Upload, "mayReplace">): void {
  for (const upload of [...uploads]) {
    if (queue.failed.delete(upload) || queue.conflicts.delete(upload))
      queue.waiting.add(Object.assign(upload, changed, { error: undefined, headers: uploadHeaders(upload.object.bucket) }));
  }
  startWaiting();
}

export function cancel(uploads: Iterable<Upload>): void {
  for (const upload of [...uploads]) {
    if (queue.waiting.delete(upload) || queue.failed.delete(upload) || queue.conflicts.delete(upload)) discard(upload);
    else upload.stopper?.abort();
  }
  redrawSoon();
}

export function cancelAll(): void {
  for (const scan of queue.scans) scan.abort();
  cancel([...queue.waiting, ...queue.active, ...queue.failed, ...queue.conflicts]);
}

export function clearIfFinished(): void {
  if (isUnfinished()) return;
  redraw(); // The list may not have been told of the last files yet.
  Object.assign(totals, { count: 0, bytes: 0, doneCount: 0, doneBytes: 0 });
  relisted.doneCount = 0;
}

guardWork(isUnfinished);
