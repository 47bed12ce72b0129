import type { Entry } from "../objects";

export interface Order {
  column: "Name" | "Size" | "Modified";
  sign: number;
}

export type Comparison = (left: Entry, right: Entry) => number;

export const BY_NAME: Order = { column: "Name", sign: 1 };
const collator = new Intl.Collator("en", { numeric: true });

/** Folders come first in either direction. */
export function comparisonOf({ column, sign }: Order, bytesOf = (entry: Entry) => entry.size): Comparison {
  const compare: Comparison = {
    Name: (left: Entry, right: Entry) => collator.compare(left.key, right.key),
    Size: (left: Entry, right: Entry) => (bytesOf(left) ?? 0) - (bytesOf(right) ?? 0),
    // These times are in ISO 8601, so their order is that of their text.
    Modified: ({ modified: left = "" }: Entry, { modified: right = "" }: Entry) => Number(left > right) - Number(left < right),
  }[column];
  return (left, right) => Number(!left.isFolder) - Number(!right.isFolder) || sign * compare(left, right);
}

/** Keeps the first entries, in some order, of any number. Without an order it keeps those that came first. */
export class Shortlist {
  private kept: Entry[] = [];
  private added: Entry[] = [];
  /** Some entries were dropped. */
  isCut = false;

  constructor(
    private readonly countMax: number,
    private compare?: Comparison,
  ) {}

  add(entries: Entry[]): void {
    const last = this.kept[this.countMax - 1];
    for (const entry of entries) {
      if (last && (this.compare?.(entry, last) ?? 0) >= 0) this.isCut = true;
      else this.added.push(entry);
    }
    if (this.added.length > this.countMax) this.settle();
  }

  /** It is valid only while nothing was dropped. */
  reorder(compare: Comparison): void {
    this.compare = compare;
    this.kept = this.kept.toSorted(compare);
  }

  /** Sorting is costly, so it waits until the entries are needed. */
  settle(): Entry[] {
    if (this.added.length === 0) return this.kept;
    const all = this.kept.concat(this.added);
    if (this.compare) all.sort(this.compare);
    this.isCut ||= all.length > this.countMax;
    this.kept = all.slice(0, this.countMax);
    this.added = [];
    return this.kept;
  }
}
