// Sends the requests that keep a Listing filled around the view, one at a time.
import { asError, Store } from "../../../lib";
import type { Folder } from "../keys";
import { Listing, type Range } from "./listing";
import { folderPage } from "./pages";

const AHEAD_ROWS = 800;
const KEPT_ROWS = 5000;
const COUNT_REDRAW_MS = 500;

export class Lister {
  readonly listing = new Listing();
  readonly state = new Store<{ error?: Error; isBusy?: boolean; wantsAll?: boolean }>({ isBusy: false });
  private readonly stopper = new AbortController();
  private view = { first: 0, end: 0 };
  private isRefreshDue = false;
  private updatedMs = 0;

  constructor(
    private readonly start: Folder,
    private readonly showsDeleted: boolean,
  ) {}

  show(first: number, end: number): void {
    this.view = { first, end };
    this.run();
  }

  refresh(): void {
    this.isRefreshDue = true;
    this.update({ error: undefined });
    this.run();
  }

  /** S3 cannot seek to a row, so reaching the end takes one request for each thousand rows. */
  listAll(wantsAll: boolean): void {
    this.update({ wantsAll });
    this.run();
  }

  stop(): void {
    this.stopper.abort();
  }

  private update(changed: Lister["state"]["value"] = {}): void {
    this.updatedMs = Date.now();
    this.state.set({ ...this.state.value, ...changed });
  }

  private nextRange(): Range | undefined {
    const { listing, view } = this;
    if (this.isRefreshDue) listing.markStale();
    this.isRefreshDue = false;
    const first = Math.min(view.first, listing.count);
    listing.keepOnly(first - KEPT_ROWS, view.end + KEPT_ROWS);
    const near = listing.missing(first, view.end) ?? listing.missing(first - AHEAD_ROWS, view.end + AHEAD_ROWS);
    return near ?? (this.state.value.wantsAll ? listing.unseen : undefined);
  }

  private async run(): Promise<void> {
    if (this.state.value.isBusy || this.state.value.error || !this.nextRange()) return;
    this.update({ isBusy: true });
    try {
      for (let range = this.nextRange(); range; range = this.nextRange()) {
        const isCounting = this.state.value.wantsAll && range === this.listing.unseen;
        this.listing.fill(range, await folderPage(this.start, this.showsDeleted, range.after, this.stopper.signal));
        if (!isCounting || Date.now() - this.updatedMs > COUNT_REDRAW_MS) this.update();
      }
    } catch (thrown) {
      this.update({ error: asError(thrown) });
    }
    this.update({ isBusy: false, wantsAll: false });
  }
}
