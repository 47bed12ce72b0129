import type { Entry } from "../objects";

/** macOS writes “é” as two characters, and a keyboard types it as one. */
function folded(text: string): string {
  return text.toLowerCase().normalize().replaceAll("ς", "σ");
}

/**
 * Returns a filter for the pages of a listing without a delimiter. It finds the files and folders whose names contain the text, in any
 * case. A text with a slash is looked for in the whole path of each file below the prefix.
 */
export function nameMatcher(prefix: string, text: string): (entries: Entry[]) => Entry[] {
  const wanted = folded(text);
  let previousKey = "";
  const matchesOf = (entry: Entry): Entry[] => {
    const path = entry.key.slice(prefix.length);
    if (!folded(path).includes(wanted)) return [];
    if (wanted.includes("/")) return path.endsWith("/") ? [] : [entry];
    const names = path.split("/");
    const found: Entry[] = [];
    let key = prefix;
    for (const name of names.slice(0, -1)) {
      key += `${name}/`;
      // The keys of a folder are adjacent, so only the first of them reports it.
      if (folded(name).includes(wanted) && !previousKey.startsWith(key)) found.push({ key, isFolder: true });
    }
    previousKey = entry.key;
    return folded(names.at(-1) ?? "").includes(wanted) ? [...found, entry] : found;
  };
  return (entries) => entries.flatMap(matchesOf);
}
