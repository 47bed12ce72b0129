/** A Date, an ISO 8601 string, or milliseconds since 1970. */
export type Moment = Date | string | number;
type Amount = number | null | undefined;

const ABSENT = "–";
const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
const TIME_UNITS = [
  ["year", 31_536_000],
  ["day", 86_400],
  ["hour", 3600],
  ["minute", 60],
] as const;
const exact = new Intl.NumberFormat("en", { maximumFractionDigits: 2 });
const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const dateOnly = new Intl.DateTimeFormat("en", { dateStyle: "medium" });
const dateAndTime = new Intl.DateTimeFormat("en", { dateStyle: "medium", timeStyle: "medium", hourCycle: "h23" });

function isKnown(amount: Amount): amount is number {
  return Number.isFinite(amount);
}

/** "1.5 GiB" */
export function formatBytes(bytes: Amount): string {
  if (!isKnown(bytes)) return ABSENT;
  let [value, unit] = [bytes, 0];
  for (; Math.abs(value) >= 1023.5 && unit < BYTE_UNITS.length - 1; unit++) value /= 1024;
  return `${Number(value.toFixed(unit === 0 || Math.abs(value) >= 100 ? 0 : 1))} ${BYTE_UNITS[unit]}`;
}

/** "1.5 GiB/s" */
export function formatRate(bytesPerSecond: Amount): string {
  return isKnown(bytesPerSecond) ? `${formatBytes(bytesPerSecond)}/s` : ABSENT;
}

/** "1,234,567" */
export function formatCount(count: Amount): string {
  return isKnown(count) ? exact.format(count) : ABSENT;
}

/** "1.23M" */
export function formatCompact(count: Amount): string {
  return isKnown(count) ? compact.format(count) : ABSENT;
}

/** 0.25 is "25%". Only exactly none is "0%", and only exactly all is "100%". */
export function formatPercent(fraction: Amount): string {
  if (!isKnown(fraction)) return ABSENT;
  if (fraction > 0 && fraction < 0.001) return "<0.1%";
  if (fraction > 0.999 && fraction < 1) return ">99.9%";
  return `${Number((fraction * 100).toFixed(fraction < 0.1 || fraction > 0.99 ? 1 : 0))}%`;
}

/** "1 object", "2 objects" */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${formatCount(count)} ${count === 1 ? one : many}`;
}

/** "12 ms", "90 minutes", "3 days" */
export function formatDuration(seconds: Amount): string {
  if (!isKnown(seconds)) return ABSENT;
  if (seconds > 0 && seconds < 1) return `${Number((seconds * 1000).toPrecision(2))} ms`;
  const [unit, size] = TIME_UNITS.find(([, size]) => seconds >= 2 * size || seconds === size) ?? ["second", 1];
  return plural(Math.round(seconds / size), unit);
}

function formatMoment(moment: Moment | null | undefined, format: (ms: number) => string): string {
  const ms = new Date(moment ?? Number.NaN).getTime();
  return isKnown(ms) ? format(ms) : ABSENT;
}

export function formatDate(moment: Moment | null | undefined): string {
  return formatMoment(moment, dateOnly.format);
}

export function formatTime(moment: Moment | null | undefined): string {
  return formatMoment(moment, dateAndTime.format);
}

/** The value of a datetime-local field, which `new Date()` reads back. It is empty if the moment is invalid. */
export function localTimeValue(moment: Moment): string {
  const time = new Date(moment);
  return new Date(time.getTime() - time.getTimezoneOffset() * 60_000).toJSON()?.slice(0, 19) ?? "";
}

export const TIME_ZONE_HINT = `In your time zone, ${dateOnly.resolvedOptions().timeZone}.`;

/** "5 minutes ago" or "in 3 days", and the date beyond a month. */
export function formatRelative(moment: Moment | null | undefined, nowMs = Date.now()): string {
  return formatMoment(moment, (ms) => {
    const seconds = Math.round(Math.abs(ms - nowMs) / 60_000) * 60;
    if (seconds === 0) return "just now";
    if (seconds > 30 * 86_400) return formatDate(ms);
    return ms < nowMs ? `${formatDuration(seconds)} ago` : `in ${formatDuration(seconds)}`;
  });
}

/** Gives a message of the server a capital letter and a full stop. */
export function sentence(message: string): string {
  const text = message.trim().replace(/^[a-z](?=[a-z]* )/, (letter) => letter.toUpperCase());
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

/** Spells out characters that are invisible or that reorder their neighbours. Joiners stay, because scripts and emoji need them. */
export function visibleText(text: string): string {
  return text.replace(
    /[\p{Cc}\p{Bidi_Control}\u00ad\u200b\u2028\u2029\u2060\ufeff]/gu,
    (character) => `⟨U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}⟩`,
  );
}

export function classes(...names: (string | false | null | undefined)[]): string {
  return names.filter(Boolean).join(" ");
}
