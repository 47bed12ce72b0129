// Runs one task for each of many files, a few at a time, and remembers the files that it could not change.
import { asError } from "../../../lib";
import { CONNECTIONS_MAX } from "../upload/transfer";
import type { Amount } from "./deletions";

export interface Attempt {
  mayReplace: boolean;
  signal: AbortSignal;
}

export interface Task {
  key: string;
  /** It is set for a copy that `problemWith` judges in advance. */
  copiedBytes?: number;
  run: (attempt: Attempt) => Promise<void>;
}

export interface Work {
  title: string;
  /** A past participle, such as "Moved". */
  verb: string;
  /** The bucket that is written to. */
  bucket: string;
  /** It is called twice: to count the tasks, and to run them. */
  tasks: (signal: AbortSignal) => AsyncIterable<Task>;
  /** How many tasks run at once, if they share requests. */
  width?: number;
  /** Why none of the tasks may run. */
  problemWith?: (copies: Amount) => Promise<string | false>;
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
const STOPPED = new Error("You stopped before its turn.");
const STOPPED_EARLY = new Error("You stopped before the first file.");

const kindOf = ({ key }: Task) => (key.endsWith("/") ? "folders" : "files");

export class Batch {
  phase: "waiting" | "counting" | "running" | "ended" = "waiting";
  /** An object whose key ends with a slash only stands for a folder. */
  readonly total = { files: 0, folders: 0 };
  readonly done = { files: 0, folders: 0 };
  leftovers: Leftover[] = [];
  /** Why no task was run. */
  refusal?: Error;
  /** Why files may remain that are not among the leftovers. */
  gap?: Error;
  startedMs = 0;
  private stopper = new AbortController();

  constructor(readonly work: Work) {}

  /** The files in progress are finished, and the others become leftovers. */
  stop(): void {
    this.stopper.abort();
    if (this.phase === "waiting") this.refuse(STOPPED_EARLY);
  }

  async start(): Promise<void> {
    if (this.phase !== "waiting") return;
    try {
      await this.count();
    } catch (thrown) {
      return this.refuse(this.stopper.signal.aborted ? STOPPED_EARLY : asError(thrown));
    }
    // The listing goes on after a stop, to name the files that remain.
    await this.run(this.work.tasks(new AbortController().signal)[Symbol.asyncIterator]());
  }

  private refuse(reason: Error): void {
    this.refusal = reason;
    this.phase = "ended";
  }

  private async count(): Promise<void> {
    this.phase = "counting";
    const copies = { count: 0, bytes: 0 };
    for await (const task of this.work.tasks(this.stopper.signal)) {
      this.total[kindOf(task)]++;
      if (task.copiedBytes === undefined) continue;
      copies.count++;
      copies.bytes += task.copiedBytes;
    }
    const problem = await this.work.problemWith?.(copies);
    if (problem) throw new Error(problem);
    this.stopper.signal.throwIfAborted();
  }

  private async run(tasks: AsyncIterator<Task> | Iterator<Task>, mayReplace = false): Promise<void> {
    this.stopper = new AbortController();
    this.phase = "running";
    this.startedMs = Date.now();
    const runTasks = () =>
      this.runTasks(tasks, { mayReplace, signal: this.stopper.signal }).catch((thrown) => {
        this.gap = asError(thrown);
      });
    await Promise.all(Array.from({ length: this.work.width ?? CONNECTIONS_MAX }, runTasks));
    this.phase = "ended";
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

  private async runTasks(tasks: AsyncIterator<Task> | Iterator<Task>, attempt: Attempt): Promise<void> {
    for (let next = await tasks.next(); !next.done; next = await tasks.next()) {
      if (this.leftovers.length >= LEFTOVERS_MAX) throw new Error("There are too many to list.");
      try {
        attempt.signal.throwIfAborted();
        await next.value.run(attempt);
        this.done[kindOf(next.value)]++;
      } catch (thrown) {
        this.leftovers.push({ task: next.value, error: thrown === attempt.signal.reason ? STOPPED : asError(thrown) });
      }
    }
  }
}
