import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { classes, formatBytes, plural, visibleText } from "../../../lib";
import { Badge, Icon, type IconName, Menu, type MenuItem, Name, Notice, Time, toastError } from "../../../ui";
import { type Folder, folderOf, nameBelow } from "../keys";
import type { Entry } from "../objects";
import { type Exposure, PublicBadge, useExposures } from "../public";
import type { Order } from "./order";
import type { FolderSizes } from "./sizes";
import { hasThumbnail, Thumbnail } from "./thumbnail";
import type { Rows } from "./use-rows";
import { HEADER_PX, ROW_PX, useVirtualRows } from "./virtual-rows";

/** "all" includes the rows that have not been listed. */
export type Selection = ReadonlyMap<string, Entry> | "all";

interface TableProps {
  rows: Rows;
  folder: Folder;
  sizes: FolderSizes;
  mayRead?: boolean;
  selection: Selection;
  onSelect: (selection: Selection) => void;
  hrefOf: (entry: Entry) => string;
  menuOf: (entry: Entry, isPublic: boolean) => (MenuItem | false)[];
}

const ICONS: [RegExp, IconName][] = [
  [/\.(png|jpe?g|gif|webp|avif|svg|heic)$/i, "image"],
  [/\.(mp4|webm|mov|mkv)$/i, "video"],
  [/\.(parquet|csv|tsv|xlsx)$/i, "table"],
  [/\.(json|ya?ml|xml|html|js|py|sh)$/i, "code"],
  [/\.(txt|md|log|pdf|docx)$/i, "file-text"],
];

function ColumnHeader({ column, order, onOrder }: { column: Order["column"]; order?: Order; onOrder: (order: Order) => void }) {
  const sign = order?.column === column ? order.sign : 0;
  return (
    <th scope="col" class={`files-${column.toLowerCase()}`} aria-sort={(["descending", undefined, "ascending"] as const)[sign + 1]}>
      <button type="button" onClick={() => onOrder({ column, sign: -sign || 1 })}>
        {column}
        {sign !== 0 && <Icon name={sign > 0 ? "arrow-up" : "arrow-down"} size={12} />}
      </button>
    </th>
  );
}

interface CellsProps {
  entry: Entry;
  table: TableProps;
  tabIndex: number;
  exposure: Exposure | undefined;
  onToggle: (isRange: boolean) => void;
}

function SizeCell({ entry, name, sizes, tabIndex }: { entry: Entry; name: string; sizes: FolderSizes; tabIndex: number }) {
  if (entry.isDeleted) return <Badge tone="warning">Deleted</Badge>;
  if (!entry.isFolder) return <>{formatBytes(entry.size)}</>;
  const size = sizes.of(entry.key);
  if (size) return <span title={plural(size.fileCount, "file")}>{formatBytes(size.bytes) + (size.isFinal ? "" : "…")}</span>;
  return (
    <button
      type="button"
      class="files-calculate"
      aria-label={`Calculate the size of ${visibleText(name)}`}
      tabIndex={tabIndex}
      onClick={() => sizes.calculate(entry.key).catch(toastError)}
    >
      Calculate
    </button>
  );
}

/** Do not memoize this. Reused nodes link each render to the next, which keeps every row that was ever drawn in memory. */
function Cells({ entry, table, tabIndex, exposure, onToggle }: CellsProps) {
  const { selection } = table;
  const name = nameBelow(table.folder.prefix, entry.key);
  const icon = entry.isFolder ? "folder" : ICONS.find(([pattern]) => pattern.test(name))?.[1];
  const path = name.endsWith("/") ? "" : folderOf(name);
  return (
    <>
      <td>
        <label class="files-check">
          <input
            type="checkbox"
            aria-label={`Select ${visibleText(name)}`}
            tabIndex={tabIndex}
            disabled={selection === "all"}
            checked={selection === "all" || selection.has(entry.key)}
            onClick={(event) => onToggle(event.shiftKey)}
          />
        </label>
      </td>
      <td class="files-entry">
        <a
          class={classes("row-link", entry.isFolder && "files-folder")}
          href={table.hrefOf(entry)}
          aria-label={path ? visibleText(name) : undefined}
          tabIndex={tabIndex}
        >
          {table.mayRead && hasThumbnail(entry) ? (
            <Thumbnail bucket={table.folder.bucket} entry={entry} />
          ) : (
            <Icon name={icon ?? "file"} size={18} />
          )}
          <span class="files-label">
            {path && <Name value={path} />}
            <Name value={name.slice(path.length)} />
          </span>
        </a>
        <PublicBadge exposure={exposure} />
      </td>
      <td class="files-size muted">
        <SizeCell {...{ entry, name, tabIndex }} sizes={table.sizes} />
      </td>
      <td class="files-modified muted">
        <Time value={entry.modified} />
      </td>
      <td>
        <Menu
          label={`Actions for ${visibleText(name)}`}
          items={table.menuOf(entry, exposure === "public" || exposure === "conditional")}
          tabIndex={tabIndex}
        />
      </td>
    </>
  );
}

