import { useMemo, useState } from "preact/hooks";
import { type Admin, admin, can, type GetResponse } from "../../api";
import {
  formatBytes,
  formatCount,
  formatDuration,
  formatTime,
  href,
  plural,
  type Route,
  useDebounced,
  usePoll,
  visibleText,
} from "../../lib";
import { Badge, Button, Details, Drawer, EmptyState, Loaded, Name, Notice, SearchField, Select, Table } from "../../ui";
import { HttpStatus, RowButton, resourceName, SilentNotice } from "./parts";

type Line = Admin["GatewayTraceLine"];
type Trace = Omit<GetResponse<"trace/all">, "cursor" | "more"> & { cursor?: string };

const LINES_MAX = 1000;
const PAGES_PER_POLL_MAX = 10;
const STATUSES = [
  { value: "", label: "Any status" },
  { value: "2xx", label: "Successful (2xx)" },
  { value: "4xx", label: "Client errors (4xx)" },
  { value: "403", label: "Denied (403)" },
  { value: "404", label: "Not found (404)" },
  { value: "5xx", label: "Server errors (5xx)" },
];
const clock = new Intl.DateTimeFormat("en", {
  hour: "2-digit",
  minute: "2-digit",
  second: "2-digit",
  fractionalSecondDigits: 3,
  hourCycle: "h23",
});

/** Each call of the result adds what is new, and returns the latest lines, newest first. */
function traceReader(bucket: string, status: string): (signal: AbortSignal) => Promise<Trace> {
  let trace: Trace = { dropped: 0, silent: [], lines: [] };
  return async (signal) => {
    for (let count = 0; count < PAGES_PER_POLL_MAX; count++) {
      const page = await admin.get("trace/all", { after: trace.cursor, bucket: bucket || undefined, status: status || undefined }, signal);
      trace = { ...page, dropped: trace.dropped + page.dropped, lines: [...page.lines.reverse(), ...trace.lines].slice(0, LINES_MAX) };
      if (!page.more) break;
    }
    return trace;
  };
}

function LineDrawer({ line, onClose }: { line: Line; onClose: () => void }) {
  const audit = href(["cluster", "audit"], { bucket: line.bucket, prefix: line.key, operation: line.op, refused: "true" });
  return (
    <Drawer
      title={line.op || line.method}
      description={formatTime(line.time_ms)}
      onClose={onClose}
      footer={line.status === 403 && can("cairn:AuditSearch") && <Button href={audit}>Find out why it was denied</Button>}
    >
      {line.cut && <Notice tone="warning">The response was interrupted.</Notice>}
      <Details
        items={[
          ["Status", <HttpStatus key="status" status={line.status} code={line.code} />],
          ["Resource", <Name key="resource" value={resourceName(line)} wrap />],
          ["Access key", <Name key="caller" value={line.principal} wrap />],
          ["Address", line.peer],
          ["Duration", formatDuration(line.us / 1e6)],
          ["Received", formatBytes(line.received)],
          ["Sent", formatBytes(line.sent)],
          Boolean(line.node) && ["Served by", visibleText(line.node)],
          ["Request ID", line.id],
        ]}
      />
    </Drawer>
  );
}

function Lines({ trace, onOpen }: { trace: Trace; onOpen: (line: Line) => void }) {
  return (
    <>
      <SilentNotice silent={trace.silent} />
      {trace.dropped > 0 && <Notice>The trace fell behind and skipped {plural(trace.dropped, "request")}.</Notice>}
      <Table
        label="Requests"
        rows={trace.lines}
        rowKey={(line) => `${line.node} ${line.id}`}
        empty={
          <EmptyState icon="activity" title="Waiting for requests">
            S3 requests appear here as they finish. The latest {formatCount(LINES_MAX)} are kept.
          </EmptyState>
        }
        columns={[
          { header: "Time", cell: (line) => <RowButton label={clock.format(line.time_ms)} onClick={() => onOpen(line)} /> },
          { header: "Operation", cell: (line) => line.op || line.method },
          { header: "Resource", cell: (line) => <Name value={resourceName(line)} /> },
          { header: "Status", cell: (line) => <HttpStatus status={line.status} code={line.code} /> },
          { header: "Access key", cell: (line) => <Name value={line.principal} /> },
          { header: "Duration", align: "right", cell: (line) => formatDuration(line.us / 1e6), sort: (line) => line.us },
        ]}
      />
    </>
  );
}

export function LiveTrace({ query }: Pick<Route, "query">) {
  const [bucket, setBucket] = useState(query.bucket ?? "");
  const [status, setStatus] = useState(query.status ?? "");
  const [isPaused, setPaused] = useState(false);
  const [open, setOpen] = useState<Line>();
  const settledBucket = useDebounced(bucket.trim());
  const reader = useMemo(() => traceReader(settledBucket, status), [settledBucket, status]);
  const trace = usePoll(reader, [reader], isPaused ? 0 : 1000);
  return (
    <>
      <div class="row">
        <SearchField label="Exact bucket name" value={bucket} onChange={setBucket} />
        <Select label="Status" hideLabel value={status} options={STATUSES} onChange={setStatus} />
        <span class="grow" />
        {!isPaused && !trace.error && (
          <Badge tone="ok" dot>
            Live
          </Badge>
        )}
        <Button icon={isPaused ? "play" : "pause"} onClick={() => setPaused(!isPaused)}>
          {isPaused ? "Resume" : "Pause"}
        </Button>
      </div>
      {isPaused && <Notice>The trace is paused. It may miss requests until you resume it.</Notice>}
      <Loaded load={trace}>{(data) => <Lines trace={data} onOpen={setOpen} />}</Loaded>
      {open && <LineDrawer line={open} onClose={() => setOpen(undefined)} />}
    </>
  );
}
