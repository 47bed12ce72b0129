import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { s3Xml, useAllowed } from "../../../api";
import { formatCount, href, navigate, type Route, useDebounced, useLoad } from "../../../lib";
import { Button, EmptyState, ErrorNotice, Loading, type MenuItem, SearchField, Segmented, Switch } from "../../../ui";
import { arnOf, outermost } from "../keys";
import type { Neighbors } from "../object/drawer";
import { announceChange, changes, type Entry, listPage } from "../objects";
import type { Rights } from "../rights";
import { pickFiles } from "../upload/sources";
import { useEntryActions } from "./entry-actions";
import { FileTable, type Selection } from "./file-table";
import { ListFooter } from "./footer";
import { ListError } from "./list-error";
import { Scanner } from "./scanner";
import { FolderSizes } from "./sizes";
import { type RowQuery, type Rows, useRows } from "./use-rows";

interface ListProps extends RowQuery {
  rights: Rights;
  hasVersions: boolean;
  link: (changed: Route["query"]) => string;
  /** The file that is open. */
  openKey: string | undefined;
  drawerOf: (key: string, neighbors: Neighbors) => ComponentChildren;
}

const MATCHES = [
  { value: "", label: "Anywhere" },
  { value: "start", label: "Starts with" },
];

function NoMatches({ source }: Rows) {
  if (!(source instanceof Scanner))
    return (
      <EmptyState icon="search" title="No name starts with this text">
        “Starts with” looks only at this folder, and is case-sensitive.
      </EmptyState>
    );
  if (source.state.value.phase === "stopped") return <EmptyState icon="search" title="Nothing was found before you stopped" />;
  return (
    <EmptyState icon="search" title="No name contains this text">
      This folder and all folders below it were searched.
    </EmptyState>
  );
}

/** Their parts count toward quotas, although no row shows them. */
function UnfinishedUploads({ bucket }: { bucket: string }) {
  const may = useAllowed({ list: ["s3:ListBucketMultipartUploads", arnOf(bucket)] });
  const query = { uploads: "", "max-uploads": 1, "encoding-type": "url" };
  const { data } = useLoad(async (signal) => (may.list ? s3Xml("GET", { bucket, query, signal }) : undefined), [bucket, may.list]);
  if (!data?.one("Upload")) return null;
  return (
    <>
      {" "}
      The bucket still has <a href={href(["buckets", bucket, "uploads"])}>unfinished uploads</a>, which take space.
    </>
  );
}

function NoFiles({ folder, rights, hasVersions, link }: ListProps) {
  const { bucket, prefix } = folder;
  const versions = useLoad(
    async (signal) => (hasVersions ? listPage(bucket, true, { prefix }, signal) : undefined),
    [bucket, prefix, hasVersions],
  );
  if (versions.data?.entries.some(({ isDeleted }) => isDeleted))
    return (
      <EmptyState
        icon="trash"
        title="All files here are deleted"
        action={<Button href={link({ deleted: "1" })}>Show deleted files</Button>}
      >
        The bucket keeps their versions, which count toward quotas until they are deleted permanently.
        {!prefix && <UnfinishedUploads bucket={bucket} />}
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
      {!folder.prefix && <UnfinishedUploads bucket={folder.bucket} />}
    </EmptyState>
  );
}

function NoRows({ rows, ...props }: ListProps & { rows: Rows }) {
  const { folder, search, showsDeleted } = props;
  if (rows.error) return <ListError error={rows.error} isPlain={!search && !showsDeleted} {...{ folder, showsDeleted }} />;
  if (!rows.isComplete) return <Loading />;
  return search ? <NoMatches {...rows} /> : <NoFiles {...props} />;
}

function SearchBar({ search, matchesStart, showsDeleted, hasVersions, link }: ListProps) {
  const replace = (changed: Route["query"]) => navigate(link(changed), { replace: true });
  return (
    <div class="files-toolbar table-toolbar row">
      <SearchField label="Search by name" value={search} onChange={(search) => replace({ search })} />
      {(search || matchesStart) && (
        <Segmented label="Match" options={MATCHES} value={matchesStart ? "start" : ""} onChange={(match) => replace({ match })} />
      )}
      <span class="grow hide-on-phone" />
      {(hasVersions || showsDeleted) && (
        <Switch label="Show deleted" checked={showsDeleted} onChange={(isOn) => replace({ deleted: isOn ? "1" : "" })} />
      )}
      <Button variant="ghost" icon="refresh" label="Refresh" onClick={announceChange} />
    </div>
  );
}

