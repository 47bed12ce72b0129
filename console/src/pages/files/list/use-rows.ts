// Chooses where the rows of the file list come from. A Lister follows the view through a folder of any size, in the order of S3.
// A search, and any other order of a folder that has several pages, need a Scanner.
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { Store, useStore } from "../../../lib";
import type { Folder } from "../keys";
import { changes, type Entry } from "../objects";
import { isWorking } from "../upload/queue";
import { Lister } from "./lister";
import { BY_NAME, comparisonOf, type Order } from "./order";
import { folderPages, searchPages } from "./pages";
import { type Scan, Scanner } from "./scanner";
import type { FolderSizes } from "./sizes";

export interface RowQuery {
  folder: Folder;
  search: string;
  /** The search matches only the start of the names in this folder, which the server can do at once. */
  matchesStart: boolean;
  showsDeleted: boolean;
}

export interface Rows {
  count: number;
  isComplete: boolean;
  error: Error | undefined;
  /** All rows, if they are in memory. */
  whole: Entry[] | undefined;
  /** Undefined while the rows are in the order of S3. */
  order: Order | undefined;
  /** A row that is not in memory is undefined. */
  slice: (first: number, end: number) => (Entry | undefined)[];
  show: (first: number, end: number) => void;
  sort: (order: Order) => void;
  source: Lister | Scanner;
}

const NO_SCAN = new Store<Scan | undefined>(undefined);

function follow(source: Lister | Scanner): () => void {
  const refresh = () => {
    if (source instanceof Lister) source.refresh();
    // Uploads announce changes every few seconds, so a long scan would never end. They announce once more when they are done.
    else if (!isWorking() || source.state.value.phase === "ended") source.start();
  };
  if (source instanceof Lister) source.refresh();
  else source.start();
  const unsubscribe = changes.subscribe(refresh);
  return () => {
    unsubscribe();
    source.stop();
  };
}

export function useRows({ folder, search, matchesStart, showsDeleted }: RowQuery, sizes: FolderSizes): Rows {
  const isDeepSearch = search !== "" && !matchesStart;
  const start = { bucket: folder.bucket, prefix: folder.prefix + search };
  const inputs = [folder.bucket, folder.prefix, search, isDeepSearch, showsDeleted];
  const [order, setOrder] = useState<Order>();
  const compare = order && comparisonOf(order, (entry) => sizes.bytesOf(entry));
  const lister = useMemo(() => new Lister(start, showsDeleted), inputs);
  useStore(lister.state);
  const { listing } = lister;
  const needsScan = isDeepSearch || (order !== undefined && listing.count > 0 && !listing.whole);
  const pages = (signal: AbortSignal) =>
    isDeepSearch ? searchPages(folder, search, showsDeleted, signal) : folderPages(start, showsDeleted, signal);
  const scanner = useMemo(() => (needsScan ? new Scanner(pages, compare) : undefined), [lister, needsScan]);
  const scan = useStore<Scan | undefined>((scanner?.state as typeof NO_SCAN | undefined) ?? NO_SCAN);
  const source = scanner ?? lister;
  useLayoutEffect(() => follow(source), [source]);
  const sizeRedraws = useStore(sizes.redraws);
  const sorted = useMemo(() => listing.whole?.toSorted(compare ?? comparisonOf(BY_NAME)), [listing.whole, order, sizeRedraws]);

  const whole = scan ? scan.entries : sorted;
  return {
    count: scan ? scan.entries.length : listing.count,
    isComplete: scan ? scan.phase !== "running" : listing.isComplete,
    error: scan ? scan.error : lister.state.value.error,
    whole,
    order: order ?? (!scan && sorted ? BY_NAME : undefined),
    slice: (first, end) => whole?.slice(first, end) ?? listing.rows(first, end),
    show: (first, end) => source === lister && lister.show(first, end),
    sort: (wanted) => {
      setOrder(wanted);
      scanner?.sort(comparisonOf(wanted, (entry) => sizes.bytesOf(entry)));
    },
    source,
  };
}
