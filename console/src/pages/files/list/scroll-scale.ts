/** Browsers limit an element's height, Firefox to about 17 million pixels. A million rows need 44 million. */
export const HEIGHT_PX_MAX = 8_000_000;
const EDGE_PX = 200_000;

/** Maps a position in 0..from to one in 0..to. Both ends are mapped pixel for pixel, so that scrolling arrives there without a jump. */
export function rescale(position: number, from: number, to: number): number {
  if (from === to || position <= EDGE_PX) return position;
  if (position >= from - EDGE_PX) return to - (from - position);
  return Math.round(EDGE_PX + ((position - EDGE_PX) * (to - 2 * EDGE_PX)) / (from - 2 * EDGE_PX));
}
