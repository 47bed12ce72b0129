import { formatBytes, formatCount } from "../../../lib";
import { Badge, Meter, Name } from "../../../ui";
import type { Quota } from "../storage";

function Usage({ scope, quota, unit }: { scope: string; quota: Quota; unit: "bytes" | "objects" }) {
  const [used, hard, soft] = [quota[unit], quota[`max_${unit}`], quota[`soft_${unit}`]];
  const limit = hard ?? soft;
  if (limit === null) return null;
  const format = unit === "bytes" ? formatBytes : formatCount;
  const label = `${unit === "bytes" ? "Size" : "Objects"}${quota.scope === scope ? "" : ` of the ${quota.scope} ${quota.name}`}`;
  return (
    <div class="stack tight">
      <div class="row spread small">
        <span class="row">
          <Name value={label} />
          {hard !== null && used >= hard && <Badge tone="danger">Full</Badge>}
        </span>
        <span class="muted">
          {format(used)}
          {hard !== null && ` of ${format(hard)}`}
          {soft !== null && `, warning at ${format(soft)}`}
        </span>
      </div>
      <Meter label={label} value={used} max={limit} />
    </div>
  );
}

/** The quotas of other scopes than `scope` are labelled with their holder. */
export function QuotaMeters({ scope, quotas }: { scope: string; quotas: Quota[] }) {
  return (
    <>
      {quotas.flatMap((quota) =>
        (["bytes", "objects"] as const).map((unit) => <Usage key={quota.scope + unit} scope={scope} quota={quota} unit={unit} />),
      )}
    </>
  );
}
