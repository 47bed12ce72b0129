// The two ways in which files reach the queue: the browser's file chooser, and drag and drop.
import { useLayoutEffect, useState } from "preact/hooks";
import { addPanel } from "../../../shell/panels";
import { Icon, Name } from "../../../ui";
import { type Folder, folderName } from "../keys";
import { uploadHeaders } from "./options";
import { UploadPanel } from "./panel";
import { clearIfFinished, enqueue, queue, redrawSoon } from "./queue";

/** Something that could not be read joins the queue too, so that it is shown as failed. */
function add({ bucket, prefix }: Folder, path: string, file: Blob | undefined): void {
  enqueue({ object: { bucket, key: prefix + path }, size: file?.size ?? 0, sentBytes: 0, file, headers: uploadHeaders(bucket) });
}

function beginBatch(): void {
  clearIfFinished();
  addPanel(UploadPanel);
  redrawSoon();
}

export function pickFiles(folder: Folder, options?: { webkitdirectory: true }): void {
  const input = Object.assign(document.createElement("input"), { type: "file", multiple: true, hidden: true, ...options });
  input.oncancel = () => input.remove();
  input.onchange = () => {
    beginBatch();
    for (const file of input.files ?? []) add(folder, file.webkitRelativePath || file.name, file);
    input.remove();
  };
  document.body.append(input);
  input.click();
}

/** A reader returns a folder's entries about a hundred at a time. */
async function* childrenOf(directory: FileSystemDirectoryEntry): AsyncGenerator<FileSystemEntry> {
  const reader = directory.createReader();
  const read = () => new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject));
  for (let entries = await read(); entries.length > 0; entries = await read()) yield* entries;
}

async function* filesBelow(entry: FileSystemEntry, path: string): AsyncGenerator<[string, Blob?]> {
  try {
    if (entry.isFile)
      return yield [path, await new Promise<File>((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject))];
    let isEmpty = true;
    for await (const child of childrenOf(entry as FileSystemDirectoryEntry)) {
      isEmpty = false;
      yield* filesBelow(child, `${path}/${child.name}`);
    }
    if (isEmpty) yield [`${path}/`, new Blob()];
  } catch {
    yield [path];
  }
}

async function addDirectory(folder: Folder, directory: FileSystemEntry): Promise<void> {
  const scan = new AbortController();
  queue.scans.add(scan);
  for await (const [path, file] of filesBelow(directory, directory.name)) {
    if (scan.signal.aborted) break;
    add(folder, path, file);
  }
  queue.scans.delete(scan);
}

function addDropped(folder: Folder, { items }: DataTransfer): void {
  beginBatch();
  for (const item of items) {
    const [entry, file] = [item.webkitGetAsEntry(), item.getAsFile()];
    if (entry?.isDirectory) addDirectory(folder, entry);
    else if (file) add(folder, file.name, file);
  }
}

/** The whole window takes the drop, because a file that missed a smaller target would be opened by the browser. */
export function DropZone({ folder }: { folder: Folder }) {
  const [isOver, setOver] = useState(false);
  useLayoutEffect(() => {
    const listening = new AbortController();
    const onDrag = (event: DragEvent) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      const isAccepted = !document.querySelector("dialog[open]");
      event.dataTransfer.dropEffect = isAccepted ? "copy" : "none";
      setOver(isAccepted && (event.type === "dragover" || event.relatedTarget !== null));
      if (isAccepted && event.type === "drop") addDropped(folder, event.dataTransfer);
    };
    for (const type of ["dragenter", "dragover", "dragleave", "drop"] as const)
      addEventListener(type, onDrag, { signal: listening.signal });
    return () => listening.abort();
  }, [folder]);
  if (!isOver) return null;
  return (
    <div class="files-drop">
      <Icon name="upload" size={40} />
      <strong>
        Drop to upload to <Name value={folderName(folder)} />
      </strong>
    </div>
  );
}
