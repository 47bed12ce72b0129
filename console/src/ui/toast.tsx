import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { asError, Store, useStore, visibleText } from "../lib";
import { Icon } from "./icon";

interface Toast {
  id: number;
  tone: "ok" | "info" | "danger";
  message: ComponentChildren;
  action?: { label: string; onSelect: () => void };
}

const SHOWN_MAX = 3;
const LIFE_MS = { ok: 5000, info: 8000, danger: 20_000 };
const LIFE_WITH_ACTION_MS = 30_000;
const toasts = new Store<Toast[]>([]);
let lastId = 0;

function dismiss(id: number): void {
  toasts.set(toasts.value.filter((shown) => shown.id !== id));
}

export function toast(message: ComponentChildren, tone: Toast["tone"] = "ok", action?: Toast["action"]): void {
  const id = ++lastId;
  toasts.set(
    [...toasts.value, { id, tone, action, message: typeof message === "string" ? visibleText(message) : message }].slice(-SHOWN_MAX),
  );
  setTimeout(() => dismiss(id), action ? LIFE_WITH_ACTION_MS : LIFE_MS[tone]);
}

export function toastError(thrown: unknown): void {
  const error = asError(thrown);
  if (error.name !== "AbortError") toast(error.message, "danger");
}

export function ToastHost() {
  const shown = useStore(toasts);
  const host = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    // Opening the popover again lifts it above any dialog that was opened since.
    if (shown.length > 0) host.current?.togglePopover(false);
    host.current?.togglePopover(true);
  }, [shown]);
  return (
    <div ref={host} class="toasts" popover="manual" aria-live="polite">
      {shown.map(({ id, tone, message, action }) => (
        <div key={id} class={`toast tone-${tone}`} role={tone === "danger" ? "alert" : "status"}>
          <Icon name={tone} size={18} />
          <div class="toast-text">{message}</div>
          {action && (
            <button
              type="button"
              class="button button-secondary button-small"
              onClick={() => {
                dismiss(id);
                action.onSelect();
              }}
            >
              {action.label}
            </button>
          )}
          <button type="button" class="button button-ghost button-small button-icon" aria-label="Dismiss" onClick={() => dismiss(id)}>
            <Icon name="close" />
          </button>
        </div>
      ))}
    </div>
  );
}
