import { confirm, JsonEditor, type StoredDocument } from "../../../ui";
import { readDocument, type Stored, writeDocument } from "../documents";
import { isSame } from "../model/drafts";
import { type Format, parseObject } from "../model/formats";

/** Asks the user before a document is stored. */
export type Review<T> = (next: T, current: T) => Promise<boolean>;

interface DocumentJsonProps<T> {
  bucket: string;
  format: Format<T>;
  label: string;
  /** What happens without the document. */
  loss: string;
  readOnly: boolean;
  review?: Review<T>;
  onSaved: () => void;
}

export function DocumentJson<T>({ bucket, format, loss, review, ...editor }: DocumentJsonProps<T>) {
  const read = async () => {
    const stored = await readDocument(bucket, format);
    return { ...stored, text: isSame(stored.value, {}) ? "" : JSON.stringify(stored.value) };
  };
  const approve: Review<T> = async (next, current) => {
    if (format.print(next) === format.print({} as T))
      return confirm({ title: "Delete the whole document?", loss, confirmLabel: "Delete document" });
    return review?.(next, current) ?? true;
  };
  const write = async (text: string, latest: StoredDocument) => {
    const base = latest as StoredDocument & Stored<T>; // The editor hands back what read() returned.
    const value = parseObject<T>(text);
    return (await approve(value, base.value)) && writeDocument(bucket, format, value, base);
  };
  return (
    <JsonEditor
      {...editor}
      read={read}
      write={write}
      hint="The format is that of the AWS CLI. Saving an empty text deletes the document."
    />
  );
}
