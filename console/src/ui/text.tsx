import { classes, formatRelative, formatTime, type Moment, visibleText } from "../lib";

/** Any text that a user chose. It cannot reorder or widen its surroundings. It is cut to one line unless `wrap` is set. */
export function Name({ value, wrap, mono }: { value: string; wrap?: boolean; mono?: boolean }) {
  const text = visibleText(value);
  return (
    <bdi dir="ltr" class={classes(wrap ? "name-wrapped" : "name", mono && "mono")} title={wrap ? undefined : text}>
      {text}
    </bdi>
  );
}

/** "5 minutes ago", with the exact time as a tooltip. */
export function Time({ value }: { value: Moment | null | undefined }) {
  return (
    <span class="nowrap" title={formatTime(value)}>
      {formatRelative(value)}
    </span>
  );
}
