export interface Part {
  number: number;
  start: number;
  end: number;
}

export const PART_BYTES = 16 * 2 ** 20;
const PARTS_MAX = 10_000;

export function partsOf(size: number, preferredBytes = PART_BYTES): Part[] {
  const bytes = Math.max(preferredBytes, Math.ceil(size / PARTS_MAX / 2 ** 20) * 2 ** 20);
  return Array.from({ length: Math.ceil(size / bytes) }, (_, index) => ({
    number: index + 1,
    start: index * bytes,
    end: Math.min(size, (index + 1) * bytes),
  }));
}
