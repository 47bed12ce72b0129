import { useState } from "preact/hooks";
import { hasStatus, s3 } from "../../../api";
import { navigate } from "../../../lib";
import { FormDialog, TextField } from "../../../ui";
import { type Folder, folderHref, hasOddSegment, keyProblem } from "../keys";
import { encryptionHeaders } from "../upload/options";

export function NewFolderDialog({ folder: { bucket, prefix }, onClose }: { folder: Folder; onClose: () => void }) {
  const [name, setName] = useState("");
  const path = name.trim().replace(/\/$/, "");
  const key = `${prefix}${path}/`;
  const isOdd = name !== "" && hasOddSegment(path);
  const create = async () => {
    await s3("PUT", { bucket, key, body: "", headers: { ...encryptionHeaders(bucket), "if-none-match": "*" } }).catch((error) => {
      throw hasStatus(error, 412) ? new Error("A folder with this name already exists.") : error;
    });
    navigate(folderHref({ bucket, prefix: key }));
  };
  return (
    <FormDialog title="New folder" submitLabel="Create folder" onSubmit={create} onClose={onClose}>
      <TextField
        label="Folder name"
        required
        value={name}
        onChange={setName}
        error={isOdd ? "A folder's name cannot be empty, “.” or “..”." : keyProblem(key)}
      />
    </FormDialog>
  );
}
