import { type Column, EmptyState, Name, TextField } from "../../../ui";
import type { TabProps } from "../bucket";
import { Lines } from "../editing/cells";
import { Choices, type Fields } from "../editing/fields";
import { type RuleKind, RulesCard } from "../editing/rules-card";
import { onlyIf } from "../model/drafts";
import {
  type EventDraft,
  type EventRule,
  eventMapping,
  eventRules,
  NOTIFICATION,
  type Notification,
  targetName,
  withEventRules,
} from "../model/events";
import { useServicePicker } from "../outbound/picker";
import { useServices } from "../outbound/services";
import { TARGETS, TargetsCard } from "./targets";

const EVENTS = [
  { value: "s3:ObjectCreated:*", label: "Uploaded or copied" },
  { value: "s3:ObjectRemoved:*", label: "Deleted by a client" },
  { value: "s3:LifecycleExpiration:*", label: "Deleted by a lifecycle rule" },
  { value: "s3:LifecycleTransition", label: "Moved by a lifecycle rule" },
  { value: "s3:ObjectTagging:*", label: "Tagged or untagged" },
  { value: "s3:ObjectAccessed:Get", label: "Downloaded", hint: "Unlike the others, these events can be lost in a crash or under load." },
];

const KIND: RuleKind<Notification, EventRule, EventDraft> = {
  tab: "events",
  title: "Event rules",
  description: "Tell another service when objects change. Events wait while it is offline.",
  loss: "Future changes will not be reported. Events that are already waiting are still delivered.",
  writeAction: "PutBucketNotification",
  format: NOTIFICATION,
  mapping: eventMapping,
  rulesOf: eventRules,
  withRules: withEventRules,
  newRule: (Id) => ({ Id, QueueArn: "", Events: ["s3:ObjectCreated:*"] }),
};

function scopeCell(rule: EventRule) {
  const { prefix, suffix } = eventMapping.toDraft(rule);
  return <Lines lines={[onlyIf(prefix, `Starts with ${prefix}`), onlyIf(suffix, `Ends with ${suffix}`)]} otherwise="The whole bucket" />;
}

const COLUMNS: Column<EventRule>[] = [
  { header: "Applies to", cell: scopeCell },
  {
    header: "Events",
    cell: (rule) => <Lines lines={rule.Events.map((event) => EVENTS.find(({ value }) => value === event)?.label ?? event)} />,
  },
  { header: "Target", cell: (rule) => <Name value={targetName(eventMapping.toDraft(rule).arn)} /> },
];

export function EventsTab(props: TabProps) {
  const targets = useServices(TARGETS);
  const picker = useServicePicker(targets, "Target", "arn");
  const fields = ({ field }: Fields<EventDraft>) => (
    <>
      <TextField label="Rule name" required {...field("id")} />
      {picker.field(field("arn"))}
      <Choices label="Send an event when an object is" options={EVENTS} {...field("events")} />
      <div class="columns narrow">
        <TextField label="Prefix" placeholder="Optional" hint="For example, uploads/" {...field("prefix")} />
        <TextField label="Suffix" placeholder="Optional" hint="For example, .jpg" {...field("suffix")} />
      </div>
    </>
  );
  return (
    <>
      {props.bucket.may("GetBucketNotification") && (
        <RulesCard
          {...props}
          kind={KIND}
          fields={fields}
          columns={COLUMNS}
          onSaved={targets.reload}
          empty={
            <EmptyState icon="bell" title="This bucket sends no events">
              Add a rule to call a webhook or publish a message, for example after each upload.
            </EmptyState>
          }
        />
      )}
      <TargetsCard bucket={props.bucket.name} targets={targets} />
      {picker.dialog}
    </>
  );
}
