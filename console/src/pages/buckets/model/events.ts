import { onlyIf } from "./drafts";
import { xmlFormat } from "./formats";

export interface EventRule {
  Id?: string;
  QueueArn?: string;
  TopicArn?: string;
  LambdaFunctionArn?: string;
  Events: string[];
  Filter?: { Key?: { FilterRules?: { Name: string; Value?: string }[] } };
}

export type Notification = Partial<Record<`${"Queue" | "Topic" | "LambdaFunction"}Configurations`, EventRule[]>>;
export type EventDraft = ReturnType<typeof toDraft>;

const NAMES = {
  QueueConfiguration: "QueueConfigurations[]",
  TopicConfiguration: "TopicConfigurations[]",
  CloudFunctionConfiguration: "LambdaFunctionConfigurations[]",
  Queue: "QueueArn",
  Topic: "TopicArn",
  CloudFunction: "LambdaFunctionArn",
  Event: "Events[]",
  S3Key: "Key",
  FilterRule: "FilterRules[]",
};

export const NOTIFICATION = xmlFormat<Notification>("notification", "NotificationConfiguration", NAMES, { isDeletable: false });

function arnField(rule: EventRule) {
  return (["TopicArn", "LambdaFunctionArn"] as const).find((field) => field in rule) ?? "QueueArn";
}

export function eventRules(document: Notification): EventRule[] {
  return [document.QueueConfigurations, document.TopicConfigurations, document.LambdaFunctionConfigurations].flatMap(
    (rules) => rules ?? [],
  );
}

export function withEventRules(document: Notification, rules: EventRule[]): Notification {
  const having = (field: string) => rules.filter((rule) => arnField(rule) === field);
  return {
    ...document,
    QueueConfigurations: having("QueueArn"),
    TopicConfigurations: having("TopicArn"),
    LambdaFunctionConfigurations: having("LambdaFunctionArn"),
  };
}

export function targetName(arn: string): string {
  return arn.split(":").at(arn.startsWith("arn:aws:") ? -1 : -2) ?? arn;
}

function toDraft(rule: EventRule) {
  const filter = (name: string) => rule.Filter?.Key?.FilterRules?.find(({ Name }) => Name === name)?.Value ?? "";
  const field = arnField(rule);
  return { id: rule.Id ?? "", field, arn: rule[field] ?? "", events: [...rule.Events], prefix: filter("Prefix"), suffix: filter("Suffix") };
}

function fromDraft(draft: EventDraft): EventRule {
  const filters = [
    { Name: "Prefix", Value: draft.prefix },
    { Name: "Suffix", Value: draft.suffix },
  ].filter(({ Value }) => Value);
  return {
    Id: draft.id,
    [draft.field]: draft.arn,
    Events: draft.events,
    Filter: onlyIf(filters.length, { Key: { FilterRules: filters } }),
  };
}

export const eventMapping = { toDraft, fromDraft };
