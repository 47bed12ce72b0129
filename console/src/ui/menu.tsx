import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { classes } from "../lib";
import type { ButtonProps } from "./button";
import { Icon, type IconName } from "./icon";
import { toastError } from "./toast";

export interface MenuItem {
  label: string;
  icon?: IconName;
  danger?: boolean;
  disabled?: boolean;
  checked?: boolean;
  /** A failure appears as a toast. */
  onSelect: () => unknown;
}

interface MenuProps {
  /** The accessible name. A button without text needs it. */
  label?: string;
  items: (MenuItem | "separator" | false)[];
  variant?: ButtonProps["variant"];
  tabIndex?: number;
  /** The content of the button. The default is three dots. */
  children?: ComponentChildren;
}

const MARGIN_PX = 6;

function place(menu: HTMLElement, anchor: DOMRect): void {
  const fitsBelow = anchor.bottom + menu.offsetHeight + 2 * MARGIN_PX < innerHeight;
  menu.style.top = `${Math.max(MARGIN_PX, fitsBelow ? anchor.bottom + MARGIN_PX : anchor.top - menu.offsetHeight - MARGIN_PX)}px`;
  menu.style.left = `${Math.max(MARGIN_PX, anchor.right - menu.offsetWidth)}px`;
}

function moveFocus(menu: HTMLElement, key: string): boolean {
  const items = [...menu.querySelectorAll<HTMLElement>("button:enabled")];
  const index = items.indexOf(document.activeElement as HTMLElement);
  const next = { ArrowDown: (index + 1) % items.length, ArrowUp: index - 1, Home: 0, End: -1 }[key];
  if (next !== undefined) items.at(next)?.focus();
  return next !== undefined;
}

function Item({ item, onClose }: { item: MenuItem; onClose: () => void }) {
  const select = () => {
    onClose();
    Promise.resolve(item.onSelect()).catch(toastError);
  };
  const meaning = { role: item.checked === undefined ? "menuitem" : "menuitemradio", "aria-checked": item.checked } as const;
  return (
    <button
      type="button"
      tabIndex={-1}
      class={classes(item.danger && "toned tone-danger")}
      disabled={item.disabled}
      onClick={select}
      {...meaning}
    >
      {item.icon && <Icon name={item.icon} />}
      <span class="grow">{item.label}</span>
      {item.checked && <Icon name="check" />}
    </button>
  );
}

export function Menu({ label, items, children, tabIndex, variant = children ? "secondary" : "ghost" }: MenuProps) {
  const id = useId();
  const button = useRef<HTMLButtonElement>(null);
  const menu = useRef<HTMLDivElement>(null);
  const [isOpen, setOpen] = useState(false);
  useLayoutEffect(() => {
    if (!isOpen || !menu.current || !button.current) return;
    place(menu.current, button.current.getBoundingClientRect());
    moveFocus(menu.current, "Home");
  }, [isOpen]);
  const close = () => {
    menu.current?.togglePopover(false);
    button.current?.focus();
  };
  const onKeyDown = (event: KeyboardEvent) => {
    event.stopPropagation();
    if (event.key === "Tab") close();
    if (menu.current && moveFocus(menu.current, event.key)) event.preventDefault();
  };
  if (!items.some((item) => typeof item === "object")) return null;
  return (
    <>
      <button
        ref={button}
        type="button"
        class={classes("button", `button-${variant}`, !children && "button-icon button-small")}
        aria-label={label}
        tabIndex={tabIndex}
        aria-haspopup="menu"
        aria-expanded={isOpen}
        popovertarget={id}
      >
        {children}
        <Icon name={children ? "chevron-down" : "more"} />
      </button>
      <div
        ref={menu}
        id={id}
        class="menu"
        role="menu"
        popover="auto"
        onToggle={(event) => setOpen(event.newState === "open")}
        onKeyDown={onKeyDown}
      >
        {isOpen && items.map((item) => (item === "separator" ? <hr /> : item && <Item key={item.label} item={item} onClose={close} />))}
      </div>
    </>
  );
}
