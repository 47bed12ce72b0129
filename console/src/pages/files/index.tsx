import type { Route } from "../../lib";
import { BucketChooser } from "./bucket-chooser";
import { FolderView } from "./folder-view";
import { folderOf } from "./keys";
import "./files.css";

/** The route is #/files/BUCKET, with the parameters prefix, search and deleted for the list, and key, version and tab for an object. */
export default function FilesPage({ path: [bucket, ...folders], query }: Route) {
  if (!bucket) return <BucketChooser />;
  const start = query.prefix ?? (query.key && !query.search ? folderOf(query.key) : folders.map((name) => `${name}/`).join(""));
  const prefix = folderOf(start);
  return (
    <FolderView key={`${bucket}/${prefix}`} folder={{ bucket, prefix }} query={{ search: start.slice(prefix.length), ...query, prefix }} />
  );
}
