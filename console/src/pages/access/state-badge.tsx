import { Badge, type Tone } from "../../ui";

const STATES: Record<string, [string, Tone]> = {
  ok: ["Active", "ok"],
  enabled: ["Active", "ok"],
  disabled: ["Disabled", "warning"],
  suspended: ["Suspended", "warning"],
  expired: ["Expired", "neutral"],
  hidden: ["No access", "neutral"],
  refused: ["Unreadable policy", "danger"],
  damaged: ["Damaged", "danger"],
  "pending-deletion": ["Deletion scheduled", "danger"],
};

export function StateBadge({ state }: { state: string }) {
  const [label, tone] = STATES[state] ?? [state, "neutral"];
  return (
    <Badge dot tone={tone}>
      {label}
    </Badge>
  );
}
