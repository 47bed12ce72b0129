// Runs one task for each of many files, a few at a time, and remembers the files that it could not change.
import { asError, Store } from "../../../lib";
import { CONNECTIONS_MAX } from "../upload/transfer";

export interface Attempt {
  mayReplace: boolean;
  signal: AbortSignal;
}

export interface Task {
  key: string;
  run: (attempt: Attempt) => Promise<void>;
}

export interface Leftover {
  task: Task;
  error: Error;
}

export class NameTaken extends Error {
  constructor() {
    super("The destination already has a file with this name.");
  }
}

/** With this many, the batch ends. */
export const LEFTOVERS_MAX = 10_000;
const REDRAW_MS = 250;
const STOPPED = new Error("You stopped before its turn.");

export class Batch {
  readonly phase = new Store<"new" | "running" | "ended">("new");
  readonly redraws = new Store(0);
  /** An object whose key ends with a slash only stands for a folder. */
  readonly done = { files: 0, folders: 0 };
  leftovers: Leftover[] = [];
  /** Why files may remain that are not among the leftovers. */
  gap?: Error;
  private stopper = new AbortController();

  /** The files in progress are finished, and the others become leftovers. */
  stop(): void {
    this.stopper.abort();
  }

  async run(tasks: AsyncIterator<Task> | Iterator<Task>, mayReplace = false): Promise<void> {
    this.stopper = new AbortController();
    this.phase.set("running");
    const timer = setInterval(() => this.redraws.set(this.redraws.value + 1), REDRAW_MS);
    const work = () =>
      this.work(tasks, { mayReplace, signal: this.stopper.signal }).catch((thrown) => {
        this.gap = asError(thrown);
      });
    await Promise.all(Array.from({ length: CONNECTIONS_MAX }, work));
    clearInterval(timer);
    this.phase.set("ended");
  }

  /** Runs those leftovers again whose names were taken, and lets them replace what is there. */
  replace(): Promise<void> {
    const tasks = this.conflicts.map(({ task }) => task);
    this.leftovers = this.leftovers.filter(({ error }) => !(error instanceof NameTaken));
    return this.run(tasks.values(), true);
  }

  get conflicts(): Leftover[] {
    return this.leftovers.filter(({ error }) => error instanceof NameTaken);
  }

  private async work(tasks: AsyncIterator<Task> | Iterator<Task>, attempt: Attempt): Promise<void> {
    for (let next = await tasks.next(); !next.done; next = await tasks.next()) {
      if (this.leftovers.length >= LEFTOVERS_MAX) throw new Error("There are too many to list.");
      try {
        attempt.signal.throwIfAborted();
        await next.value.run(attempt);
        this.done[next.value.key.endsWith("/") ? "folders" : "files"]++;
      } catch (thrown) {
        this.leftovers.push({ task: next.value, error: thrown === attempt.signal.reason ? STOPPED : asError(thrown) });
      }
    }
  }
}
