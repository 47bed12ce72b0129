import type { ComponentChildren } from "preact";
import { classes } from "../lib";
import { Icon, type IconName } from "./icon";

export type Tone = "neutral" | "info" | "ok" | "warning" | "danger";

export function Badge({
  tone = "neutral",
  dot,
  icon,
  children,
}: {
  tone?: Tone;
  dot?: boolean;
  icon?: IconName;
  children: ComponentChildren;
}) {
  return (
    <span class={`badge tone-${tone}`}>
      {dot && <span class="dot" />}
      {icon && <Icon name={icon} size={12} />}
      {children}
    </span>
  );
}

export function fillTone(fraction: number): Tone {
  if (fraction >= 0.95) return "danger";
  return fraction >= 0.8 ? "warning" : "info";
}

interface MeterProps {
  label: string;
  value: number;
  max?: number;
  tone?: Tone;
  /** It shows work that is being done, so it does not turn red as it fills. */
  progress?: boolean;
}

export function Meter({ label, value, max = 1, tone, progress }: MeterProps) {
  const fraction = max > 0 ? Math.min(1, Math.max(0, value / max || 0)) : 0;
  const meaning = { role: progress ? "progressbar" : "meter", "aria-label": label, "aria-valuenow": Math.round(fraction * 100) } as const;
  return (
    <span class={`meter tone-${tone ?? (progress ? "info" : fillTone(fraction))}`} {...meaning}>
      {fraction > 0 && <span style={{ width: `${fraction * 100}%` }} />}
    </span>
  );
}

interface StatProps {
  label: string;
  value: ComponentChildren;
  hint?: ComponentChildren;
  tone?: Tone;
  children?: ComponentChildren;
}

/** Put several in <div class="stats">. */
export function Stat({ label, value, hint, tone, children }: StatProps) {
  return (
    <div class="stat">
      <div class="stat-label">{label}</div>
      <div class={classes("stat-value", tone && `toned tone-${tone}`)}>{value}</div>
      {children}
      {hint && <div class="muted small">{hint}</div>}
    </div>
  );
}
