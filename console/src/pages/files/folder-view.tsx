import { useState } from "preact/hooks";
import { readVersioning } from "../../api";
import { href, navigate, type Route, useLoad, useStore } from "../../lib";
import { Badge, Button, type Crumb, Menu, PageHeader } from "../../ui";
import { downloadFolder } from "./actions/download";
import { NewFolderDialog } from "./actions/new-folder";
import { mayUndo, UndoDialog } from "./actions/undo";
import { type Folder, folderHref, folderName } from "./keys";
import { FileList } from "./list/file-list";
import { ObjectDrawer } from "./object/drawer";
import { PublicBadge, useExposures } from "./public";
import { useRights } from "./rights";
import { allUploadOptions, uploadHeaders } from "./upload/options";
import { UploadOptionsDialog } from "./upload/options-dialog";
import { DropZone, pickFiles } from "./upload/sources";

const CRUMBS_MAX = 6;

function crumbsOf({ bucket, prefix }: Folder): Crumb[] {
  const prefixes = ["", ...[...prefix.matchAll(/\//g)].map(({ index }) => prefix.slice(0, index + 1))];
  const above: Crumb[] = prefixes
    .slice(0, -1)
    .map((prefix) => ({ label: folderName({ bucket, prefix }), href: folderHref({ bucket, prefix }) }));
  if (above.length > CRUMBS_MAX) above.splice(1, above.length - CRUMBS_MAX + 1, { label: "…" });
  return [{ label: "Files", href: href(["files"]) }, ...above, { label: folderName({ bucket, prefix }) }];
}

export function FolderView({ folder, query }: { folder: Folder; query: Route["query"] }) {
  const { bucket, prefix } = folder;
  const [dialog, setDialog] = useState<"new-folder" | "undo" | "upload-options">();
  const rights = useRights(bucket, prefix);
  const versioning = useLoad((signal) => readVersioning(bucket, signal), []).data;
  const exposure = useExposures(bucket, [prefix]).of(prefix);
  useStore(allUploadOptions);
  const link = (changed: Route["query"]) =>
    href(["files", bucket], { ...query, key: undefined, version: undefined, tab: undefined, ...changed });
  const close = () => setDialog(undefined);
  const actions = (
    <>
      <Menu
        label="Folder actions"
        items={[
          { label: "Download as ZIP", icon: "download", onSelect: () => downloadFolder(folder) },
          mayUndo() && { label: "Undo changes…", icon: "undo", onSelect: () => setDialog("undo") },
          { label: "Bucket settings", icon: "settings", onSelect: () => navigate(href(["buckets", bucket])) },
        ]}
      >
        Actions
      </Menu>
      {rights.PutObject && (
        <>
          <Button icon="folder-plus" onClick={() => setDialog("new-folder")}>
            New folder
          </Button>
          <Menu
            label="Upload"
            variant="primary"
            items={[
              { label: "Upload files", icon: "file", onSelect: () => pickFiles(folder) },
              { label: "Upload a folder", icon: "folder", onSelect: () => pickFiles(folder, { webkitdirectory: true }) },
              "separator",
              { label: "Upload options…", icon: "settings", onSelect: () => setDialog("upload-options") },
            ]}
          >
            Upload
          </Menu>
        </>
      )}
    </>
  );
  const badges = (
    <>
      {versioning === "Enabled" && <Badge icon="history">Versioned</Badge>}
      <PublicBadge exposure={exposure} />
      {Object.keys(uploadHeaders(bucket)).length > 0 && <Badge icon="settings">Upload options set</Badge>}
    </>
  );
  const hasVersions = versioning !== undefined && versioning !== "Off" && rights.ListBucketVersions === true;
  return (
    <>
      <PageHeader title={folderName(folder)} breadcrumbs={crumbsOf(folder)} badges={badges} actions={actions} />
      <FileList
        {...{ folder, rights, hasVersions, link }}
        search={query.search ?? ""}
        matchesStart={query.match === "start"}
        showsDeleted={Boolean(query.deleted)}
        openKey={query.key}
        drawerOf={(key, neighbors) => (
          <ObjectDrawer
            key={key}
            object={{ bucket, key, versionId: query.version }}
            tab={query.tab}
            {...{ hasVersions, link, neighbors }}
          />
        )}
      />
      <DropZone folder={folder} />
      {dialog === "new-folder" && <NewFolderDialog folder={folder} onClose={close} />}
      {dialog === "upload-options" && <UploadOptionsDialog bucket={bucket} onClose={close} />}
      {dialog === "undo" && <UndoDialog folder={folder} versioning={versioning} onClose={close} />}
    </>
  );
}
