// Decides where each key of a move or a copy goes, and which of those must be refused. Nothing here calls the server.
import { baseName, keyProblem } from "../keys";

/** A file, or with `isFolder` all keys that start with `from`. */
export interface Leg {
  from: string;
  to: string;
  isFolder?: boolean;
}

export interface Plan {
  sourceBucket: string;
  targetBucket: string;
  legs: Leg[];
}

export function targetKey({ from, to }: Leg, key: string): string {
  return to + key.slice(from.length);
}

export function planProblem({ sourceBucket, targetBucket, legs }: Plan): string | false {
  const targets = new Set<string>();
  for (const { from, to, isFolder } of legs) {
    if (sourceBucket === targetBucket && from === to) return "This is where it already is. Choose another name or folder.";
    if (sourceBucket === targetBucket && isFolder && to.startsWith(from)) return "A folder cannot be moved or copied into itself.";
    if (targets.has(to)) return `Two of the selected items are named “${baseName(to)}”, so they cannot go to one folder.`;
    if (keyProblem(to)) return keyProblem(to);
    targets.add(to);
  }
  return false;
}

/**
 * Returns a test for target keys that are themselves among the sources, as when a/a/a/x moves up to a/a/x. Writing one could replace a
 * file before its own turn, or move a file twice.
 */
export function overlapTest({ sourceBucket, targetBucket, legs }: Plan): (key: string) => boolean {
  if (sourceBucket !== targetBucket) return () => false;
  const files = new Set(legs.filter(({ isFolder }) => !isFolder).map(({ from }) => from));
  const folders = legs.filter(({ isFolder }) => isFolder);
  return (key) => files.has(key) || folders.some(({ from }) => key.startsWith(from));
}
