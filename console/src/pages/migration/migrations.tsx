import { admin, can } from "../../api";
import { formatBytes, formatCount, formatDuration, formatTime, href, navigate, plural, sentence, visibleText } from "../../lib";
import {
  Button,
  Card,
  CodeBlock,
  Details,
  Drawer,
  EmptyState,
  Loaded,
  Menu,
  type MenuItem,
  Meter,
  Name,
  Notice,
  Table,
  useDialog,
} from "../../ui";
import { useReport } from "../cluster/load";
import { ConditionBadge } from "../cluster/parts";
import { migrationActions, VerifyDialog } from "./actions";
import { FinishDialog } from "./finish";
import { isWorking, type Migration, type MigrationJob, STATES } from "./model";
import { Proof } from "./proof";

const TROUBLES_SHOWN = 3;

function State({ migration }: { migration: Migration }) {
  return isWorking(migration) && migration.trouble ? (
    <ConditionBadge label="Waiting" tone="warning" />
  ) : (
    <ConditionBadge {...STATES[migration.state]} />
  );
}

function Progress({ bucket, job }: { bucket: string; job: MigrationJob | null }) {
  if (!job) return <>–</>;
  if (job.ended || job.total === null) return <>{plural(job.seen, "version")}</>;
  return (
    <div class="row nowrap">
      <Meter label={`Progress of ${bucket}`} value={job.seen} max={job.total} progress />
      {formatCount(job.seen)} of {formatCount(job.total)}
    </div>
  );
}

function JobDetails({ job, isCopy }: { job: MigrationJob; isCopy: boolean }) {
  return (
    <>
      <h3>{isCopy ? "Last copy" : "Last comparison"}</h3>
      <Details
        items={[
          ["Started", formatTime(job.began)],
          ["Examined", plural(job.seen, "version")],
          isCopy && ["Copied", formatBytes(job.bytes)],
          ["Changed through Cairn", formatCount(job.changed)],
          [isCopy ? "Failed" : "Differences", formatCount(job.failed)],
          job.report !== null && ["Report", <Name key="report" value={`${job.report.bucket}/${job.report.prefix}`} wrap />],
        ]}
      />
      {job.samples.length > 0 && <CodeBlock value={job.samples.map((line) => visibleText(line ?? "")).join("\n")} />}
    </>
  );
}

function MigrationDrawer({ migration }: { migration: Migration }) {
  const { bucket, remote, trouble, without, copy, verify } = migration;
  return (
    <Drawer title={`Migration of ${bucket}`} onClose={() => navigate(href(["migration"]), { replace: true })}>
      {trouble && <Notice tone="warning">{visibleText(sentence(trouble))}</Notice>}
      <Details
        items={[
          ["State", <State key="state" migration={migration} />],
          ["Source", <Name key="remote" value={remote} />],
          without !== null && ["Not fully carried over", without.replaceAll(",", ", ")],
          ["Started", formatTime(migration.started)],
          ["Ended", formatTime(migration.ended)],
        ]}
      />
      <Proof migration={migration} />
      {verify && <JobDetails job={verify} isCopy={false} />}
      {copy && <JobDetails job={copy} isCopy />}
    </Drawer>
  );
}

function RowActions({ bucket, items: [next, ...others] }: { bucket: string; items: MenuItem[] }) {
  if (!next) return null;
  return (
    <div class="row end nowrap">
      <Button small icon={next.icon} onClick={next.onSelect}>
        {next.label}
      </Button>
      <Menu label={`Actions for ${bucket}`} items={others} />
    </div>
  );
}

export function Migrations({ openBucket }: { openBucket?: string }) {
  const migrations = useReport((signal) => admin.list("migrations", "migrations", {}, signal));
  const dialog = useDialog();
  const open = migrations.data?.find(({ bucket }) => bucket === openBucket);
  const troubled = migrations.data?.filter(({ trouble }) => trouble) ?? [];
  const actionsOf = (row: Migration) =>
    migrationActions(
      row,
      () => dialog.open(<VerifyDialog migration={row} onClose={dialog.close} />),
      () => dialog.open(<FinishDialog migration={row} onClose={dialog.close} />),
    );
  const planButton = can("cairn:SiteWrite") && (
    <Button variant="primary" href={href(["migration", "new"])}>
      Plan a migration
    </Button>
  );
  return (
    <>
      {troubled.slice(0, TROUBLES_SHOWN).map(({ bucket, trouble }) => (
        <Notice key={bucket} tone="warning" title={`The migration of ${bucket} needs attention`}>
          {visibleText(sentence(trouble ?? ""))}
        </Notice>
      ))}
      <Card title="Migrations" description="Each bucket is copied, verified and finished. Keep the source running until then." flush>
        <Loaded load={migrations}>
          {(rows) => (
            <Table
              label="Migrations"
              rows={rows}
              rowKey={(row) => row.bucket}
              rowHref={({ bucket }) => href(["migration"], { bucket })}
              filter={(row) => `${row.bucket} ${row.remote} ${STATES[row.state].label}`}
              rowActions={(row) => <RowActions bucket={row.bucket} items={actionsOf(row)} />}
              empty={
                <EmptyState icon="download" title="There are no migrations" action={planButton}>
                  A migration copies buckets with all their versions and settings.
                </EmptyState>
              }
              columns={[
                { header: "Bucket", cell: (row) => <Name value={row.bucket} /> },
                { header: "Source", cell: (row) => <Name value={row.remote} />, hideOnPhone: true },
                { header: "State", cell: (row) => <State migration={row} /> },
                { header: "Progress", cell: (row) => <Progress bucket={row.bucket} job={row.verify ?? row.copy} />, hideOnPhone: true },
                { header: "Time left", cell: (row) => formatDuration((row.verify ?? row.copy)?.eta_seconds), hideOnPhone: true },
              ]}
            />
          )}
        </Loaded>
      </Card>
      {open && <MigrationDrawer migration={open} />}
      {dialog.view}
    </>
  );
}
