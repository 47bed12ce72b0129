import { can } from "../../../api";
import { usePoll } from "../../../lib";
import { Checkbox, type Column, EmptyState, Loaded, Name, TextField } from "../../../ui";
import type { TabProps } from "../bucket";
import { Scope, StatusBadge } from "../editing/cells";
import { type Fields, Group, ScopeFields } from "../editing/fields";
import { type RuleKind, RulesCard } from "../editing/rules-card";
import { REPLICATION, type Replication, type ReplicationDraft, type ReplicationRule, replicationMapping } from "../model/replication";
import { ServicesCard } from "../outbound/card";
import { useServicePicker } from "../outbound/picker";
import { REMOTES } from "../outbound/remotes";
import { useServices } from "../outbound/services";
import { VersioningNeeded } from "../settings/versioning";
import { DestinationCard, loadDestinations } from "./progress";

const KIND: RuleKind<Replication, ReplicationRule, ReplicationDraft> = {
  tab: "replication",
  title: "Replication rules",
  description: "Copy objects to another store, with the permissions of whoever saved the rules last.",
  loss: "Matching objects will no longer be copied, including those that are still waiting. Copies at the destination are kept.",
  writeAction: "PutReplicationConfiguration",
  format: REPLICATION,
  mapping: replicationMapping,
  rulesOf: (document) => document.Rules ?? [],
  withRules: (document, Rules) => (Rules.length > 0 ? { Role: "", ...document, Rules } : {}),
  newRule: (ID, others) => ({
    ID,
    Priority: Math.max(0, ...others.map((rule) => rule.Priority ?? 0)) + 1,
    Status: "Enabled",
    Filter: {},
    Destination: { Bucket: "arn:cairn:replication:::" },
    ExistingObjectReplication: { Status: "Enabled" },
    DeleteMarkerReplication: { Status: "Enabled" },
  }),
};

const EXTRAS = [
  { key: "existing", label: "Existing objects", hint: "Otherwise, only new uploads are copied." },
  { key: "markers", label: "Delete markers", hint: "An object that is deleted here is hidden there too, and can be restored." },
  {
    key: "deletes",
    label: "Permanent deletes",
    hint: "A version that is destroyed here is destroyed there too. Leave this off for a backup.",
  },
  { key: "twoWay", label: "Changes to replicas", hint: "Choose this if the destination also replicates to this bucket." },
] as const;

function destinationCell(rule: ReplicationRule) {
  const { bucket, remote } = replicationMapping.toDraft(rule);
  return <Name value={remote ? `${bucket} on ${remote}` : bucket} />;
}

const COLUMNS: Column<ReplicationRule>[] = [
  { header: "Applies to", cell: (rule) => <Scope rule={rule} /> },
  { header: "Destination", cell: destinationCell },
  {
    header: "Copies",
    cell: (rule) =>
      ["New objects", ...EXTRAS.filter(({ key }) => replicationMapping.toDraft(rule)[key]).map(({ label }) => label.toLowerCase())].join(
        ", ",
      ),
  },
  { header: "Status", cell: (rule) => <StatusBadge status={rule.Status} /> },
];

export function ReplicationTab(props: TabProps) {
  const { bucket } = props;
  const destinations = usePoll((signal) => loadDestinations(bucket.name, signal), [bucket.name], 2000);
  const remotes = useServices(REMOTES);
  const picker = useServicePicker(remotes, "Remote", "name");
  const fields = ({ field, flag }: Fields<ReplicationDraft>) => (
    <>
      <VersioningNeeded bucket={bucket} feature="Replication" />
      <TextField label="Rule name" {...field("id")} />
      {picker.field(field("remote"))}
      <TextField label="Destination bucket" required hint="It must exist on the remote, with versioning enabled." {...field("bucket")} />
      <ScopeFields prefix={field("prefix")} tags={field("tags")} />
      <Group label="Also copy">
        {EXTRAS.map(({ key, label, hint }) => (
          <Checkbox key={key} label={label} hint={hint} {...flag(key)} />
        ))}
      </Group>
      <TextField
        label="KMS key at the destination"
        placeholder="Optional"
        hint="Without one, objects that are encrypted with a KMS key cannot be copied."
        {...field("kmsKey")}
      />
      <TextField
        label="Priority"
        type="number"
        min={0}
        required
        hint="If several rules for one destination match, the highest number wins."
        {...field("priority")}
      />
    </>
  );
  return (
    <>
      <Loaded load={destinations}>
        {(rows) => rows.map((row) => <DestinationCard key={`${row.remote}/${row.remote_bucket}`} destination={row} />)}
      </Loaded>
      {bucket.may("GetReplicationConfiguration") && (
        <RulesCard
          {...props}
          kind={KIND}
          fields={fields}
          columns={COLUMNS}
          onSaved={() => Promise.all([destinations.reload(), remotes.reload()])}
          empty={
            <EmptyState icon="copy" title="This bucket has no replication rules">
              Add a rule to keep a second copy of its objects in another place.
            </EmptyState>
          }
        />
      )}
      {!can("cairn:StatusRead") && (
        <p class="muted small">Only an operator with the permission cairn:StatusRead can see the lag and the backlog.</p>
      )}
      <ServicesCard services={remotes} />
      {picker.dialog}
    </>
  );
}