function SelectionBar({ selection, items, onClear }: { selection: Selection; items: (MenuItem | false)[]; onClear: () => void }) {
  return (
    <div class="files-toolbar table-toolbar row">
      <strong class="files-selected">{selection === "all" ? "All" : formatCount(selection.size)} selected</strong>
      {items.map(
        (item) =>
          item && (
            <Button key={item.label} icon={item.icon} onClick={item.onSelect}>
              {item.label}
            </Button>
          ),
      )}
      <Button variant="ghost" icon="close" label="Clear selection" onClick={onClear} />
    </div>
  );
}

/** Among the rows that are in memory. */
function neighborsOf(rows: Rows, key: string): Neighbors {
  const files = rows.slice(0, rows.count).filter((entry) => !entry?.isFolder && !entry?.isDeleted);
  const index = files.findIndex((entry) => entry?.key === key);
  return index < 0 ? {} : { previous: files[index - 1]?.key, next: files[index + 1]?.key };
}

export function FileList(props: ListProps) {
  const { folder, rights, matchesStart, showsDeleted, hasVersions, link, openKey } = props;
  const search = useDebounced(props.search);
  const [sizes] = useState(() => new FolderSizes(folder));
  const rows = useRows({ folder, search, matchesStart, showsDeleted }, sizes);
  const [selection, setSelection] = useState<Selection>(new Map());
  const deselect = () => setSelection(new Map());
  const listedPrefix = matchesStart ? folder.prefix + search : folder.prefix;
  const actions = useEntryActions({ folder, listedPrefix, rights, showsDeleted, onChanged: deselect });
  useLayoutEffect(deselect, [rows.source]);
  useLayoutEffect(() => {
    const unsubscribe = changes.subscribe(() => sizes.clear());
    return () => {
      unsubscribe();
      sizes.stop();
    };
  }, [sizes]);

  const selected: Entry[] = useMemo(
    () => (selection === "all" ? [{ key: listedPrefix, isFolder: true }] : outermost([...selection.values()])),
    [selection],
  );
  const menuOf = (entry: Entry, isPublic: boolean): (MenuItem | false)[] => [
    ...actions.linksTo(entry, isPublic),
    !entry.isFolder &&
      hasVersions && { label: "Versions", icon: "history", onSelect: () => navigate(link({ key: entry.key, tab: "versions" })) },
    ...actions.onSelection([entry]),
  ];
  const hrefOf = ({ key, isFolder, isDeleted }: Entry) =>
    isFolder ? link({ prefix: key, search: "", match: "" }) : link({ key, tab: isDeleted ? "versions" : "" });
  const neighbors = useMemo(() => (openKey ? neighborsOf(rows, openKey) : {}), [openKey, rows.count, rows.whole]);
  const isSearch = search !== "" && !matchesStart;
  return (
    <>
      <div class="card files-list">
        {selected.length > 0 ? (
          <SelectionBar selection={selection} items={actions.onSelection(selected)} onClear={deselect} />
        ) : (
          <SearchBar {...props} />
        )}
        {rows.count === 0 && <NoRows {...props} search={search} rows={rows} />}
        {rows.count > 0 && <ErrorNotice error={rows.error} />}
        {rows.count > 0 && (
          <FileTable {...{ rows, folder, sizes, selection, hrefOf, menuOf }} mayRead={rights.GetObject} onSelect={setSelection} />
        )}
        {(rows.count > 0 || (rows.source instanceof Scanner && !rows.error)) && (
          <ListFooter {...{ rows, isSearch, sizes }} prefix={folder.prefix} mayUpload={rights.PutObject} />
        )}
        {actions.dialog}
      </div>
      {openKey && props.drawerOf(openKey, neighbors)}
    </>
  );
}
