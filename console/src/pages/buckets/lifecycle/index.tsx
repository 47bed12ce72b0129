import { useState } from "preact/hooks";
import { type Admin, admin, can } from "../../../api";
import { formatBytes, formatCount, usePoll } from "../../../lib";
import { Button, Dialog, EmptyState, ErrorNotice, Notice, Time } from "../../../ui";
import type { Bucket, TabProps } from "../bucket";
import { changeDocument } from "../documents";
import { Lines, Scope, StatusBadge } from "../editing/cells";
import { type RuleKind, RulesCard } from "../editing/rules-card";
import { onlyIf } from "../model/drafts";
import { describeActions, LIFECYCLE, type Lifecycle, type LifecycleDraft, type LifecycleRule, lifecycleMapping } from "../model/lifecycle";
import { LifecycleFields } from "./fields";
import { Preview } from "./preview";
import { reviewLifecycle } from "./review";

type Progress = Admin["LifecycleProgress"];

const KIND: RuleKind<Lifecycle, LifecycleRule, LifecycleDraft> = {
  tab: "lifecycle",
  title: "Lifecycle rules",
  description: "Delete or move data as it ages. Rules run when you save them, and then daily at midnight UTC.",
  loss: "Matching objects will no longer be deleted or moved. What was already deleted does not come back.",
  writeAction: "PutLifecycleConfiguration",
  format: LIFECYCLE,
  mapping: lifecycleMapping,
  rulesOf: (document) => document.Rules ?? [],
  withRules: (document, Rules) => ({ ...document, Rules }),
  newRule: (ID) => ({ ID, Status: "Enabled", Filter: {} }),
};

async function loadProgress(name: string, signal: AbortSignal): Promise<Progress | null> {
  if (!can("cairn:SettingRead")) return null;
  return (await admin.get("buckets/show", { name }, signal)).lifecycle_rules;
}

function describeResults(progress: Progress | null | undefined, rule: LifecycleRule) {
  const result = progress?.rules.find(({ id }) => id === rule.ID);
  if (!result) return [];
  return [
    onlyIf(result.removed, `${formatCount(result.removed)} removed (${formatBytes(result.removed_bytes)})`),
    onlyIf(result.moved, `${formatCount(result.moved)} moved (${formatBytes(result.moved_bytes)})`),
    onlyIf(result.locked, `${formatCount(result.locked)} kept by a lock`),
    onlyIf(result.failed, `${formatCount(result.failed)} failed`),
  ];
}

function NotRunning({ bucket, onStarted }: { bucket: Bucket; onStarted: () => void }) {
  const start = () =>
    changeDocument(bucket.name, LIFECYCLE, async (rules) => onlyIf(await reviewLifecycle(bucket, rules), rules)).then(onStarted);
  return (
    <Notice
      tone="warning"
      title="Some of these rules are not running"
      action={
        bucket.may(KIND.writeAction) && (
          <Button small onClick={start}>
            Review and save
          </Button>
        )
      }
    >
      They were stored by another release of Cairn, and take effect when they are saved again.
    </Notice>
  );
}

export function LifecycleTab(props: TabProps) {
  const { bucket } = props;
  const { data: progress, error, reload } = usePoll((signal) => loadProgress(bucket.name, signal), [bucket.name]);
  const [previewed, setPreviewed] = useState<Lifecycle>();
  const isDormant = Boolean(progress && (progress.state !== "acting" || progress.transitions_asleep));
  return (
    <>
      <ErrorNotice error={error} />
      {progress?.paused && (
        <Notice tone="warning" title="These rules are paused">
          The bucket's account is suspended. Nothing is deleted or moved until it is resumed.
        </Notice>
      )}
      {isDormant && <NotRunning bucket={bucket} onStarted={reload} />}
      <RulesCard
        {...props}
        kind={KIND}
        submitLabel="Review"
        reviewsEveryChange={isDormant}
        review={(next) => reviewLifecycle(bucket, next)}
        onSaved={reload}
        fields={(fields) => <LifecycleFields bucket={bucket} {...fields} />}
        actions={(document) =>
          document.Rules &&
          can("cairn:ObjectInspect") && (
            <Button icon="eye" onClick={() => setPreviewed(document)}>
              Preview
            </Button>
          )
        }
        columns={[
          { header: "Applies to", cell: (rule) => <Scope rule={rule} /> },
          { header: "What it does", cell: (rule) => <Lines lines={describeActions(rule)} /> },
          can("cairn:SettingRead") && { header: "Results", cell: (rule) => <Lines lines={describeResults(progress, rule)} /> },
          { header: "Status", cell: (rule) => <StatusBadge status={rule.Status} /> },
        ]}
        empty={
          <EmptyState icon="clock" title="This bucket has no lifecycle rules">
            Everything is kept until someone deletes it. A rule can clear out old logs, old versions or unfinished uploads.
          </EmptyState>
        }
      />
      {progress?.pass_ended && (
        <p class="muted small">
          The rules last ran <Time value={progress.pass_ended} />.
        </p>
      )}
      {previewed && (
        <Dialog wide title="What the rules will do" onClose={() => setPreviewed(undefined)}>
          <Preview bucket={bucket} rules={previewed} />
        </Dialog>
      )}
    </>
  );
}
