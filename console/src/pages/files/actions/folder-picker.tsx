// A field for BUCKET/FOLDER, with a list in which the same can be chosen by clicking.
import { hasStatus } from "../../../api";
import { useDebounced, useLoad } from "../../../lib";
import { Icon, type IconName, Name, TextField } from "../../../ui";
import { baseName, type Folder, folderOf, parsePath } from "../keys";
import { listPage } from "../objects";
import { listPlaces, listStartPlaces, pathOf } from "../places";

interface PickerProps {
  path: string;
  error: string | false;
  onChange: (path: string) => void;
}

interface Choice {
  path: string;
  label: string;
  icon: IconName;
}

function placeChoice({ bucket, prefix }: Folder): Choice {
  const path = pathOf({ bucket, prefix: folderOf(prefix) });
  return { path, label: path.slice(0, -1), icon: prefix ? "folder" : "bucket" };
}

async function choicesIn({ bucket, prefix }: Folder, signal: AbortSignal): Promise<Choice[]> {
  if (!bucket) return (await listStartPlaces(signal)).places.map(placeChoice);
  try {
    const { entries } = await listPage(bucket, false, { prefix, delimiter: "/" }, signal);
    return entries
      .filter(({ isFolder }) => isFolder)
      .map(({ key }) => ({ path: `${bucket}/${key}`, label: baseName(key), icon: "folder" }));
  } catch (error) {
    if (!hasStatus(error, 403)) throw error;
    return (await listPlaces(bucket, signal)).places.map(placeChoice);
  }
}

export function FolderPicker({ path, error, onChange }: PickerProps) {
  const settled = useDebounced(path);
  const folder = parsePath(settled);
  const loaded = useLoad((signal) => choicesIn(folder, signal), [settled]);
  const up: Choice[] = folder.bucket ? [{ path: folderOf(pathOf(folder).slice(0, -1)), label: "Up one level", icon: "arrow-up" }] : [];
  const choices = settled === path && !loaded.loading ? [...up, ...(loaded.data ?? [])] : [];
  return (
    <div class="stack tight">
      <TextField
        label="Destination"
        placeholder="bucket/folder"
        required
        hint="A folder that does not exist yet is created."
        error={error || (settled === path && hasStatus(loaded.error, 404) && loaded.error.message)}
        value={path}
        onChange={onChange}
      />
      <ul class="files-picker" aria-label="Folders">
        {choices.map((choice) => (
          <li key={choice.path + choice.label}>
            <button type="button" class="row nowrap" onClick={() => onChange(choice.path)}>
              <Icon name={choice.icon} />
              <Name value={choice.label} />
            </button>
          </li>
        ))}
      </ul>
    </div>
  );
}
