// Reads a listing to its end, for what S3 cannot do itself: finding any part of a name, and sorting. Memory stays bounded.
import { asError, Store } from "../../../lib";
import type { Entry } from "../objects";
import { type Comparison, Shortlist } from "./order";

export interface ScannedPage {
  entries: Entry[];
  /** How many keys were examined to find them. */
  examinedCount: number;
}

export interface Scan {
  phase: "running" | "stopped" | "failed" | "ended";
  entries: Entry[];
  examinedCount: number;
  /** There are more entries than can be kept. */
  isCut?: boolean;
  error?: Error;
}

export const SCANNED_ROWS_MAX = 50_000;
const REDRAW_MS = 400;

export class Scanner {
  readonly state = new Store<Scan>({ phase: "running", entries: [], examinedCount: 0 });
  private stopper = new AbortController();
  private shortlist = new Shortlist(SCANNED_ROWS_MAX);
  private examinedCount = 0;

  constructor(
    private readonly pages: (signal: AbortSignal) => AsyncIterable<ScannedPage>,
    private compare?: Comparison,
  ) {}

  /** What was found stays. */
  stop(): void {
    this.stopper.abort();
    if (this.state.value.phase === "running") this.publish({ phase: "stopped" });
  }

  sort(compare: Comparison): void {
    this.compare = compare;
    if (this.shortlist.isCut) {
      this.start(); // The entries that were dropped may come first now.
      return;
    }
    this.shortlist.reorder(compare);
    this.publish({});
  }

  async start(): Promise<void> {
    this.stopper.abort();
    this.stopper = new AbortController();
    const { signal } = this.stopper;
    this.shortlist = new Shortlist(SCANNED_ROWS_MAX, this.compare);
    this.examinedCount = 0;
    // The old entries stay until the first page replaces them, so the view does not flicker.
    this.state.set({ phase: "running", entries: this.state.value.entries, examinedCount: 0 });
    try {
      await this.read(signal);
    } catch (thrown) {
      if (!signal.aborted) this.publish({ phase: "failed", error: asError(thrown) });
    }
  }

  private async read(signal: AbortSignal): Promise<void> {
    let publishedMs = 0;
    for await (const page of this.pages(signal)) {
      signal.throwIfAborted();
      this.examinedCount += page.examinedCount;
      this.shortlist.add(structuredClone(page.entries));
      if (this.shortlist.isCut && !this.compare) break;
      const isFirstMatch = page.entries.length > 0 && this.state.value.entries.length === 0;
      if (!isFirstMatch && Date.now() - publishedMs < REDRAW_MS) continue;
      this.publish({});
      publishedMs = Date.now();
    }
    signal.throwIfAborted();
    this.publish({ phase: "ended" });
  }

  private publish(changed: Partial<Scan>): void {
    const entries = this.shortlist.settle();
    this.state.set({ ...this.state.value, entries, examinedCount: this.examinedCount, isCut: this.shortlist.isCut, ...changed });
  }
}
