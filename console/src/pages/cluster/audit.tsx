import { useLayoutEffect, useState } from "preact/hooks";
import { formatTime, href, localTimeValue, navigate, plural, type Route, visibleText } from "../../lib";
import {
  Button,
  Card,
  Checkbox,
  CodeBlock,
  EmptyState,
  ErrorNotice,
  ErrorState,
  Form,
  Loading,
  Name,
  Notice,
  Spinner,
  Table,
  TextField,
} from "../../ui";
import { type AuditRecord, RecordDrawer } from "./audit-record";
import { type Found, useAuditSearch } from "./audit-search";
import { callerName, HttpStatus, RowButton, resourceName, SilentNotice } from "./parts";

type Filters = Route["query"];

/** The address holds UTC, so that a link means the same everywhere. The fields show local time. */
function toLocal(utc = ""): string {
  return localTimeValue(utc).slice(0, 16);
}

function toUtc(local = ""): string {
  return new Date(local).toJSON() ?? "";
}

function SearchForm({ filters, onSearch }: { filters: Filters; onSearch: (filters: Filters) => void }) {
  const [draft, setDraft] = useState<Filters>({});
  useLayoutEffect(() => setDraft({ ...filters, since: toLocal(filters.since), until: toLocal(filters.until) }), [href([], filters)]);
  const bind = (name: string) => ({ value: draft[name] ?? "", onChange: (value: string) => setDraft({ ...draft, [name]: value }) });
  const isBackwards = Boolean(draft.since && draft.until && draft.until <= draft.since);
  const refused = (
    <div class="grow">
      <Checkbox
        label="Only refused requests"
        checked={draft.refused === "true"}
        onChange={(only) => setDraft({ ...draft, refused: only ? "true" : "" })}
      />
    </div>
  );
  return (
    <Card>
      <Form
        submitLabel="Search"
        actions={refused}
        onSubmit={() => onSearch({ ...draft, since: toUtc(draft.since), until: toUtc(draft.until) })}
      >
        <div class="columns cluster-filters">
          <TextField label="Bucket" {...bind("bucket")} />
          <TextField label="Key starts with" {...bind("prefix")} />
          <TextField label="User or access key" {...bind("user")} />
          <TextField label="Operation contains" suggestions={["Delete", "Put", "Get", "List", "admin"]} {...bind("operation")} />
          <TextField label="From" type="datetime-local" {...bind("since")} />
          <TextField label="Until" type="datetime-local" error={isBackwards && "The end must be after the start."} {...bind("until")} />
        </div>
      </Form>
    </Card>
  );
}

function Gaps({ found }: { found: Found }) {
  const gaps = [
    found.unaudited.length > 0 && `No audit file is kept by ${found.unaudited.join(", ")}.`,
    found.lost > 0 && `${plural(found.lost, "record")} could not be written to the log.`,
    found.unreadable > 0 && `${plural(found.unreadable, "line")} could not be read.`,
    found.skipped_files > 0 && `${plural(found.skipped_files, "compressed file")} can only be searched with “cairn audit find”.`,
  ].filter(Boolean);
  return gaps.length > 0 ? (
    <Notice tone="warning" title="The results may be incomplete">
      {visibleText(gaps.join(" "))}
    </Notice>
  ) : null;
}

function AuditOff() {
  return (
    <Card flush>
      <EmptyState icon="file-text" title="No audit file is kept" action={<CodeBlock value="--audit-file /var/lib/cairn/audit.json" />}>
        To record who did what and why it was allowed, start the server with this option. In a cluster, set it on every gateway and voter.
      </EmptyState>
    </Card>
  );
}

function Results({ filters }: { filters: Filters }) {
  const { found, error, isRunning, proceed, stop } = useAuditSearch(filters);
  const [open, setOpen] = useState<AuditRecord>();
  if (!found) return error ? <ErrorState error={error} onRetry={proceed} /> : <Loading />;
  if (found.searched === 0 && found.silent.length === 0) return <AuditOff />;
  const toolbar = (
    <>
      {isRunning && <Spinner />}
      <span class="muted small" role="status">
        {plural(found.records.length, "record")}
        {found.next !== null && " so far"}, newest first
      </span>
      {found.next !== null && (
        <Button small onClick={() => void (isRunning ? stop() : proceed())}>
          {isRunning ? "Stop" : "Search older records"}
        </Button>
      )}
    </>
  );
  return (
    <>
      <ErrorNotice error={error} />
      <SilentNotice silent={found.silent} />
      <Gaps found={found} />
      <Table
        label="Audit records"
        rows={found.records}
        rowKey={(record) => `${record.node} ${record.id} ${record.time}`}
        toolbar={toolbar}
        empty={<EmptyState icon="search" title={found.next === null ? "No record matches" : "Nothing has been found so far"} />}
        columns={[
          { header: "Time", cell: (record) => <RowButton label={formatTime(record.time)} onClick={() => setOpen(record)} /> },
          { header: "Caller", cell: (record) => <Name value={callerName(record.principal)} /> },
          { header: "Operation", cell: (record) => <Name value={record.operation ?? ""} /> },
          { header: "Resource", cell: (record) => <Name value={resourceName(record)} /> },
          { header: "Status", cell: (record) => <HttpStatus status={record.status ?? 0} code={record.error} /> },
        ]}
      />
      {open && <RecordDrawer record={open} onClose={() => setOpen(undefined)} />}
    </>
  );
}

export function Audit({ query }: Pick<Route, "query">) {
  const [searchCount, setSearchCount] = useState(0);
  const { bucket, prefix, user, operation, since, until, refused } = query;
  const filters = { bucket, prefix, user, operation, since, until, refused };
  const search = (wanted: Filters) => {
    navigate(href(["cluster", "audit"], wanted));
    setSearchCount(searchCount + 1);
  };
  return (
    <>
      <SearchForm filters={filters} onSearch={search} />
      <Results key={`${searchCount} ${href([], filters)}`} filters={filters} />
    </>
  );
}
