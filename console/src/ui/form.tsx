import type { ComponentChildren } from "preact";
import { useAction } from "../lib";
import { Button } from "./button";
import { ErrorNotice } from "./states";

export interface FormProps {
  /** What it throws is shown above the buttons, and the input stays. */
  onSubmit: () => unknown;
  onCancel?: () => void;
  submitLabel?: string;
  danger?: boolean;
  disabled?: boolean;
  /** Further buttons. */
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

export function Form({ onSubmit, onCancel, submitLabel = "Save", danger, disabled, actions, children }: FormProps) {
  const action = useAction(onSubmit);
  const submit = (event: Event) => {
    event.preventDefault();
    event.stopPropagation();
    const invalid = (event.currentTarget as HTMLElement).querySelector<HTMLElement>('[aria-invalid="true"]');
    if (invalid) invalid.focus();
    else action.run();
  };
  return (
    <form class="form" onSubmit={submit}>
      <div class="form-fields stack">{children}</div>
      <div class="form-end stack">
        <ErrorNotice error={action.error} />
        <div class="row end">
          {actions}
          {onCancel && <Button onClick={() => onCancel()}>Cancel</Button>}
          <Button type="submit" variant={danger ? "danger" : "primary"} busy={action.busy} disabled={disabled}>
            {submitLabel}
          </Button>
        </div>
      </div>
    </form>
  );
}
