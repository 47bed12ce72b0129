// The adapter for uPlot, which is loaded with the first chart.
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";

interface PlotOptions {
  colors: string[];
  height: number;
  isBinary: boolean;
  format: (value: number) => string;
  onPoint: (index: number | undefined) => void;
}

const POWERS_OF_TWO = Array.from({ length: 62 }, (_, power) => 2 ** power);
const TIME_LABELS = [
  [86_400, "{MMM} {D}"],
  [6 * 3600, "{WWW} {HH}:{mm}"],
  [60, "{HH}:{mm}"],
  [0, "{HH}:{mm}:{ss}"],
];

function token(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(name).trim();
}

function line(color: string): uPlot.Series {
  const fill = (plot: uPlot) => {
    const gradient = plot.ctx.createLinearGradient(0, 0, 0, plot.ctx.canvas.height);
    gradient.addColorStop(0, `${color}30`);
    gradient.addColorStop(1, `${color}00`);
    return gradient;
  };
  const isAlone = (plot: uPlot, index: number) => Array.from(plot.data[index] ?? []).filter((value) => value !== null).length === 1;
  return { stroke: color, width: 1.75, pxAlign: 0, fill, points: { show: isAlone, fill: color } };
}

export function createPlot(host: HTMLElement, { colors, height, isBinary, format, onPoint }: PlotOptions): uPlot {
  const axis = { stroke: token("--text-muted"), font: `11px ${token("--font")}`, gap: 8, ticks: { show: false } };
  const resizer = new ResizeObserver(() => plot.setSize({ width: host.clientWidth, height }));
  const options: uPlot.Options = {
    width: host.clientWidth,
    height,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: { range: ({ data }, min, max) => (data[0].length === 1 ? [min - 3600, min + 3600] : [min, max]) },
      y: { range: (_, __, max) => [0, max > 0 ? max * 1.1 : 1] },
    },
    series: [{}, ...colors.map(token).map(line)],
    axes: [
      { ...axis, size: 24, space: 64, grid: { show: false }, values: TIME_LABELS },
      {
        ...axis,
        ...(isBinary && { incrs: POWERS_OF_TWO }),
        grid: { stroke: token("--border"), width: 1 },
        size: (_, labels) => 12 + 6.5 * Math.max(2, ...(labels ?? []).map((label) => label.length)),
        values: (_, ticks) => ticks.map((tick) => format(tick)),
      },
    ],
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? undefined)], destroy: [() => resizer.disconnect()] },
  };
  const plot: uPlot = new uPlot(options, [[], ...colors.map(() => [])], host);
  resizer.observe(host);
  return plot;
}
