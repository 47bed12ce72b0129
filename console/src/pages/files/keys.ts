// Object keys, seen as the paths of files and folders.
import { href } from "../../lib/route";

export interface Folder {
  bucket: string;
  /** Empty, or ends with a slash. */
  prefix: string;
}

export interface ObjectId {
  bucket: string;
  key: string;
  versionId?: string;
}

const KEY_BYTES_MAX = 1024;

export function folderOf(key: string): string {
  return key.slice(0, key.lastIndexOf("/") + 1);
}

/** The folder between two adjacent slashes has no name, and is shown as a slash. */
export function nameBelow(prefix: string, key: string): string {
  return key.slice(prefix.length).replace(/\/$/, "") || "/";
}

/** The folder that holds this file or folder. */
export function parentOf(key: string): string {
  return folderOf(key.slice(0, -1));
}

export function baseName(key: string): string {
  return nameBelow(parentOf(key), key);
}

export function folderName({ bucket, prefix }: Folder): string {
  return prefix ? baseName(prefix) : bucket;
}

export function folderHref({ bucket, prefix }: Folder): string {
  return href(["files", bucket], { prefix });
}

/** Reads BUCKET/FOLDER as a user types it, with or without s3:// and a final slash. */
export function parsePath(path: string): Folder {
  const [bucket = "", ...folders] = path
    .trim()
    .replace(/^(s3:\/)?\/|\/$/g, "")
    .split("/");
  return { bucket, prefix: folders.map((name) => `${name}/`).join("") };
}

/** S3 accepts such names, but file systems and browsers do not. */
export function hasOddSegment(path: string): boolean {
  return path.split("/").some((segment) => ["", ".", ".."].includes(segment));
}

export function keyProblem(key: string): string | false {
  return new TextEncoder().encode(key).length > KEY_BYTES_MAX && "A name, together with its folders, can have at most 1,024 bytes.";
}

/** The order of S3, which is that of UTF-8. JavaScript's own order differs for characters such as emoji. */
export function compareKeys(left: string, right: string): number {
  let at = 0;
  while (at < left.length && left.charCodeAt(at) === right.charCodeAt(at)) at++;
  return (left.codePointAt(at) ?? -1) - (right.codePointAt(at) ?? -1);
}

/** Drops whatever is inside one of the folders. The results of a search can include both. */
export function outermost<Item extends { key: string; isFolder?: boolean }>(items: Item[]): Item[] {
  const kept: Item[] = [];
  for (const item of [...items].sort((left, right) => compareKeys(left.key, right.key))) {
    const last = kept.at(-1);
    if (!last?.isFolder || !item.key.startsWith(last.key)) kept.push(item);
  }
  return kept;
}

/** Listings and job reports encode keys as a form does. */
export function decodeKey(encoded: string): string {
  return decodeURIComponent(encoded.replaceAll("+", " "));
}

export function arnOf(bucket: string, key?: string): string {
  return `arn:aws:s3:::${bucket}${key === undefined ? "" : `/${key}`}`;
}
