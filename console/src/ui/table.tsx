import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import { classes, formatCount } from "../lib";
import { Button } from "./button";
import { SearchField } from "./fields";
import { Icon } from "./icon";
import { EmptyState } from "./states";

export interface Column<Row> {
  header: string;
  cell: (row: Row) => ComponentChildren;
  /** Makes the column sortable. */
  sort?: (row: Row) => string | number;
  align?: "right";
  width?: string;
  hideOnPhone?: boolean;
}

interface TableProps<Row> {
  /** What the rows are, in the plural. */
  label: string;
  rows: readonly Row[];
  rowKey: (row: Row) => string | number;
  columns: (Column<Row> | false)[];
  /** Makes the first cell a link, and the whole row clickable. */
  rowHref?: (row: Row) => string;
  /** The last cell, usually a Menu. */
  rowActions?: (row: Row) => ComponentChildren;
  /** Adds a filter field, which searches this text. */
  filter?: (row: Row) => string;
  toolbar?: ComponentChildren;
  empty?: ComponentChildren;
  pageSize?: number;
  /** Set it while the server has further rows. */
  onLoadMore?: () => unknown;
}

type Order = { header: string; direction: "ascending" | "descending" } | undefined;
const collator = new Intl.Collator("en", { numeric: true });

function sorted<Row>(rows: readonly Row[], key: Column<Row>["sort"], order: Order): readonly Row[] {
  if (!key) return rows;
  const sign = order?.direction === "descending" ? -1 : 1;
  return [...rows].sort((left, right) => {
    const [a, b] = [key(left), key(right)];
    return sign * (typeof a === "number" && typeof b === "number" ? a - b : collator.compare(String(a), String(b)));
  });
}

function Header<Row>({ column, order, onOrder }: { column: Column<Row>; order: Order; onOrder: (order: Order) => void }) {
  const { header, sort, align, width } = column;
  const direction = order?.header === header ? order.direction : undefined;
  const toggle = () => onOrder({ header, direction: direction === "ascending" ? "descending" : "ascending" });
  const arrow = direction && <Icon name={direction === "ascending" ? "arrow-up" : "arrow-down"} size={12} />;
  return (
    <th scope="col" class={align} style={{ width }} aria-sort={direction}>
      {sort ? (
        <button type="button" onClick={toggle}>
          {header}
          {arrow}
        </button>
      ) : (
        header
      )}
    </th>
  );
}

function followRowLink(event: MouseEvent): void {
  const target = event.target as Element;
  // A button may already have replaced the icon that was clicked, and a menu its items.
  if (!target.isConnected) return;
  if (target.closest("td :is(a, button, input, label, dialog, .menu)") || getSelection()?.toString()) return;
  (event.currentTarget as Element).querySelector<HTMLElement>(".row-link")?.click();
}

function Pager({ first, size, total, onMove }: { first: number; size: number; total: number; onMove: (first: number) => void }) {
  return (
    <>
      <span class="grow muted small">
        {formatCount(first + 1)}–{formatCount(Math.min(total, first + size))} of {formatCount(total)}
      </span>
      <Button small icon="chevron-left" label="Previous page" disabled={first === 0} onClick={() => onMove(first - size)} />
      <Button small icon="chevron-right" label="Next page" disabled={first + size >= total} onClick={() => onMove(first + size)} />
    </>
  );
}

/** It has a frame of its own, except in a flush Card. On a phone each row becomes a block of labelled values. */
export function Table<Row>(props: TableProps<Row>) {
  const { label, rows, rowKey, rowHref, rowActions, filter, toolbar, empty, pageSize = 50, onLoadMore } = props;
  const [search, setSearch] = useState("");
  const [order, setOrder] = useState<Order>();
  const [wantedFirst, setFirst] = useState(0);
  const columns = props.columns.filter((column) => column !== false);
  const sortKey = columns.find((column) => column.header === order?.header)?.sort;
  const ordered = useMemo(() => sorted(rows, sortKey, order), [rows, sortKey, order]);
  const needle = search.trim().toLowerCase();
  const found = filter && needle ? ordered.filter((row) => filter(row).toLowerCase().includes(needle)) : ordered;
  const first = wantedFirst < found.length ? wantedFirst : 0;
  const hasFilter = filter && rows.length > 0;
  return (
    <div class="table">
      {(hasFilter || toolbar) && (
        <div class="table-toolbar row spread">
          {hasFilter && (
            <SearchField
              label={`Filter ${label.replace(/^[A-Z][a-z]/, (start) => start.toLowerCase())}`}
              value={search}
              onChange={(text) => {
                setSearch(text);
                setFirst(0);
              }}
            />
          )}
          {toolbar && <div class="row">{toolbar}</div>}
        </div>
      )}
      {rows.length === 0 && (empty ?? <EmptyState title="There is nothing here yet" />)}
      {rows.length > 0 && found.length === 0 && (
        <EmptyState icon="search" title="Nothing matches the filter" action={<Button onClick={() => setSearch("")}>Clear filter</Button>} />
      )}
      {found.length > 0 && (
        <div class="table-scroll">
          <table aria-label={label}>
            <thead>
              <tr>
                {columns.map((column) => (
                  <Header key={column.header} column={column} order={order} onOrder={setOrder} />
                ))}
                {rowActions && (
                  <th scope="col" class="table-actions">
                    <span class="visually-hidden">Actions</span>
                  </th>
                )}
              </tr>
            </thead>
            <tbody>
              {found.slice(first, first + pageSize).map((row) => (
                <tr key={rowKey(row)} onClick={rowHref && followRowLink}>
                  {columns.map(({ header, cell, align, hideOnPhone }, index) => (
                    <td key={header} data-label={header} class={classes(align, hideOnPhone && "hide-on-phone")}>
                      <div>
                        {index === 0 && rowHref ? (
                          <a class="row-link" href={rowHref(row)}>
                            {cell(row)}
                          </a>
                        ) : (
                          cell(row)
                        )}
                      </div>
                    </td>
                  ))}
                  {rowActions && (
                    <td class="table-actions">
                      <div>{rowActions(row)}</div>
                    </td>
                  )}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      {(found.length > pageSize || onLoadMore) && (
        <div class="table-footer row end">
          {found.length > pageSize && <Pager first={first} size={pageSize} total={found.length} onMove={setFirst} />}
          {onLoadMore && (
            <Button small onClick={() => onLoadMore()}>
              Load more
            </Button>
          )}
        </div>
      )}
    </div>
  );
}
