// Small pieces that several views share.
import type { Admin } from "../../api";
import { visibleText } from "../../lib";
import { Badge, Notice } from "../../ui";
import type { Condition } from "./model";

export type SilentProcess = Admin["SilentProcess"];

export function ConditionBadge({ label, tone }: Condition) {
  return (
    <Badge tone={tone} dot>
      {label}
    </Badge>
  );
}

export function SilentNotice({ silent }: { silent: SilentProcess[] }) {
  if (silent.length === 0) return null;
  return (
    <Notice tone="warning" title="The requests of some processes are missing">
      {visibleText([...new Set(silent.map(({ node, reason }) => `${node}: ${reason}`))].join("; "))}
    </Notice>
  );
}

export function HttpStatus({ status, code }: { status: number; code?: string }) {
  if (status === 0) return <Badge>Disconnected</Badge>;
  if (status < 400) return <Badge tone="ok">{status}</Badge>;
  return (
    <Badge tone={status < 500 ? "warning" : "danger"}>
      {status} {code}
    </Badge>
  );
}

/** Opens the details of a table's row, from anywhere in the row. */
export function RowButton({ label, onClick }: { label: string; onClick: () => void }) {
  return (
    <button type="button" class="row-link cluster-row-button" onClick={onClick}>
      {label}
    </button>
  );
}

export function resourceName({ bucket = "", key }: { bucket?: string; key?: string }): string {
  return key ? `${bucket}/${key}` : bucket;
}

export function callerName(principal = ""): string {
  return principal.replace(/^arn:aws:\w+::0+:root$/, "root").replace(/^arn:aws:\w+::\d+:(user\/|(?=.*\/))/, "");
}