/** Arrow keys move between rows. Only one row takes part in the tab order, so that Tab can leave a list of any length. */
function useRowFocus(view: ReturnType<typeof useVirtualRows>, count: number) {
  const [row, setRow] = useState(0);
  const isDue = useRef(false);
  const active = row >= view.first && row < view.end ? row : view.topRow;
  useLayoutEffect(() => {
    const link = isDue.current && view.scroller.current?.querySelector<HTMLElement>(`[aria-rowindex="${row + 2}"] a`);
    if (!link) return;
    isDue.current = false;
    if (document.activeElement === view.scroller.current) link.focus({ preventScroll: true });
  });
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1, PageDown: view.pageRows - 1, PageUp: 1 - view.pageRows, Home: -count, End: count }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const next = Math.max(0, Math.min(count - 1, active + step));
    view.reveal(next);
    if (next === row) return;
    view.scroller.current?.focus({ preventScroll: true }); // It holds the focus until the row has arrived.
    isDue.current = true;
    setRow(next);
  };
  return { active, setRow, onKeyDown };
}

export function FileTable(props: TableProps) {
  const { rows, selection, onSelect } = props;
  const { whole } = rows;
  const view = useVirtualRows(rows.count);
  const focus = useRowFocus(view, rows.count);
  const lastToggled = useRef(0);
  const shown = rows.slice(view.first, view.end);
  const exposures = useExposures(
    props.folder.bucket,
    shown.flatMap((entry) => (entry && !entry.isDeleted ? [entry.key] : [])),
  );
  useLayoutEffect(() => void rows.show(view.first, view.end), [rows.source, view.first, view.end]);

  const toggle = (entry: Entry, row: number, isRange: boolean) => {
    if (selection === "all") return;
    const range = isRange ? rows.slice(Math.min(row, lastToggled.current), Math.max(row, lastToggled.current) + 1) : [entry];
    const next = new Map(selection);
    for (const each of range.every((each) => each !== undefined) ? range : [entry]) {
      if (selection.has(entry.key)) next.delete(each.key);
      else next.set(each.key, each);
    }
    lastToggled.current = row;
    onSelect(next);
  };
  const isAll = selection === "all" || Boolean(whole?.every(({ key }) => selection.has(key)));
  const everything = () => (whole ? new Map(whole.map((entry) => [entry.key, entry])) : "all");
  const table = (
    // biome-ignore lint/a11y/noStaticElementInteractions: it handles the keys of the links inside it
    <div ref={view.scroller} class="files-scroller" tabIndex={-1} onScroll={view.onScroll} onKeyDown={focus.onKeyDown}>
      <table aria-label="Files" aria-rowcount={rows.isComplete ? rows.count + 1 : -1}>
        <thead>
          <tr aria-rowindex={1} style={{ height: `${HEADER_PX}px` }}>
            <th scope="col">
              <label class="files-check">
                <input type="checkbox" checked={isAll} onChange={() => onSelect(isAll ? new Map() : everything())} />
                <span class="visually-hidden">Select all</span>
              </label>
            </th>
            {(["Name", "Size", "Modified"] as const).map((column) => (
              <ColumnHeader key={column} column={column} order={rows.order} onOrder={rows.sort} />
            ))}
            <th scope="col">
              <span class="visually-hidden">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody style={{ height: `${view.heightPx}px` }}>
          {shown.map((entry, index) => {
            const row = view.first + index;
            return (
              <tr
                key={entry ? `/${entry.key}` : row}
                aria-rowindex={row + 2}
                style={{ top: `${view.topOf(row)}px`, height: `${ROW_PX}px` }}
                onFocusIn={() => focus.setRow(row)}
              >
                {entry ? (
                  <Cells
                    entry={entry}
                    table={props}
                    tabIndex={row === focus.active ? 0 : -1}
                    exposure={exposures.of(entry.key)}
                    onToggle={(isRange) => toggle(entry, row, isRange)}
                  />
                ) : (
                  <td class="files-pending" />
                )}
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
  return (
    <>
      {table}
      {exposures.error && <Notice tone="warning">It could not be checked which files are public. {exposures.error.message}</Notice>}
    </>
  );
}
