/** "#/files/photos?prefix=2026%2F" has the path ["files", "photos"] and the query { prefix: "2026/" }. Any text is safe in both. */
export interface Route {
  path: string[];
  query: Record<string, string | undefined>;
}

/** Parameters that are undefined or empty are left out. */
export function href(path: readonly string[], query: Record<string, string | number | undefined> = {}): string {
  const pairs = Object.entries(query).filter(([, value]) => value !== undefined && value !== "");
  const search = new URLSearchParams(pairs.map(([name, value]) => [name, String(value)])).toString();
  return `#/${path.map(encodeURIComponent).join("/")}${search && `?${search}`}`;
}

function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment; // An address that was typed by hand may have a bare percent sign.
  }
}

export function parseRoute(hash: string): Route {
  const [path = "", ...search] = hash.replace(/^#/, "").split("?");
  return { path: path.split("/").filter(Boolean).map(decodeSegment), query: Object.fromEntries(new URLSearchParams(search.join("?"))) };
}
