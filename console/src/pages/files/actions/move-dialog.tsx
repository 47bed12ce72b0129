import { useRef, useState } from "preact/hooks";
import { readVersioning } from "../../../api";
import { formatCount, plural, useDebounced, useLoad } from "../../../lib";
import { FormDialog, Notice, TextField } from "../../../ui";
import { followsName, listShareLinks } from "../../links/share-links";
import { baseName, type Folder, folderOf, hasOddSegment, parentOf, parsePath } from "../keys";
import { type Entry, listPage } from "../objects";
import { pathOf } from "../places";
import { startBatch } from "./batch-panel";
import { FolderPicker } from "./folder-picker";
import { copyFile, moveFile, tasksOf } from "./move";
import { type Leg, type Plan, planProblem } from "./move-plan";
import { RENAMES_AT_ONCE } from "./rename";

export type MoveKind = keyof typeof KINDS;

interface MoveProps {
  kind: MoveKind;
  /** The folder on the screen. */
  folder: Folder;
  entries: Entry[];
  onDone: () => void;
  onClose: () => void;
}

const KINDS = {
  Rename: { verb: "Renamed", act: moveFile },
  Move: { verb: "Moved", act: moveFile },
  Copy: { verb: "Copied", act: copyFile },
};

/** The selection "all" is the beginning that the keys on the screen share, and has no name of its own. */
function isNamed({ key, isFolder }: Entry, folder: Folder): boolean {
  return key !== folder.prefix && (!isFolder || key.endsWith("/"));
}

function legOf(entry: Entry, folder: Folder, targetPrefix: string, name: string | undefined): Leg {
  const { key, isFolder } = entry;
  if (name !== undefined) return { from: key, to: `${targetPrefix}${name}${isFolder ? "/" : ""}`, isFolder };
  const above = isNamed(entry, folder) ? parentOf(key) : folderOf(key);
  return { from: key, to: targetPrefix + key.slice(above.length), isFolder };
}

function MergeNotice({ bucket, prefix }: Folder) {
  const settled = useDebounced(prefix);
  const listed = useLoad((signal) => listPage(bucket, false, { prefix: settled, "max-keys": 1 }, signal), [bucket, settled]);
  if (settled !== prefix || !listed.data?.entries.length) return null;
  return <Notice tone="warning">A folder with this name already exists there, so the two will be merged.</Notice>;
}

/** The server tells only of the user's own links. */
function LinkNotice({ bucket, entries }: { bucket: string; entries: Entry[] }) {
  const { data, error } = useLoad(listShareLinks, []);
  const isMoved = (key: string) => entries.some((entry) => (entry.isFolder ? key.startsWith(entry.key) : key === entry.key));
  const count = data?.links.filter((link) => link.bucket === bucket && followsName(link) && isMoved(link.key)).length ?? 0;
  if (count === 0)
    return <p class="muted small">Any share links to the old name will stop working.{error && " Yours could not be checked."}</p>;
  return (
    <Notice tone="warning" title={`${formatCount(count)} of your share links will stop working`}>
      So will those of other people. Share the files again afterwards.
    </Notice>
  );
}

export function MoveDialog({ kind, folder, entries, onDone, onClose }: MoveProps) {
  const only = entries.find((entry) => entries.length === 1 && isNamed(entry, folder));
  const oldName = only && baseName(only.key);
  const start: Folder = { bucket: folder.bucket, prefix: only ? parentOf(only.key) : folder.prefix };
  const [path, setPath] = useState(pathOf(start));
  const [name, setName] = useState(oldName ?? "");
  const [isSubmitted, setSubmitted] = useState(false);
  const wasFocused = useRef(false);
  const versioning = useLoad((signal) => readVersioning(folder.bucket, signal), []).data;
  const target = path === pathOf(start) ? start : parsePath(path);
  const newName = only && name !== oldName ? name : undefined;
  const legs = entries.map((entry) => legOf(entry, folder, target.prefix, newName));
  const plan: Plan = { sourceBucket: folder.bucket, targetBucket: target.bucket, legs };
  const title = `${kind} ${oldName ?? (entries.length > 1 ? plural(entries.length, "item") : "all items")}`;

  const isBadName = Boolean(newName) && (name.includes("/") || hasOddSegment(name));
  const isBadPath = target !== start && target.prefix !== "" && hasOddSegment(target.prefix.slice(0, -1));
  const problem = isBadPath ? "A folder's name cannot be empty, “.” or “..”." : planProblem(plan);
  const isUntouched = target === start && newName === undefined;
  const shownProblem = (isSubmitted || !isUntouched) && problem;
  const isRename = kind !== "Copy" && target.bucket === folder.bucket;
  const submit = () => {
    if (problem) return setSubmitted(true);
    const { verb, act } = KINDS[kind];
    const width = isRename ? RENAMES_AT_ONCE : undefined;
    startBatch({ title, verb, width, bucket: target.bucket, tasks: (signal) => tasksOf(plan, act, signal) });
    onDone();
  };
  // Typing replaces the name, but not a file's extension.
  const selectName = ({ currentTarget: input }: { currentTarget: HTMLInputElement }) => {
    const dot = only?.isFolder ? -1 : name.lastIndexOf(".");
    if (!wasFocused.current) input.setSelectionRange(0, dot > 0 ? dot : name.length);
    wasFocused.current = true;
  };
  return (
    <FormDialog
      title={title}
      description={`Metadata, tags and encryption are kept${isRename ? "" : ", but ACLs are not"}. Existing files are replaced only if you agree.`}
      submitLabel={kind}
      onSubmit={submit}
      onClose={onClose}
    >
      {kind !== "Rename" && <FolderPicker path={path} error={shownProblem} onChange={setPath} />}
      {only && (
        <TextField
          label="Name"
          required
          error={isBadName ? "A name cannot contain a slash, or be “.” or “..”." : kind === "Rename" && shownProblem}
          value={name}
          onChange={setName}
          onFocus={selectName}
        />
      )}
      {only?.isFolder && !problem && target.bucket && <MergeNotice bucket={target.bucket} prefix={legs[0]?.to ?? ""} />}
      {kind !== "Copy" && <LinkNotice bucket={folder.bucket} entries={entries} />}
      {kind !== "Copy" && versioning === "Enabled" && (
        <p class="muted small">This bucket keeps a version under the old name, so the files will count toward quotas twice.</p>
      )}
    </FormDialog>
  );
}
