const circle = (x: number, y: number, r: number) => `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;
const box = (x: number, y: number, width: number, height: number) =>
  `M${x + 2} ${y}h${width - 4}q2 0 2 2v${height - 4}q0 2-2 2h${4 - width}q-2 0-2-2v${4 - height}q0-2 2-2`;
const RING = circle(12, 12, 9);
const SHEET = "M14 3H7Q5 3 5 5v14q0 2 2 2h10q2 0 2-2V8l-5-5v5h5";
const FOLDER = "M3 7q0-2 2-2h4l2.5 2.5H19q2 0 2 2V18q0 2-2 2H5q-2 0-2-2z";
const TRAY = "M4 16v2q0 2 2 2h12q2 0 2-2v-2";

/** Strokes on a grid of 24 by 24. */
const PATHS = {
  activity: "M3 12h4l3-7 4 14 3-7h4",
  "arrow-down": "M12 5v14m-6-6 6 6 6-6",
  "arrow-left": "M19 12H5m6-6-6 6 6 6",
  "arrow-right": "M5 12h14m-6-6 6 6-6 6",
  "arrow-up": "M12 19V5m-6 6 6-6 6 6",
  bell: "M4 17h16l-2-3V9A6 6 0 0 0 6 9v5zM10 21h4",
  bucket: "M4 6a8 3 0 1 0 16 0A8 3 0 1 0 4 6l2 12.5c.5 3.3 11.5 3.3 12 0L20 6",
  chart: "M4 4v14q0 2 2 2h15M9 16v-4m5 4V6m5 10V9",
  check: "m5 12.5 4.5 4.5L19 7",
  "chevron-down": "m7 10 5 5 5-5",
  "chevron-left": "m14 7-5 5 5 5",
  "chevron-right": "m10 7 5 5-5 5",
  "chevron-up": "m7 14 5-5 5 5",
  clock: `${RING}M12 7v5l3 2`,
  close: "m6 6 12 12M18 6 6 18",
  code: "m8 7-5 5 5 5m8-10 5 5-5 5",
  copy: `${box(9, 9, 12, 12)}M5 15q-2 0-2-2V5q0-2 2-2h8q2 0 2 2`,
  danger: `${RING}M12 7.5v5m0 3.8v.1`,
  disk: `${box(3, 12, 18, 8)}M3.3 13 7 4h10l3.7 9M7 16h.1m3 0h.1`,
  download: `${TRAY}M12 4v11m-4-4 4 4 4-4`,
  edit: "m4 20 1-5L16 4q1-1 2 0l2 2q1 1 0 2L9 19zM14 6l4 4",
  external: "M10 5H6Q4 5 4 7v11q0 2 2 2h11q2 0 2-2v-4M14 4h6v6m0-6-9 9",
  eye: `M2 12c5-9 15-9 20 0-5 9-15 9-20 0${circle(12, 12, 2.8)}`,
  file: SHEET,
  "file-text": `${SHEET}M9 13h6m-6 4h4`,
  folder: FOLDER,
  "folder-plus": `${FOLDER}M12 11v6m-3-3h6`,
  globe: `${RING}M3 12h18M12 3c-5 5-5 13 0 18 5-5 5-13 0-18`,
  history: "M4 15a8.5 8.5 0 1 0 0-6M3.5 4v5h5M12.5 8v4l3 2",
  image: `${box(3, 4, 18, 16)}${circle(8.5, 9.5, 1.5)}M7 20l9-8 5 4`,
  info: `${RING}M12 11.5v5m0-8.8v.1`,
  key: `${circle(8, 16, 4.5)}M11.3 12.7 20 4m-2 2 3 3m-6 0 2 2`,
  layers: "m12 3 9 5-9 5-9-5zM3 12.5l9 5 9-5M3 17l9 5 9-5",
  link: "m9 15 6-6M11 6l1.5-1.5a5 5 0 0 1 7 7L18 13M13 18l-1.5 1.5a5 5 0 0 1-7-7L6 11",
  lock: `${box(5, 10, 14, 11)}M8 10V7a4 4 0 0 1 8 0v3`,
  menu: "M4 7h16M4 12h16M4 17h16",
  monitor: `${box(3, 4, 18, 12)}M12 16v4m-4 0h8`,
  moon: "M10 3.5A8.7 8.7 0 1 0 20.5 14 8 8 0 0 1 10 3.5",
  more: circle(5, 12, 0.8) + circle(12, 12, 0.8) + circle(19, 12, 0.8),
  ok: `${RING}M8.5 12.5 11 15l4.5-5.5`,
  overview: box(3, 3, 7, 10) + box(14, 3, 7, 5) + box(3, 17, 7, 4) + box(14, 12, 7, 9),
  pause: "M8 5v14m8-14v14",
  play: "M7 4.5v15L19 12z",
  plus: "M12 5v14M5 12h14",
  refresh: "M20 15a8.5 8.5 0 1 1 0-6m.5-5v5h-5",
  search: `${circle(10.5, 10.5, 6.5)}M15.5 15.5 20 20`,
  server: `${box(3, 3, 18, 7)}${box(3, 14, 18, 7)}M7 6.5h.1M7 17.5h.1`,
  settings: `M3 7h10m6 0h2M3 17h2m6 0h10${circle(16, 7, 3)}${circle(8, 17, 3)}`,
  shield: "m12 3 8 3v6q0 6-8 9-8-3-8-9V6zM9 12l2 2 4-4",
  "sign-out": "M9 4H6Q4 4 4 6v12q0 2 2 2h3m1-8h11m-4-4 4 4-4 4",
  sun: `${circle(12, 12, 4)}M12 2v2m0 16v2M2 12h2m16 0h2M5 5l1 1m12 12 1 1M5 19l1-1M18 6l1-1`,
  table: `${box(3, 4, 18, 16)}M3 10h18M3 15h18M10 4v16`,
  tag: "M3 3h8l10 10-8 8L3 11zM7.5 7.5h.1",
  trash: "M4 7h16M9 7V4h6v3M6 7l1 12q0 2 2 2h6q2 0 2-2l1-12",
  undo: "M8 4 3 9l5 5M3 9h12a5.5 5.5 0 0 1 0 11h-5",
  upload: `${TRAY}M12 15V4M8 8l4-4 4 4`,
  user: `${circle(12, 7.5, 4)}M4.5 21c0-8 15-8 15 0`,
  users: `${circle(9, 8, 3.5)}M2.5 20c0-7 13-7 13 0M16 4.5c4 1 4 6 0 7m2.5 4q3 1.5 3 4.5`,
  video: `${box(3, 4, 18, 16)}M10 9v6l5-3z`,
  warning: "M10.5 4.5q1.5-2 3 0L21 18q1 2-1.5 2h-15Q2 20 3 18zM12 9v4m0 3.5v.1",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name, size = 16 }: { name: IconName; size?: number }) {
  return (
    <svg class="icon" width={size} height={size} viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}

export function Spinner() {
  return <span class="spinner" aria-hidden="true" />;
}
