import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { ApiError } from "../api/errors";
import { jsonProblem, prettyJson, useLoad, useUnsaved } from "../lib";
import { Button } from "./button";
import { TextArea } from "./fields";
import { Form } from "./form";
import { Loaded, Notice } from "./states";
import { toast } from "./toast";

interface JsonFieldProps {
  label: string;
  value: string;
  onChange?: (text: string) => void;
  hint?: ComponentChildren;
  placeholder?: string;
}

/** A field for use in a form. Without onChange it is read-only. */
export function JsonField({ value, onChange, ...field }: JsonFieldProps) {
  const rows = Math.min(26, Math.max(10, value.split("\n").length + 1));
  return (
    <TextArea
      mono
      rows={rows}
      value={value}
      readOnly={!onChange}
      onChange={(text) => onChange?.(text)}
      error={value.trim() !== "" && jsonProblem(value)}
      {...field}
    />
  );
}

/** The text is empty if the document does not exist. */
export interface StoredDocument {
  text: string;
  revision?: string;
}

interface JsonEditorProps extends Omit<JsonFieldProps, "value" | "onChange"> {
  read: () => Promise<StoredDocument>;
  /** Should send base.revision as a condition, so that the server refuses a stale write with 409 or 412. Return false if the user backs out. */
  write: (text: string, base: StoredDocument) => Promise<unknown>;
  readOnly?: boolean;
  onSaved?: () => void;
}

function Editor({ initial, read, write, readOnly, onSaved, ...field }: JsonEditorProps & { initial: StoredDocument }) {
  const [baseText, setBaseText] = useState(prettyJson(initial.text));
  const [text, setText] = useState(baseText);
  const [hasConflict, setConflict] = useState(false);
  const isChanged = text !== baseText;
  useUnsaved(isChanged);

  const adopt = (stored: string) => {
    setBaseText(stored);
    setText(stored);
    setConflict(false);
  };
  const showIfConflict = (current: StoredDocument) => {
    if (prettyJson(current.text) === baseText) return false;
    setBaseText(prettyJson(current.text));
    setConflict(true);
    return true;
  };
  const save = async () => {
    const current = await read();
    if (showIfConflict(current)) return;
    try {
      if ((await write(text.trim(), current)) === false) return;
    } catch (thrown) {
      if (thrown instanceof ApiError && [409, 412].includes(thrown.status) && showIfConflict(await read())) return;
      throw thrown;
    }
    // The server may normalize the document, and a new policy may forbid reading it back.
    const saved = prettyJson((await read().catch(() => ({ text }))).text);
    setBaseText(saved);
    setText((latest) => (latest === text ? saved : latest)); // The user may have gone on typing.
    setConflict(false);
    toast("Your changes were saved.");
    onSaved?.();
  };

  if (readOnly) return <JsonField {...field} value={text} />;
  const actions = (
    <>
      <Button variant="ghost" icon="code" onClick={() => setText(prettyJson(text))}>
        Format
      </Button>
      {(isChanged || hasConflict) && (
        <Button onClick={() => adopt(baseText)}>{hasConflict ? "Keep their version" : "Discard changes"}</Button>
      )}
    </>
  );
  return (
    <Form onSubmit={save} submitLabel={hasConflict ? "Save my version" : "Save"} disabled={!isChanged} actions={actions}>
      {hasConflict && (
        <Notice tone="warning" title="Someone else changed this while you were editing">
          Nothing was saved, and both texts are below. Copy what you need from theirs into yours, then save again.
        </Notice>
      )}
      <div class="columns">
        <JsonField {...field} value={text} onChange={setText} />
        {hasConflict && <JsonField label="Their version" value={baseText} placeholder="They deleted the document." />}
      </div>
    </Form>
  );
}

/** Loads, edits and saves one document. Give it a `key` that names the document. */
export function JsonEditor(props: JsonEditorProps) {
  const load = useLoad(() => props.read(), []);
  return <Loaded load={load}>{(initial) => <Editor initial={initial} {...props} />}</Loaded>;
}
