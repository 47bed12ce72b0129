export const UNIT_BYTES = { TiB: 2 ** 40, TB: 1e12, GiB: 2 ** 30, GB: 1e9, MiB: 2 ** 20, MB: 1e6, bytes: 1 };
export const UNITS = Object.keys(UNIT_BYTES) as Size["unit"][];

/** An empty amount means no limit. */
export interface Size {
  amount: string;
  unit: keyof typeof UNIT_BYTES;
}

export function bytesOf({ amount, unit }: Size): number | null {
  return amount === "" ? null : Math.round(Number(amount) * UNIT_BYTES[unit]);
}

/** In the largest unit that is exact, so that saving a form does not round a limit. */
export function sizeOf(bytes: number | null): Size {
  if (!bytes) return { amount: String(bytes ?? ""), unit: "GiB" };
  const sizes = UNITS.map((unit) => ({ amount: String(Number((bytes / UNIT_BYTES[unit]).toFixed(2))), unit }));
  return sizes.find((size) => Number(size.amount) >= 1 && bytesOf(size) === bytes) ?? { amount: String(bytes), unit: "bytes" };
}
