import type { ComponentChildren } from "preact";
import { ApiError } from "../api/errors";
import { type Load, visibleText } from "../lib";
import { Button } from "./button";
import { Icon, type IconName } from "./icon";
import type { Tone } from "./indicators";

interface MessageProps {
  title?: ComponentChildren;
  action?: ComponentChildren;
  children?: ComponentChildren;
}

export function Notice({ tone = "info", title, action, children }: MessageProps & { tone?: Tone }) {
  return (
    <div class={`notice tone-${tone}`} role={tone === "danger" ? "alert" : "status"}>
      <Icon name={tone === "neutral" ? "info" : tone} size={18} />
      <div class="notice-text">
        {title && <strong>{title}</strong>}
        {children && <div>{children}</div>}
      </div>
      {action && <div class="row">{action}</div>}
    </div>
  );
}

export function ErrorNotice({ error }: { error: Error | undefined }) {
  return error ? <Notice tone="danger">{visibleText(error.message)}</Notice> : null;
}

export function EmptyState({ icon = "layers", title, action, children }: MessageProps & { icon?: IconName }) {
  return (
    <div class="empty">
      <span class="empty-icon">
        <Icon name={icon} size={22} />
      </span>
      <strong>{title}</strong>
      {children && <div class="muted">{children}</div>}
      {action && <div class="row">{action}</div>}
    </div>
  );
}

export function ErrorState({ error, onRetry }: { error: Error; onRetry?: () => unknown }) {
  const isDenied = error instanceof ApiError && error.status === 403;
  return (
    <div role="alert">
      <EmptyState
        icon={isDenied ? "lock" : "warning"}
        title={isDenied ? "Access denied" : "This could not be loaded"}
        action={
          onRetry && (
            <Button icon="refresh" onClick={() => onRetry()}>
              Try again
            </Button>
          )
        }
      >
        {visibleText(error.message)}
      </EmptyState>
    </div>
  );
}

export function Loading() {
  return (
    <div class="loading" role="status" aria-label="Loading">
      <span />
      <span />
      <span />
    </div>
  );
}

/** Shows the loading state, the error or the data of useLoad() or usePoll(). */
export function Loaded<T>({ load, children }: { load: Load<T>; children: (data: T) => ComponentChildren }) {
  if (load.data === undefined && load.error) return <ErrorState error={load.error} onRetry={load.reload} />;
  if (load.data === undefined && load.loading) return <Loading />;
  return (
    <>
      {load.error && (
        <Notice tone="warning" title="This may be out of date">
          {visibleText(load.error.message)}
        </Notice>
      )}
      {children(load.data as T)}
    </>
  );
}
