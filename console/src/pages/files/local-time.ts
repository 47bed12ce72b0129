/** The value of a datetime-local field, which `new Date()` reads back. */
export function localTimeValue(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

export const TIME_ZONE_HINT = `In your time zone, ${Intl.DateTimeFormat().resolvedOptions().timeZone}.`;
