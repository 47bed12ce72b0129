import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { classes } from "../lib";
import { Icon, type IconName, Spinner } from "./icon";
import { toastError } from "./toast";

export interface ButtonProps {
  variant?: "primary" | "secondary" | "ghost" | "danger";
  small?: boolean;
  icon?: IconName;
  /** The accessible name and tooltip. A button with only an icon needs it. */
  label?: string;
  href?: string;
  type?: "button" | "submit";
  disabled?: boolean;
  busy?: boolean;
  /** If it returns a promise, the button is busy until that settles, and a failure appears as a toast. */
  onClick?: (event: MouseEvent) => unknown;
  children?: ComponentChildren;
}

export function Button({
  variant = "secondary",
  type = "button",
  small,
  icon,
  label,
  href,
  disabled,
  busy,
  onClick,
  children,
}: ButtonProps) {
  const [isWaiting, setWaiting] = useState(false);
  const isBusy = busy || isWaiting;
  const click = (event: MouseEvent) => {
    if (isBusy) return event.preventDefault();
    const result = onClick?.(event);
    if (!(result instanceof Promise)) return;
    setWaiting(true);
    result.catch(toastError).finally(() => setWaiting(false));
  };
  const shared = {
    class: classes("button", `button-${variant}`, small && "button-small", !children && "button-icon"),
    "aria-label": label,
    title: label,
    onClick: click,
  };
  const content = (
    <>
      {isBusy ? <Spinner /> : icon && <Icon name={icon} />}
      {children}
    </>
  );
  if (href && !disabled)
    return (
      <a href={href} {...shared}>
        {content}
      </a>
    );
  // A busy button is not disabled, because it would lose the keyboard focus.
  return (
    <button type={type} disabled={disabled} aria-disabled={isBusy || undefined} {...shared}>
      {content}
    </button>
  );
}
