// The sizes of folders. S3 keeps none, so each is the sum of a listing, which is made only when the user asks for it.
import { Store } from "../../../lib";
import type { Folder } from "../keys";
import { allPages, type Entry } from "../objects";

export interface Size {
  bytes: number;
  fileCount: number;
  isFinal: boolean;
}

interface Subfolder {
  prefix: string;
  size: Size;
}

/** The sizes of further subfolders are not kept. */
const SUBFOLDERS_MAX = 50_000;
const REDRAW_MS = 400;

export class FolderSizes {
  readonly redraws = new Store(0);
  private sizes = new Map<string, Size>();
  private stopper = new AbortController();
  private redrawnMs = 0;

  constructor(private readonly folder: Folder) {}

  of(prefix: string): Size | undefined {
    return this.sizes.get(prefix);
  }

  bytesOf(entry: Entry): number | undefined {
    return entry.isFolder ? this.of(entry.key)?.bytes : entry.size;
  }

  /** Ends all calculations, and forgets their unfinished sums. */
  stop(): void {
    this.stopper.abort();
    this.stopper = new AbortController();
    this.sizes = new Map([...this.sizes].filter(([, { isFinal }]) => isFinal));
    this.redraw();
  }

  clear(): void {
    this.sizes.clear();
    this.stop();
  }

  /** For the folder on the screen, this also yields the sizes of its subfolders. */
  async calculate(prefix: string): Promise<void> {
    const { signal } = this.stopper;
    const total = this.begin(prefix);
    let subfolder: Subfolder | undefined;
    this.redraw();
    try {
      for await (const entries of allPages({ bucket: this.folder.bucket, prefix }, false, signal)) {
        signal.throwIfAborted();
        for (const entry of entries) {
          if (prefix === this.folder.prefix) subfolder = this.subfolderOf(entry, subfolder);
          count(total, entry);
          if (subfolder) count(subfolder.size, entry);
        }
        if (Date.now() - this.redrawnMs > REDRAW_MS) this.redraw();
      }
    } catch (thrown) {
      if (signal.aborted) return;
      this.stop();
      throw thrown;
    }
    total.isFinal = true;
    if (subfolder) subfolder.size.isFinal = true;
    this.redraw();
  }

  /** The keys of a subfolder are adjacent, so its sum is final when a key outside it follows. */
  private subfolderOf({ key }: Entry, previous: Subfolder | undefined): Subfolder | undefined {
    const prefix = key.slice(0, key.indexOf("/", this.folder.prefix.length) + 1);
    if (previous?.prefix === prefix) return previous;
    if (previous) previous.size.isFinal = true;
    return prefix && this.sizes.size < SUBFOLDERS_MAX ? { prefix, size: this.begin(prefix) } : undefined;
  }

  private begin(prefix: string): Size {
    const size = { bytes: 0, fileCount: 0, isFinal: false };
    this.sizes.set(structuredClone(prefix), size);
    return size;
  }

  private redraw(): void {
    this.redrawnMs = Date.now();
    this.redraws.set(this.redraws.value + 1);
  }
}

function count(size: Size, { key, size: bytes = 0 }: Entry): void {
  size.bytes += bytes;
  if (bytes > 0 || !key.endsWith("/")) size.fileCount++;
}
