import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { hasStatus } from "../../../api";
import { formatCount, navigate, plural, type Route, useDebounced, useStore } from "../../../lib";
import { Button, EmptyState, ErrorNotice, ErrorState, Loading, type MenuItem, SearchField, Spinner, Switch } from "../../../ui";
import { DeleteDialog } from "../actions/delete-dialog";
import { DOWNLOADS_MAX, downloadEntries } from "../actions/download";
import { restoreDeleted } from "../actions/restore";
import { ShareDialog } from "../actions/share";
import { arnOf, type Folder } from "../keys";
import { changes, type Entry } from "../objects";
import { OpenByName } from "../open-by-name";
import { type Rights, WhyDenied } from "../rights";
import { pickFiles } from "../upload/sources";
import { FileTable, type Selection } from "./file-table";
import { Lister } from "./lister";

interface ListProps {
  folder: Folder;
  rights: Rights;
  search: string;
  showsDeleted: boolean;
  hasVersions: boolean;
  link: (changed: Route["query"]) => string;
}

function ListError({ error, folder, showsDeleted, onRetry }: ListProps & { error: Error; onRetry: () => void }) {
  return (
    <div class="files-error">
      <ErrorState error={error} onRetry={onRetry} />
      {hasStatus(error, 403) && (
        <div class="files-denied stack">
          <WhyDenied error={error} action={showsDeleted ? "s3:ListBucketVersions" : "s3:ListBucket"} resource={arnOf(folder.bucket)} />
          {!showsDeleted && (
            <OpenByName start={`${folder.bucket}/${folder.prefix}`} hint="If you have access to only one folder, add its name." />
          )}
        </div>
      )}
    </div>
  );
}

function NoFiles({ folder, rights, search }: ListProps) {
  if (search)
    return (
      <EmptyState icon="search" title="No name starts with this text">
        The search matches the beginning of names in this folder, and is case-sensitive.
      </EmptyState>
    );
  return (
    <EmptyState
      icon="folder"
      title={`This ${folder.prefix ? "folder" : "bucket"} is empty`}
      action={
        rights.PutObject && (
          <Button icon="upload" onClick={() => pickFiles(folder)}>
            Choose files
          </Button>
        )
      }
    >
      {rights.PutObject && "Drop files or folders here to upload them."}
    </EmptyState>
  );
}

function ListFooter({ lister, mayUpload }: { lister: Lister; mayUpload?: boolean }) {
  const { count, isComplete } = lister.listing;
  const { isBusy, wantsAll } = lister.state.value;
  return (
    <div class="files-footer row muted small">
      <span class="files-count">
        {plural(count, "item")}
        {!isComplete && " so far"}
      </span>
      {!isComplete && (
        <Button small onClick={() => lister.listAll(!wantsAll)}>
          {wantsAll ? "Stop listing" : "List all"}
        </Button>
      )}
      {isBusy && <Spinner />}
      {mayUpload && <span class="grow right hide-on-phone">Drop files or folders here to upload them.</span>}
    </div>
  );
}

export function FileList(props: ListProps) {
  const { folder, rights, showsDeleted, hasVersions, link } = props;
  const { bucket, prefix } = folder;
  const search = useDebounced(props.search);
  const lister = useMemo(() => new Lister({ bucket, prefix }, search, showsDeleted), [bucket, prefix, search, showsDeleted]);
  const { error } = useStore(lister.state);
  const [selection, setSelection] = useState<Selection>(new Map());
  const [toDelete, setToDelete] = useState<Entry[]>();
  const [toShare, setToShare] = useState<Entry>();
  const deselect = () => setSelection(new Map());
  useLayoutEffect(() => {
    deselect();
    lister.refresh();
    const unsubscribe = changes.subscribe(() => lister.refresh());
    return () => {
      unsubscribe();
      lister.stop();
    };
  }, [lister]);

  const selected: Entry[] = selection === "all" ? [{ key: prefix + search, isFolder: true }] : [...selection.values()];
  const actionsOn = (entries: Entry[]): (MenuItem | false)[] => [
    !entries.some((entry) => entry.isDeleted) &&
      entries.length <= DOWNLOADS_MAX &&
      Boolean(rights.GetObject) && { label: "Download", icon: "download", onSelect: () => downloadEntries(bucket, entries) },
    entries.every((entry) => entry.isDeleted) &&
      Boolean(rights.PutObject) && { label: "Restore", icon: "undo", onSelect: () => restoreDeleted(bucket, entries).finally(deselect) },
    Boolean(entries.every((entry) => entry.isDeleted) ? rights.DeleteObjectVersion : rights.DeleteObject) && {
      label: "Delete",
      icon: "trash",
      danger: true,
      onSelect: () => setToDelete(entries),
    },
  ];
  const menuOf = (entry: Entry): (MenuItem | false)[] => [
    !entry.isFolder && !entry.isDeleted && Boolean(rights.GetObject) && { label: "Share", icon: "link", onSelect: () => setToShare(entry) },
    !entry.isFolder &&
      hasVersions && { label: "Versions", icon: "history", onSelect: () => navigate(link({ key: entry.key, tab: "versions" })) },
    ...actionsOn([entry]),
  ];
  const hrefOf = ({ key, isFolder, isDeleted }: Entry) =>
    isFolder ? link({ prefix: key, search: "" }) : link({ key, tab: isDeleted ? "versions" : "" });
  const replace = (changed: Route["query"]) => navigate(link(changed), { replace: true });
  const { count, isComplete } = lister.listing;
  return (
    <div class="card files-list">
      {selected.length > 0 ? (
        <div class="files-toolbar table-toolbar row">
          <strong class="grow">{selection === "all" ? "All" : formatCount(selected.length)} selected</strong>
          {actionsOn(selected).map(
            (item) =>
              item && (
                <Button key={item.label} icon={item.icon} onClick={item.onSelect}>
                  {item.label}
                </Button>
              ),
          )}
          <Button variant="ghost" icon="close" label="Clear selection" onClick={deselect} />
        </div>
      ) : (
        <div class="files-toolbar table-toolbar row">
          <SearchField label="Search by prefix" value={props.search} onChange={(search) => replace({ search })} />
          {(hasVersions || showsDeleted) && (
            <Switch label="Show deleted" checked={showsDeleted} onChange={(isOn) => replace({ deleted: isOn ? "1" : "" })} />
          )}
          <Button variant="ghost" icon="refresh" label="Refresh" onClick={() => lister.refresh()} />
        </div>
      )}
      {count === 0 && error && <ListError {...props} error={error} onRetry={() => lister.refresh()} />}
      {count === 0 && !error && (isComplete ? <NoFiles {...props} search={search} /> : <Loading />)}
      {count > 0 && (
        <>
          <ErrorNotice error={error} />
          <FileTable {...{ lister, prefix, selection, hrefOf, menuOf }} onSelect={setSelection} />
          <ListFooter lister={lister} mayUpload={rights.PutObject} />
        </>
      )}
      {toDelete && (
        <DeleteDialog bucket={bucket} entries={toDelete} rights={rights} onDeleted={deselect} onClose={() => setToDelete(undefined)} />
      )}
      {toShare && <ShareDialog object={{ bucket, key: toShare.key }} onClose={() => setToShare(undefined)} />}
    </div>
  );
}
