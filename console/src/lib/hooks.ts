import { useCallback, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { Store, useStore } from "./store";

export interface Load<T> {
  /** The last result. It stays during a reload and after a failed one, and is cleared when the inputs change. */
  data: T | undefined;
  error: Error | undefined;
  loading: boolean;
  reload: () => Promise<void>;
}

export interface Action<Args extends unknown[]> {
  /** Resolves to whether the action succeeded. It never rejects, and does nothing while an earlier run is busy. */
  run: (...args: Args) => Promise<boolean>;
  busy: boolean;
  error: Error | undefined;
  reset: () => void;
}

type Loader<T> = (signal: AbortSignal) => Promise<T>;

export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

/** A function with a fixed identity that calls the callback of the latest render. */
export function useLatest<Args extends unknown[], Result>(callback: (...args: Args) => Result): (...args: Args) => Result {
  const latest = useRef(callback);
  latest.current = callback;
  return useCallback((...args: Args) => latest.current(...args), []);
}

/** Loads now, and again when one of the inputs changes. The result of a superseded load is dropped. */
export function useLoad<T>(loader: Loader<T>, inputs: readonly unknown[]): Load<T> {
  const state = useMemo(() => new Store<Omit<Load<T>, "reload">>({ data: undefined, error: undefined, loading: true }), inputs);
  const running = useRef<AbortController>(null);
  const reload = useLatest(async () => {
    running.current?.abort();
    running.current = new AbortController();
    const { signal } = running.current;
    state.set({ ...state.value, loading: true });
    try {
      const data = await loader(signal);
      if (!signal.aborted) state.set({ data, error: undefined, loading: false });
    } catch (thrown) {
      if (!signal.aborted) state.set({ data: state.value.data, error: asError(thrown), loading: false });
    }
  });
  // A new state means that the inputs have changed.
  useLayoutEffect(() => {
    reload();
    return () => running.current?.abort();
  }, [state]);
  return { ...useStore(state), reload };
}

/** useLoad(), repeated while the tab is visible. Loads never overlap. An interval of 0 pauses it. */
export function usePoll<T>(loader: Loader<T>, inputs: readonly unknown[], intervalMs = 5000): Load<T> {
  const load = useLoad(loader, inputs);
  const poll = useLatest(() => {
    if (!document.hidden && !load.loading) load.reload();
  });
  useLayoutEffect(() => {
    if (intervalMs === 0) return;
    const timer = setInterval(poll, intervalMs);
    document.addEventListener("visibilitychange", poll);
    return () => {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", poll);
    };
  }, [intervalMs, poll]);
  return load;
}

/** The caller shows `error`. Button, Menu, Form and confirm() do that by themselves, so most pages do not need this. */
export function useAction<Args extends unknown[]>(action: (...args: Args) => unknown): Action<Args> {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<Error>();
  const run = useLatest(async (...args: Args) => {
    if (busy) return false;
    setBusy(true);
    setError(undefined);
    try {
      await action(...args);
      return true;
    } catch (thrown) {
      setError(asError(thrown));
      return false;
    } finally {
      setBusy(false);
    }
  });
  return { run, busy, error, reset: () => setError(undefined) };
}

export function useDebounced<T>(value: T, delayMs = 250): T {
  const [settled, setSettled] = useState(value);
  useLayoutEffect(() => {
    const timer = setTimeout(() => setSettled(value), delayMs);
    return () => clearTimeout(timer);
  }, [value, delayMs]);
  return settled;
}
