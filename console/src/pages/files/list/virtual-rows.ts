// Decides which rows of a long list are drawn, and where. If the list is higher than an element can be, the scroll bar moves through it
// in proportion, while the wheel, touch and keys still move pixel for pixel.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useLatest } from "../../../lib";
import { HEIGHT_PX_MAX, rescale } from "./scroll-scale";

export const ROW_PX = 44;
export const HEADER_PX = 36;
const SPARE_ROWS = 4;
/** The drawn rows change in steps, so that most frames need no drawing. */
const STEP_ROWS = 4;
/** Only the scroll bar moves this far between two frames. */
const JUMP_PX = 4000;
const REST_MS = 200;

export function useVirtualRows(count: number) {
  const scroller = useRef<HTMLDivElement>(null);
  /** `offset` is the position in the whole list, and `top` the element's scroll position. */
  const at = useRef({ offset: 0, top: 0, restTimer: 0 }).current;
  const [topRow, setTopRow] = useState(0);
  const [shift, setShift] = useState(0);
  const [viewPx, setViewPx] = useState(0);
  const heightPx = Math.min(count * ROW_PX, HEIGHT_PX_MAX);
  const [offsetMax, topMax] = [Math.max(0, count * ROW_PX - viewPx), Math.max(0, heightPx - viewPx)];

  const draw = (offset: number, top: number) => {
    Object.assign(at, { offset, top });
    setTopRow(Math.max(0, Math.floor(offset / ROW_PX / STEP_ROWS) * STEP_ROWS));
    setShift(Math.round(offset - top));
  };
  const moveTo = useLatest((wanted: number) => {
    if (!scroller.current) return;
    const offset = Math.max(0, Math.min(wanted, offsetMax));
    const top = rescale(offset, offsetMax, topMax);
    if (Math.abs(top - scroller.current.scrollTop) >= 1) scroller.current.scrollTop = top;
    draw(offset, scroller.current.scrollTop);
  });
  const onScroll = () => {
    const top = scroller.current?.scrollTop ?? 0;
    const isJump = Math.abs(top - at.top) > JUMP_PX || offsetMax === topMax;
    draw(isJump ? rescale(top, topMax, offsetMax) : at.offset + top - at.top, top);
    clearTimeout(at.restTimer);
    // Putting the scroll bar back in proportion would stop a fling, so it waits for a rest.
    if (offsetMax > topMax) at.restTimer = window.setTimeout(() => scroller.current?.scrollTop === at.top && moveTo(at.offset), REST_MS);
  };
  useLayoutEffect(onScroll, [count]);
  useLayoutEffect(() => {
    const measure = () => setViewPx((scroller.current?.clientHeight ?? 0) - HEADER_PX);
    const observer = new ResizeObserver(measure);
    if (scroller.current) observer.observe(scroller.current);
    measure();
    return () => observer.disconnect();
  }, []);

  const pageRows = Math.ceil(viewPx / ROW_PX);
  return {
    scroller,
    onScroll,
    heightPx,
    topRow,
    pageRows,
    first: Math.max(0, Math.min(topRow, count) - SPARE_ROWS),
    end: Math.min(count, topRow + pageRows + STEP_ROWS + SPARE_ROWS),
    topOf: (row: number) => row * ROW_PX - shift,
    reveal: (row: number) => moveTo(Math.min(row * ROW_PX, Math.max(at.offset, (row + 1) * ROW_PX - viewPx))),
  };
}
