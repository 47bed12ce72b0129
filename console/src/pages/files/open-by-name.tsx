import { useState } from "preact/hooks";
import { navigate } from "../../lib";
import { Form, TextField } from "../../ui";
import { folderHref, parsePath } from "./keys";

// For a bucket of another account, this form is the only way back to the files.
let lastPath = "";

export function OpenByName({ start = lastPath, hint }: { start?: string; hint?: string }) {
  const [path, setPath] = useState(start);
  const open = () => {
    lastPath = path;
    navigate(folderHref(parsePath(path)));
  };
  return (
    <Form submitLabel="Open" onSubmit={open}>
      <TextField label="Bucket or folder" placeholder="bucket/folder" hint={hint} required value={path} onChange={setPath} />
    </Form>
  );
}
