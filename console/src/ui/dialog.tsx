import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { classes } from "../lib";
import { Button } from "./button";
import { Form, type FormProps } from "./form";
import { Name } from "./text";

/** A dialog is open for as long as it is rendered. */
export interface DialogProps {
  title: string;
  description?: ComponentChildren;
  /** Without it, the dialog cannot be dismissed. */
  onClose?: () => void;
  wide?: boolean;
  footer?: ComponentChildren;
  children?: ComponentChildren;
}

function useModal() {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current;
    dialog?.showModal();
    const field =
      dialog?.querySelector<HTMLElement>("[autofocus]") ?? dialog?.querySelector<HTMLElement>(".dialog .input:enabled:not([readonly])");
    (field ?? dialog)?.focus();
    return () => dialog?.close(); // This returns the focus to where it was.
  }, []);
  return ref;
}

function Modal({ kind, title, description, onClose, wide, footer, children }: DialogProps & { kind: "dialog" | "drawer" }) {
  const id = useId();
  const ref = useModal();
  const cancel = (event: Event) => {
    if (event.target !== ref.current) return; // A file input also sends "cancel".
    event.preventDefault();
    onClose?.();
  };
  // Browsers close a dialog on the second Escape even if the page objects.
  const reopen = () => ref.current?.isConnected && ref.current.showModal();
  const ignoreEscape = (event: KeyboardEvent) => event.key === "Escape" && !onClose && event.preventDefault();
  const closeFromBackdrop = (event: PointerEvent) => kind === "drawer" && event.target === ref.current && event.offsetX < 0 && onClose?.();
  return (
    <dialog
      ref={ref}
      tabIndex={-1}
      class={classes("modal", kind, wide && "modal-wide")}
      aria-labelledby={id}
      onCancel={cancel}
      onClose={reopen}
      onKeyDown={ignoreEscape}
      onPointerDown={closeFromBackdrop}
    >
      <div class="modal-header">
        <div class="grow">
          <h2 id={id}>
            <Name value={title} wrap />
          </h2>
          {description && <p class="muted">{description}</p>}
        </div>
        {onClose && <Button variant="ghost" small icon="close" label="Close" onClick={() => onClose()} />}
      </div>
      {children}
      {footer && <div class="modal-footer row end">{footer}</div>}
    </dialog>
  );
}

export function Dialog({ children, ...props }: DialogProps) {
  return (
    <Modal kind="dialog" {...props}>
      <div class="modal-body stack">{children}</div>
    </Modal>
  );
}

/** A panel at the side, for the details of a row. */
export function Drawer({ children, ...props }: DialogProps) {
  return (
    <Modal kind="drawer" {...props}>
      <div class="modal-body stack">{children}</div>
    </Modal>
  );
}

interface FormDialogProps extends Omit<DialogProps, "footer">, FormProps {
  /** It cannot be dismissed while onSubmit runs. Use it if the result, such as a secret key, must not be missed. */
  mustFinish?: boolean;
}

/** It does not close by itself: onSubmit closes it, or shows the next step. */
export function FormDialog({ title, description, onClose, wide, mustFinish = false, onSubmit, ...form }: FormDialogProps) {
  const [isHeld, setHeld] = useState(false);
  const close = isHeld ? undefined : onClose;
  const submit = async () => {
    setHeld(mustFinish);
    try {
      await onSubmit();
    } finally {
      setHeld(false);
    }
  };
  return (
    <Modal kind="dialog" onClose={close} {...{ title, description, wide }}>
      <Form onCancel={close} onSubmit={submit} {...form} />
    </Modal>
  );
}
