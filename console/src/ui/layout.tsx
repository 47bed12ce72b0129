import type { ComponentChildren } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { classes, formatCount, visibleText } from "../lib";
import { Icon } from "./icon";
import { Name } from "./text";

export interface Crumb {
  label: string;
  href?: string;
}

export function Breadcrumbs({ items, label = "Breadcrumbs" }: { items: Crumb[]; label?: string }) {
  return (
    <nav aria-label={label}>
      <ol class="breadcrumbs">
        {items.map((item, index) => (
          <li key={item.href ?? item.label}>
            {index > 0 && <Icon name="chevron-right" size={14} />}
            {item.href ? (
              <a href={item.href}>
                <Name value={item.label} />
              </a>
            ) : (
              <Name value={item.label} />
            )}
          </li>
        ))}
      </ol>
    </nav>
  );
}

interface PageHeaderProps {
  title: string;
  description?: ComponentChildren;
  breadcrumbs?: Crumb[];
  badges?: ComponentChildren;
  actions?: ComponentChildren;
}

/** Every page has exactly one. It also names the browser's tab. */
export function PageHeader({ title, description, breadcrumbs, badges, actions }: PageHeaderProps) {
  useLayoutEffect(() => {
    document.title = `${visibleText(title)} · Cairn`;
  }, [title]);
  return (
    <header class="page-header">
      {breadcrumbs && <Breadcrumbs items={breadcrumbs} />}
      <div class="heading">
        <div class="heading-text">
          <div class="row">
            <h1>
              <Name value={title} />
            </h1>
            {badges}
          </div>
          {description && <p class="muted">{description}</p>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </div>
    </header>
  );
}

interface TabsProps<Id> {
  label: string;
  current: Id;
  /** A tab with an href is a link, so that it can be bookmarked. The others are buttons that call onChange. */
  tabs: readonly ({ id: Id; label: string; href?: string; count?: number } | false)[];
  onChange?: (id: Id) => void;
}

export function Tabs<Id extends string>({ label, current, tabs, onChange }: TabsProps<Id>) {
  const shown = tabs.filter((tab) => tab !== false);
  return (
    <nav class="tabs" aria-label={label}>
      {shown.map(({ id, label, href, count }) => {
        const content = (
          <>
            {label}
            {count !== undefined && <span class="badge tone-neutral">{formatCount(count)}</span>}
          </>
        );
        if (href)
          return (
            <a key={id} href={href} aria-current={id === current ? "page" : undefined}>
              {content}
            </a>
          );
        return (
          <button key={id} type="button" aria-current={id === current || undefined} onClick={() => onChange?.(id)}>
            {content}
          </button>
        );
      })}
    </nav>
  );
}

interface CardProps {
  title?: ComponentChildren;
  description?: ComponentChildren;
  actions?: ComponentChildren;
  footer?: ComponentChildren;
  /** The content reaches the edges, as a table should. */
  flush?: boolean;
  danger?: boolean;
  children?: ComponentChildren;
}

export function Card({ title, description, actions, footer, flush, danger, children }: CardProps) {
  return (
    <section class={classes("card", danger && "card-danger")}>
      {title && (
        <div class="heading">
          <div class="heading-text">
            <h2>{title}</h2>
            {description && <p class="muted small">{description}</p>}
          </div>
          {actions && <div class="row">{actions}</div>}
        </div>
      )}
      {children && <div class={flush ? "card-flush" : "card-body stack"}>{children}</div>}
      {footer && <div class="card-footer row">{footer}</div>}
    </section>
  );
}

/** Pairs of a label and a value. */
export function Details({ items }: { items: ([string, ComponentChildren] | false)[] }) {
  return (
    <dl class="details">
      {items.map(
        (item) =>
          item && (
            <div key={item[0]}>
              <dt>{visibleText(item[0])}</dt>
              <dd>{item[1] ?? "–"}</dd>
            </div>
          ),
      )}
    </dl>
  );
}
