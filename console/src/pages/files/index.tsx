import type { Route } from "../../lib";
import { BucketChooser } from "./bucket-chooser";
import { FolderView } from "./folder-view";
import { folderOf } from "./keys";
import "./files.css";

/** The route is #/files/BUCKET. The list has the parameters prefix, search, match and deleted, and an object key, version and tab. */
export default function FilesPage({ path: [bucket, ...folders], query }: Route) {
  if (!bucket) return <BucketChooser />;
  const start = query.prefix ?? (query.key && !query.search ? folderOf(query.key) : folders.map((name) => `${name}/`).join(""));
  const prefix = folderOf(start);
  const rest = start.length > prefix.length && { search: start.slice(prefix.length), match: "start" };
  return <FolderView key={`${bucket}/${prefix}`} folder={{ bucket, prefix }} query={{ ...rest, ...query, prefix }} />;
}
