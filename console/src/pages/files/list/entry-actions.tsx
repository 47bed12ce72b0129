// What can be done with one row or with a selection, and the dialogs for it.
import { type MenuItem, useDialog } from "../../../ui";
import { DeleteDialog } from "../actions/delete-dialog";
import { downloadEntries } from "../actions/download";
import { MoveDialog, type MoveKind } from "../actions/move-dialog";
import { mayRestore, restoreSince } from "../actions/restore";
import { RestoreDialog, restoreTitle } from "../actions/restore-dialog";
import { ShareDialog } from "../actions/share";
import type { Folder } from "../keys";
import type { Entry } from "../objects";
import { copyPublicUrl } from "../public";
import type { Rights } from "../rights";

interface ActionContext {
  folder: Folder;
  /** What the keys of all rows start with. */
  listedPrefix: string;
  rights: Rights;
  showsDeleted: boolean;
  /** The selected rows are gone or have changed. */
  onChanged: () => void;
}

type Items = (MenuItem | false)[];

export function useEntryActions({ folder, listedPrefix, rights, showsDeleted, onChanged }: ActionContext) {
  const { bucket } = folder;
  const { view, open, close: onClose } = useDialog();
  const onDone = () => {
    onChanged();
    onClose();
  };
  const move = (kind: MoveKind, entries: Entry[]) => open(<MoveDialog {...{ kind, folder, entries, onDone, onClose }} />);
  const restore = (entries: Entry[]) => {
    const scope = { bucket, entries, rights };
    if (entries.some(({ isFolder }) => isFolder)) return open(<RestoreDialog {...{ scope, onDone, onClose }} />);
    restoreSince(restoreTitle(scope), scope, 0);
    onChanged();
  };

  const onSelection = (entries: Entry[]): Items => {
    const live = entries.filter(({ isDeleted }) => !isDeleted);
    const restorable = entries.filter(({ isDeleted, isFolder }) => isDeleted || (showsDeleted && isFolder));
    const mayRead = live.length > 0 && Boolean(rights.GetObject);
    const mayMove = mayRead && Boolean(rights.DeleteObject);
    const isOneName =
      entries.length === 1 && entries.every(({ key, isFolder }) => key !== folder.prefix && (!isFolder || key.endsWith("/")));
    return [
      mayRead && { label: "Download", icon: "download", onSelect: () => downloadEntries({ bucket, prefix: listedPrefix }, live) },
      mayMove && isOneName && Boolean(rights.PutObject) && { label: "Rename", icon: "edit", onSelect: () => move("Rename", live) },
      mayMove && { label: "Move", icon: "arrow-right", onSelect: () => move("Move", live) },
      mayRead && { label: "Copy", icon: "copy", onSelect: () => move("Copy", live) },
      restorable.length > 0 && mayRestore(rights) && { label: "Restore", icon: "undo", onSelect: () => restore(restorable) },
      Boolean(live.length === 0 ? rights.DeleteObjectVersion : rights.DeleteObject) && {
        label: "Delete",
        icon: "trash",
        danger: true,
        onSelect: () => open(<DeleteDialog onDeleted={onChanged} {...{ bucket, entries, rights, onClose }} />),
      },
    ];
  };

  const linksTo = ({ key, isFolder, isDeleted }: Entry, isPublic: boolean): Items => {
    if (isFolder || isDeleted) return [];
    const copyUrl = () => copyPublicUrl({ bucket, key });
    return [
      Boolean(rights.GetObject) && {
        label: "Share",
        icon: "link",
        onSelect: () => open(<ShareDialog object={{ bucket, key }} onClose={onClose} />),
      },
      isPublic && { label: "Copy public URL", icon: "globe", onSelect: copyUrl },
    ];
  };
  return { dialog: view, onSelection, linksTo };
}
