import { formatBytes } from "../../../lib";
import { Badge, Name } from "../../../ui";
import { conditionsOf, type Filter, onlyIf, type Status } from "../model/drafts";

export function Lines({ lines, otherwise = "–" }: { lines: (string | undefined)[]; otherwise?: string }) {
  const shown = lines.filter((line) => line !== undefined);
  return (
    <>
      {(shown.length > 0 ? shown : [otherwise]).map((line) => (
        <div key={line}>
          <Name value={line} wrap={line.length < 100} />
        </div>
      ))}
    </>
  );
}

export function Scope({ rule }: { rule: { Filter?: Filter; Prefix?: string } }) {
  const { Prefix: prefix, Tags: tags = [], ObjectSizeGreaterThan: above, ObjectSizeLessThan: below } = conditionsOf(rule);
  const lines = [
    onlyIf(prefix, `Starts with ${prefix}`),
    ...tags.map((tag) => `Tagged ${tag.Key}=${tag.Value}`),
    onlyIf(above !== undefined, `Larger than ${formatBytes(above)}`),
    onlyIf(below !== undefined, `Smaller than ${formatBytes(below)}`),
  ];
  return <Lines lines={lines} otherwise="The whole bucket" />;
}

export function StatusBadge({ status }: { status: Status | "Off" | "Suspended" }) {
  return (
    <Badge dot tone={status === "Enabled" ? "ok" : "neutral"}>
      {status}
    </Badge>
  );
}
