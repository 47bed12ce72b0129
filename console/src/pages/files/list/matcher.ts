import type { Entry } from "../objects";

/** Accents are dropped. That also hides that macOS writes “é” as two characters, and a keyboard types it as one. */
function folded(text: string): string {
  return text
    .toLowerCase()
    .normalize("NFD")
    .replace(/[\u0300-\u036f]/g, "")
    .normalize()
    .replaceAll("ς", "σ");
}

/** Whether the name is these pieces with anything between them. A regular expression could take exponential time. */
function fitsPattern(name: string, [first = "", ...others]: string[]): boolean {
  const last = others.pop();
  if (last === undefined || !name.startsWith(first)) return false;
  let end = first.length;
  for (const piece of others) {
    const at = name.indexOf(piece, end);
    if (at < 0) return false;
    end = at + piece.length;
  }
  return name.slice(end).endsWith(last);
}

/**
 * Returns a filter for the pages of a listing without a delimiter. It finds the files and folders whose names contain the text, in any
 * case and with any accents, or fit it as a pattern such as *.jpg. A text with a slash is compared with the whole path of each file below
 * the prefix.
 */
export function nameMatcher(prefix: string, text: string): (entries: Entry[]) => Entry[] {
  const wanted = folded(text);
  const pieces = wanted.split("*");
  const fits = (name: string) => name.includes(wanted) || fitsPattern(name, pieces);
  let previousKey = "";
  const matchesOf = (entry: Entry): Entry[] => {
    const path = entry.key.slice(prefix.length);
    const foldedPath = folded(path);
    if (!pieces.every((piece) => foldedPath.includes(piece))) return [];
    if (wanted.includes("/")) return path.endsWith("/") || !fits(foldedPath) ? [] : [entry];
    const names = path.split("/");
    const found: Entry[] = [];
    let key = prefix;
    for (const name of names.slice(0, -1)) {
      key += `${name}/`;
      // The keys of a folder are adjacent, so only the first of them reports it.
      if (fits(folded(name)) && !previousKey.startsWith(key)) found.push({ key, isFolder: true });
    }
    previousKey = entry.key;
    return !path.endsWith("/") && fits(folded(names.at(-1) ?? "")) ? [...found, entry] : found;
  };
  return (entries) => entries.flatMap(matchesOf);
}
