import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { onNavigation, Store, useStore, useUnsaved, visibleText } from "../lib";
import { FormDialog } from "./dialog";
import { TextField } from "./fields";

interface Question {
  title: string;
  /** What will be lost, in full sentences. */
  loss: ComponentChildren;
  /** A verb and its object, such as "Delete bucket". */
  confirmLabel: string;
  /** For a large loss that cannot be undone: a word that the user must type. */
  typeToConfirm?: string;
  danger?: boolean;
  wide?: boolean;
  /** Runs while the dialog is open, so that a failure is shown there. */
  action?: () => unknown;
}

type OpenQuestion = Question & { answer: (isConfirmed: boolean) => void };
const open = new Store<OpenQuestion | undefined>(undefined);

/** Resolves to true once the user has confirmed and the action has succeeded. */
export function confirm(question: Question): Promise<boolean> {
  open.value?.answer(false);
  return new Promise((resolve) => {
    const answer = (isConfirmed: boolean) => {
      if (open.value?.answer === answer) open.set(undefined);
      resolve(isConfirmed);
    };
    open.set({ ...question, answer });
  });
}

function mayDiscard(): Promise<boolean> {
  return confirm({ title: "Discard your changes?", loss: "What you entered has not been saved.", confirmLabel: "Discard changes" });
}

/** Returns an onClose for a dialog that asks before input is lost. Leaving the page asks too. */
export function useGuardedClose(isChanged: boolean, onClose: () => void): () => void {
  useUnsaved(isChanged);
  return async () => (!isChanged || (await mayDiscard())) && onClose();
}

function Confirmation({ title, loss, confirmLabel, typeToConfirm = "", danger = true, wide, action, answer }: OpenQuestion) {
  const [typed, setTyped] = useState("");
  const word = visibleText(typeToConfirm);
  const hasStarted = useRef(false);
  // After the Back button, the question would seem to be about another bucket or user.
  useLayoutEffect(() => onNavigation(() => hasStarted.current || answer(false)), [answer]);
  const submit = async () => {
    hasStarted.current = true;
    try {
      await action?.();
    } finally {
      hasStarted.current = false;
    }
    answer(true);
  };
  return (
    <FormDialog
      title={title}
      submitLabel={confirmLabel}
      danger={danger}
      wide={wide}
      disabled={typed !== word}
      onSubmit={submit}
      mustFinish
      onClose={() => answer(false)}
    >
      <div>{typeof loss === "string" ? visibleText(loss) : loss}</div>
      {word && <TextField label={`Type “${word}” to confirm`} value={typed} onChange={setTyped} />}
    </FormDialog>
  );
}

export function ConfirmHost() {
  const question = useStore(open);
  return question ? <Confirmation key={question} {...question} /> : null;
}
