import { useState } from "preact/hooks";
import { navigate } from "../../lib";
import { Form, TextField } from "../../ui";
import { folderHref } from "./keys";

// For a user who cannot list the buckets, this form is the only way back to the files.
let lastPath = "";

export function OpenByName({ start = lastPath, hint }: { start?: string; hint?: string }) {
  const [path, setPath] = useState(start);
  const open = () => {
    const [bucket = "", ...folders] = path
      .trim()
      .replace(/^(s3:\/)?\/|\/$/g, "")
      .split("/");
    lastPath = path;
    navigate(folderHref({ bucket, prefix: folders.map((name) => `${name}/`).join("") }));
  };
  return (
    <Form submitLabel="Open" onSubmit={open}>
      <TextField label="Bucket or folder" placeholder="bucket/folder" hint={hint} required value={path} onChange={setPath} />
    </Form>
  );
}
