import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import { loadChunk } from "../api/connection";
import { formatBytes, formatCompact, formatRate, formatTime, useLatest, useLoad, useStore } from "../lib";
import { isDark } from "../lib/theme";
import { ErrorNotice } from "./states";
import { Name } from "./text";

export interface Series {
  label: string;
  /** One for each time. A null leaves a gap. */
  values: (number | null)[];
  /** The name of a colour token, such as "--danger-solid". The default is the next of --chart-1 to --chart-6. */
  color?: string;
}

interface TimeChartProps {
  label: string;
  /** Seconds since 1970, ascending. */
  times: number[];
  series: Series[];
  /** With formatBytes or formatRate, the grid lines fall on powers of two. */
  format?: (value: number) => string;
  height?: number;
}

/** The legend shows the values under the pointer, or else the latest ones. */
export function TimeChart({ label, times, series, format = formatCompact, height = 180 }: TimeChartProps) {
  const host = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [pointed, setPointed] = useState<number>();
  const { data: library, error } = useLoad(() => loadChunk(() => import("./plot")), []);
  const dark = useStore(isDark);
  const colors = series.map(({ color }, index) => color ?? `--chart-${(index % 6) + 1}`);
  const isBinary = format === formatBytes || format === formatRate;
  const formatLatest = useLatest(format);
  // The plot is rebuilt only when its appearance changes.
  useLayoutEffect(() => {
    if (!library || !host.current) return;
    plot.current = library.createPlot(host.current, { colors, height, isBinary, format: formatLatest, onPoint: setPointed });
    return () => plot.current?.destroy();
  }, [library, dark, colors.join(), height, isBinary]);
  // A rebuilt plot needs the data again.
  useLayoutEffect(
    () => plot.current?.setData([times, ...series.map(({ values }) => values)]),
    [library, dark, height, isBinary, times, series],
  );
  return (
    <div class="chart">
      <ErrorNotice error={error} />
      <div class="chart-area" style={{ height: `${height}px` }}>
        <div ref={host} role="img" aria-label={label} />
        {times.length === 0 && <span class="chart-empty muted small">There is no data for this period yet.</span>}
        {pointed !== undefined && <span class="chart-time">{formatTime((times[pointed] ?? Number.NaN) * 1000)}</span>}
      </div>
      <ul class="chart-legend">
        {series.map(({ label, values }, index) => {
          const value = pointed === undefined ? values.findLast((known) => known !== null) : values[pointed];
          return (
            <li key={label}>
              <span class="dot" style={{ background: `var(${colors[index]})` }} />
              <Name value={label} />
              <strong>{typeof value === "number" ? format(value) : "–"}</strong>
            </li>
          );
        })}
      </ul>
    </div>
  );
}
