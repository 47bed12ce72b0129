// The listings behind the file list.
import { hasStatus } from "../../../api";
import { compareKeys, type Folder } from "../keys";
import { allPages, type Entry, listPage } from "../objects";
import type { Page } from "./listing";
import { nameMatcher } from "./matcher";
import type { ScannedPage } from "./scanner";

/** A folder is deleted if only the listing of versions has it. The plain listing has fewer rows, so its page reaches at least as far. */
async function markDeletedFolders({ bucket, prefix }: Folder, after: string, entries: Entry[], signal: AbortSignal): Promise<void> {
  const folders = entries.filter(({ isFolder }) => isFolder);
  if (folders.length === 0) return;
  try {
    const live = await listPage(bucket, false, { prefix, delimiter: "/", "start-after": after || undefined }, signal);
    const liveKeys = new Set(live.entries.map(({ key }) => key));
    for (const folder of folders) folder.isDeleted = !liveKeys.has(folder.key);
  } catch (error) {
    if (!hasStatus(error, 403)) throw error;
  }
}

/** The files and folders whose keys start with the prefix, without what is inside those folders. */
export async function folderPage(start: Folder, showsDeleted: boolean, after: string, signal: AbortSignal): Promise<Page> {
  const query = { prefix: start.prefix, delimiter: "/", [showsDeleted ? "key-marker" : "start-after"]: after || undefined };
  const { entries, next } = await listPage(start.bucket, showsDeleted, query, signal);
  entries.sort((left, right) => compareKeys(left.key, right.key));
  if (showsDeleted) await markDeletedFolders(start, after, entries, signal);
  // An empty object whose key ends with a slash only stands for the folder itself.
  const shown = entries.filter((entry) => entry.isFolder || (!entry.isOld && (entry.size || !entry.key.endsWith("/"))));
  return { entries: shown, last: next && entries.at(-1)?.key };
}

export async function* folderPages(start: Folder, showsDeleted: boolean, signal: AbortSignal): AsyncGenerator<ScannedPage> {
  for (let after: string | undefined = ""; after !== undefined;) {
    const { entries, last }: Page = await folderPage(start, showsDeleted, after, signal);
    yield { entries, examinedCount: entries.length };
    after = last;
  }
}

export async function* searchPages(folder: Folder, text: string, showsDeleted: boolean, signal: AbortSignal): AsyncGenerator<ScannedPage> {
  const matches = nameMatcher(folder.prefix, text);
  for await (const entries of allPages(folder, showsDeleted, signal)) {
    const current = entries.filter(({ isOld }) => !isOld);
    yield { entries: matches(current), examinedCount: current.length };
  }
}
