import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Admin, admin, type Query } from "../../api";
import { asError } from "../../lib";

export type Found = Admin["AuditPage"];

const BATCH_RECORDS = 100;

function append(found: Found, page: Found): Found {
  return {
    ...found,
    next: page.next,
    records: [...found.records, ...page.records],
    silent: [...found.silent, ...page.silent],
    lost: found.lost + page.lost,
    unreadable: found.unreadable + page.unreadable,
    skipped_files: Math.max(found.skipped_files, page.skipped_files),
  };
}

/** One search, for the life of the component. A page may be empty, so it goes on until a batch is full, the log ends, or it is stopped. */
export function useAuditSearch(filters: Query) {
  const [found, setFound] = useState<Found>();
  const [error, setError] = useState<Error>();
  const [isRunning, setRunning] = useState(true);
  const running = useRef<AbortController>(null);
  const readBatch = async (signal: AbortSignal) => {
    let all = found;
    const wanted = (all?.records.length ?? 0) + BATCH_RECORDS;
    do {
      const page = await admin.get("audit", { ...filters, limit: BATCH_RECORDS, after: all?.next ?? undefined }, signal);
      signal.throwIfAborted();
      all = all ? append(all, page) : page;
      setFound(all);
    } while (all.next !== null && all.records.length < wanted);
  };
  const proceed = async () => {
    running.current = new AbortController();
    const { signal } = running.current;
    setError(undefined);
    setRunning(true);
    await readBatch(signal).catch((thrown) => signal.aborted || setError(asError(thrown)));
    if (!signal.aborted) setRunning(false);
  };
  const stop = () => {
    running.current?.abort();
    setRunning(false);
  };
  useLayoutEffect(() => {
    proceed();
    return () => running.current?.abort();
  }, []);
  return { found, error, isRunning, proceed, stop };
}
