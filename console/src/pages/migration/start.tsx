import { useState } from "preact/hooks";
import { formatBytes, formatCount, href, navigate, plural, sentence, useLoad, visibleText } from "../../lib";
import { Button, Card, Checkbox, EmptyState, ErrorNotice, Form, Loaded, Name, Notice, Table, TextField, toast } from "../../ui";
import { wordsOf } from "../buckets/model/drafts";
import { useServicePicker } from "../buckets/outbound/picker";
import { REMOTES } from "../buckets/outbound/remotes";
import { useServices } from "../buckets/outbound/services";
import {
  type BucketPlan,
  blockingSettings,
  type Count,
  canStart,
  countBucket,
  loadPlan,
  type Plan,
  type Source,
  startBuckets,
} from "./plan";

function Findings({ plan, count }: { plan: BucketPlan; count?: Count }) {
  if (plan.problems.length === 0 && !count?.archived && !count?.unusable_ids) return null;
  const blocks = blockingSettings(plan).length > 0;
  return (
    <Notice
      tone={blocks || plan.problems.some(({ setting }) => setting === "sample") ? "warning" : "info"}
      title={blocks ? `Some settings of ${plan.bucket} cannot be carried over` : `Notes on ${plan.bucket}`}
    >
      {plan.problems.map(({ setting, reason }) => (
        <div key={setting + reason}>
          <code>{setting}</code>: {visibleText(sentence(reason))}
        </div>
      ))}
      {Boolean(count?.unusable_ids) && <div>Cairn cannot keep the ids of {plural(count?.unusable_ids ?? 0, "version")}.</div>}
      {Boolean(count?.archived) && (
        <div>{plural(count?.archived ?? 0, "archived version")} may have to be restored at the source first.</div>
      )}
    </Notice>
  );
}

function Fit({ counts, plan: { freeBytes, isLimitedByQuota } }: { counts: (Count | undefined)[]; plan: Plan }) {
  const bytes = counts.reduce((sum, count) => sum + (count?.bytes ?? 0), 0);
  const amounts = `${formatBytes(bytes)} to copy, and room for about ${formatBytes(freeBytes)}${isLimitedByQuota ? " in the account's quota" : ""}.`;
  if (bytes > freeBytes) return <Notice tone="danger">The data does not fit: {amounts}</Notice>;
  if (counts.some((count) => count?.next !== null)) return <Notice>The count is not complete yet: at least {amounts}</Notice>;
  return <Notice tone="ok">The data fits: {amounts}</Notice>;
}

function settingsText({ refusal, state, settings }: BucketPlan): string {
  if (refusal) return visibleText(sentence(refusal));
  return state ? `Already started (${state})` : settings.join(", ") || "None";
}

function PlanForm({ source, plan }: { source: Source; plan: Plan }) {
  const [chosen, setChosen] = useState(plan.buckets.filter(canStart));
  const [counts, setCounts] = useState(new Map<BucketPlan, Count>());
  const [accepts, setAccepts] = useState(false);
  const [paused, setPaused] = useState(false);
  const counting = useLoad(
    async (signal) => {
      for (const row of plan.buckets.filter(canStart))
        await countBucket(source.remote, row.bucket, signal, (count) => setCounts((earlier) => new Map(earlier).set(row, count)));
    },
    [plan],
  );
  const needsConsent = chosen.some((row) => blockingSettings(row).length > 0);
  const choose = (row: BucketPlan) => (isChosen: boolean) => {
    setChosen(plan.buckets.filter((other) => (other === row ? isChosen : chosen.includes(other))));
    setAccepts(false);
  };
  const start = async () => {
    await startBuckets(source, chosen, paused);
    toast(`Applications can now use ${plural(chosen.length, "bucket")} through Cairn.`);
    navigate(href(["migration"]));
  };
  return (
    <Form
      submitLabel={`Migrate ${plural(chosen.length, "bucket")}`}
      disabled={chosen.length === 0 || (needsConsent && !accepts)}
      onSubmit={start}
    >
      <Table
        label="Buckets of the source"
        rows={plan.buckets}
        rowKey={(row) => row.bucket}
        empty={<EmptyState icon="bucket" title="The source lists no buckets for these keys" />}
        columns={[
          {
            header: "Bucket",
            cell: (row) => (
              <Checkbox
                label={<Name value={row.bucket} />}
                checked={chosen.includes(row)}
                disabled={!canStart(row)}
                onChange={choose(row)}
              />
            ),
          },
          { header: "Objects", align: "right", cell: (row) => formatCount(counts.get(row)?.objects) },
          { header: "Versions", align: "right", cell: (row) => formatCount(counts.get(row)?.versions), hideOnPhone: true },
          { header: "Size", align: "right", cell: (row) => formatBytes(counts.get(row)?.bytes) },
          { header: "Settings", cell: settingsText },
        ]}
      />
      <ErrorNotice error={counting.error} />
      {chosen.length > 0 && <Fit counts={chosen.map((row) => counts.get(row))} plan={plan} />}
      {chosen.some((row) => row.restricts_remote) && (
        <Notice tone="warning">Other accounts can replicate to the source. The start restricts the remote to root's account.</Notice>
      )}
      {chosen.map((row) => (
        <Findings key={row.bucket} plan={row} count={counts.get(row)} />
      ))}
      {needsConsent && <Checkbox label="Migrate without what cannot be carried over" checked={accepts} onChange={setAccepts} />}
      <Checkbox
        label="Start paused"
        hint="Cairn serves the buckets from the source, and copies them once you resume."
        checked={paused}
        onChange={setPaused}
      />
    </Form>
  );
}

function PlanCard({ source, onBack }: { source: Source; onBack: () => void }) {
  const plan = useLoad((signal) => loadPlan(source, signal), [source]);
  return (
    <Card
      title={`Plan for ${visibleText(source.remote)}`}
      description="Object ACLs and unfinished uploads stay behind. The copy reports objects that it cannot read, such as those with SSE-C."
      actions={
        <Button icon="arrow-left" onClick={onBack}>
          Back
        </Button>
      }
    >
      <Loaded load={plan}>{(loaded) => <PlanForm source={source} plan={loaded} />}</Loaded>
    </Card>
  );
}

export function NewMigration() {
  const picker = useServicePicker(useServices(REMOTES), "Source", "name");
  const [remote, setRemote] = useState("");
  const [buckets, setBuckets] = useState("");
  const [account, setAccount] = useState("");
  const [source, setSource] = useState<Source>();
  if (source) return <PlanCard source={source} onBack={() => setSource(undefined)} />;
  return (
    <>
      <Card title="Plan a migration" description="A plan changes nothing. It shows what would be copied, and what cannot be carried over.">
        <Form
          submitLabel="Show plan"
          onSubmit={() => setSource({ remote, buckets: wordsOf(buckets), account: account.trim() || undefined })}
        >
          {picker.field({ value: remote, onChange: setRemote })}
          <div class="columns narrow">
            <TextField
              label="Buckets"
              placeholder="All buckets"
              hint="Separate their names with commas."
              value={buckets}
              onChange={setBuckets}
            />
            <TextField label="Account" placeholder="root" hint="It will own the buckets." value={account} onChange={setAccount} />
          </div>
        </Form>
      </Card>
      {picker.dialog}
    </>
  );
}
