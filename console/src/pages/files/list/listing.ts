// The rows of a folder of any size. It is a chain of key ranges, of which only those near the view keep their entries. The others keep
// their first key and their count, so any of them can be listed again with one request.
import { compareKeys } from "../keys";
import type { Entry } from "../objects";

export interface Range {
  /** It has the keys after this one, up to and including the next range's `after`. */
  after: string;
  count: number;
  entries?: Entry[];
  isFresh?: boolean;
}

export interface Page {
  entries: Entry[];
  /** The last key that the page covers, unless it reaches the end of the folder. */
  last?: string;
}

export class Listing {
  private ranges: Range[] = [{ after: "", count: 0 }];
  /** The end of the folder has been seen, so `count` is its size. */
  isComplete = false;
  count = 0;

  /** The ranges that touch these rows, each with the number of its first row. */
  private touching(first: number, end: number): [Range, number][] {
    const found: [Range, number][] = [];
    let start = 0;
    for (const range of this.ranges) {
      if (start > end) break;
      if (start + range.count >= first) found.push([range, start]);
      start += range.count;
    }
    return found;
  }

  /** A row that is not in memory is undefined. */
  rows(first: number, end: number): (Entry | undefined)[] {
    return this.touching(first, end).flatMap(([{ entries, count }, start]) =>
      (entries ?? Array<undefined>(count).fill(undefined)).slice(Math.max(0, first - start), end - start),
    );
  }

  /** All entries, if the folder fits in one page. */
  get whole(): Entry[] | undefined {
    return this.ranges.length === 1 ? this.ranges[0]?.entries : undefined;
  }

  /** The range that continues the listing. */
  get unseen(): Range | undefined {
    return this.isComplete ? undefined : this.ranges.at(-1);
  }

  /** The first range that must be listed to show these rows. */
  missing(first: number, end: number): Range | undefined {
    return this.touching(first, end).find(([range]) => !range.isFresh)?.[0];
  }

  /** The page was listed after `range.after`. If the folder has changed, it may end before or beyond the end of that range. */
  fill(range: Range, { entries, last }: Page): void {
    const index = this.ranges.indexOf(range);
    const rest = last === undefined ? [] : this.rangesAfter(last, entries);
    if (last === undefined || rest.length === 1) this.isComplete = last === undefined || (this.isComplete && range !== this.ranges.at(-1));
    this.ranges = [...this.ranges.slice(0, index), { after: range.after, count: entries.length, entries, isFresh: true }, ...rest];
    this.count = this.ranges.reduce((sum, { count }) => sum + count, 0);
  }

  private rangesAfter(last: string, listed: Entry[]): Range[] {
    const [cut, ...rest] = this.ranges.slice(this.ranges.findLastIndex(({ after }) => compareKeys(after, last) <= 0)) as [
      Range,
      ...Range[],
    ];
    const entries = cut.entries?.filter(({ key }) => compareKeys(key, last) > 0);
    const taken = listed.filter(({ key }) => compareKeys(key, cut.after) > 0).length;
    return [{ ...cut, after: last, entries, count: entries?.length ?? Math.max(0, cut.count - taken) }, ...rest];
  }

  keepOnly(first: number, end: number): void {
    const kept = new Set(this.touching(first, end).map(([range]) => range));
    for (const range of this.ranges) if (range.entries && !kept.has(range)) Object.assign(range, { entries: undefined, isFresh: false });
  }

  /** The old rows stay until new ones replace them, so the view does not jump. */
  markStale(): void {
    for (const range of this.ranges) range.isFresh = false;
  }
}
