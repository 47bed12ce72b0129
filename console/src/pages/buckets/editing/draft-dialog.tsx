import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import { Button, CodeBlock, FormDialog, JsonField, Notice, toast, useGuardedClose } from "../../../ui";
import { fitsForm, isSame, type Mapping } from "../model/drafts";
import { parseObject } from "../model/formats";
import { bindDraft, type Fields } from "./fields";

/** What the edit started from. It is undefined for something new. */
export interface Baseline<Value> {
  value: Value | undefined;
  /** Throws if the stored value differs, and shows it. That value then becomes the baseline, so a second save replaces it. */
  require: (stored: Value | undefined) => void;
}

export interface DraftDialogProps<Value, Draft> {
  title: string;
  submitLabel?: string;
  initial: Value;
  isNew?: boolean;
  offersJson?: boolean;
  mapping: Mapping<Value, Draft>;
  /** Resolves to false if the user backs out. */
  save: (value: Value, baseline: Baseline<Value>) => Promise<boolean>;
  onClose: () => void;
  children: (fields: Fields<Draft>) => ComponentChildren;
}

const CHANGED =
  "Someone else changed this while you were editing, so nothing was saved. Your input is kept. Save again to replace their version.";
const GONE =
  "Someone else changed or deleted this rule while you were editing, so nothing was saved. Save again to add yours as a new rule.";

function toJson(value: unknown): string {
  return JSON.stringify(value, null, 2);
}

function useBaseline<Value>(initial: Value | undefined) {
  const [theirs, setTheirs] = useState<Value>();
  const baseline: Baseline<Value> = useRef({
    value: initial,
    require(stored: Value | undefined) {
      if (isSame(stored, baseline.value)) return;
      baseline.value = stored;
      setTheirs(stored);
      throw new Error(stored ? CHANGED : GONE);
    },
  }).current;
  return { baseline, theirs };
}

/** Edits a rule or a setting in a form, or as JSON if the form would lose a part of it. */
export function DraftDialog<Value, Draft>(props: DraftDialogProps<Value, Draft>) {
  const { title, submitLabel, isNew, offersJson, mapping, save, onClose, children } = props;
  const [initial] = useState(props.initial);
  const fits = fitsForm(mapping, initial);
  const [draft, setDraft] = useState(() => mapping.toDraft(initial));
  const [json, setJson] = useState(fits ? undefined : toJson(initial));
  const { baseline, theirs } = useBaseline(isNew ? undefined : initial);
  const text = json ?? toJson(mapping.fromDraft(draft));
  const isChanged = text !== useRef(text).current;
  const dismiss = useGuardedClose(isChanged, onClose);

  const submit = async () => {
    if (!(await save(parseObject(text), baseline))) return;
    onClose();
    toast("Your changes were saved.");
  };
  const switchView = async () => {
    if (json === undefined) return setJson(text);
    const value = parseObject<Value>(json);
    if (!fitsForm(mapping, value)) throw new Error("The form cannot show all of this. Go on editing it as JSON.");
    setDraft(mapping.toDraft(value));
    setJson(undefined);
  };
  const switcher = offersJson && (
    <Button variant="ghost" icon="code" onClick={switchView}>
      {json === undefined ? "JSON" : "Form"}
    </Button>
  );
  return (
    <FormDialog
      title={title}
      wide={theirs !== undefined}
      submitLabel={theirs ? "Save my version" : submitLabel}
      actions={switcher}
      onSubmit={submit}
      onClose={dismiss}
      onCancel={onClose}
    >
      {!fits && json !== undefined && <Notice>This has settings that the form does not cover, so it is shown as JSON.</Notice>}
      <div class="columns">
        <div class="stack">
          {json === undefined ? children(bindDraft(draft, setDraft)) : <JsonField label="JSON" value={json} onChange={setJson} />}
        </div>
        {theirs && (
          <div class="stack tight" key={toJson(theirs)} ref={reveal}>
            <h3>Their version</h3>
            <CodeBlock value={toJson(theirs)} />
          </div>
        )}
      </div>
    </FormDialog>
  );
}

function reveal(element: HTMLElement | null): void {
  element?.scrollIntoView({ block: "start" });
}
