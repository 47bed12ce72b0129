// The list of rules that lifecycle, replication, events and CORS share.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { href } from "../../../lib";
import { Button, Card, type Column, confirm, Loaded, Menu, Name, Table, toast } from "../../../ui";
import type { BucketAction, TabProps } from "../bucket";
import { changeDocument, useDocument } from "../documents";
import { isSame, type Mapping, type Status, statusOf } from "../model/drafts";
import type { Format } from "../model/formats";
import { DocumentJson, type Review } from "./document-json";
import { type Baseline, DraftDialog } from "./draft-dialog";
import type { Fields } from "./fields";

type AnyRule = { ID?: string; Id?: string; Status?: Status };

export interface RuleKind<Document, Rule, Draft> {
  tab: string;
  title: string;
  description: string;
  /** What deleting a rule means. */
  loss: string;
  writeAction: BucketAction;
  format: Format<Document>;
  mapping: Mapping<Rule, Draft>;
  rulesOf: (document: Document) => Rule[];
  withRules: (document: Document, rules: Rule[]) => Document;
  newRule: (id: string, others: Rule[]) => Rule;
}

interface RulesCardProps<Document, Rule, Draft> extends TabProps {
  kind: RuleKind<Document, Rule, Draft>;
  columns: (Column<Rule> | false)[];
  empty: ComponentChildren;
  fields: (fields: Fields<Draft>) => ComponentChildren;
  actions?: (document: Document) => ComponentChildren;
  review?: Review<Document>;
  /** Disabling and deleting a rule are reviewed too, because any save would start rules that are dormant. */
  reviewsEveryChange?: boolean;
  submitLabel?: string;
  onSaved?: () => void;
}

function idOf(rule: AnyRule | undefined): string {
  return rule?.ID ?? rule?.Id ?? "";
}

function unusedId(rules: AnyRule[]): string {
  let number = rules.length + 1;
  while (rules.some((rule) => idOf(rule) === `rule-${number}`)) number++;
  return `rule-${number}`;
}

/** Changes to other rules are kept. Only a change to the same rule is a conflict. */
function withEdit<Rule extends AnyRule>(rules: Rule[], edited: Rule, baseline: Baseline<Rule>): Rule[] {
  const id = idOf(baseline.value);
  const stored = rules.find((rule) => isSame(rule, baseline.value)) ?? rules.find((rule) => id && idOf(rule) === id);
  baseline.require(stored);
  return stored ? rules.with(rules.indexOf(stored), edited) : [...rules, edited];
}

function positionOf<Rule>(rules: Rule[], shown: Rule): number {
  const position = rules.findIndex((rule) => isSame(rule, shown));
  if (position < 0) throw new Error("Someone else has changed or deleted this rule, so nothing was done. The list is now up to date.");
  return position;
}

export function RulesCard<Document, Rule extends AnyRule, Draft>(props: RulesCardProps<Document, Rule, Draft>) {
  const { bucket, showsJson, kind, columns, empty, fields, actions, review, reviewsEveryChange, submitLabel, onSaved } = props;
  const load = useDocument(bucket.name, kind.format);
  const [editing, setEditing] = useState<{ initial: Rule; isNew?: boolean }>();
  const mayWrite = bucket.may(kind.writeAction);
  const rules = load.data ? kind.rulesOf(load.data) : [];
  const path = ["buckets", bucket.name, kind.tab];
  const refresh = () => {
    load.reload();
    onSaved?.();
  };
  const change = (edit: (rules: Rule[]) => Rule[], ask?: Review<Document>) =>
    changeDocument(bucket.name, kind.format, async (current) => {
      const next = kind.withRules(current, edit(kind.rulesOf(current)));
      return !ask || (await ask(next, current)) ? next : undefined;
    }).finally(refresh);
  const toggle = async (rule: Rule) => {
    const enables = rule.Status !== "Enabled";
    const edit = (all: Rule[]) => all.with(positionOf(all, rule), { ...rule, Status: statusOf(enables) });
    if (await change(edit, enables || reviewsEveryChange ? review : undefined)) toast(`The rule was ${enables ? "enabled" : "disabled"}.`);
  };
  const remove = async (rule: Rule) => {
    const edit = (all: Rule[]) => all.toSpliced(positionOf(all, rule), 1);
    if (reviewsEveryChange && rules.length > 1) return change(edit, review);
    const action = () => change(edit);
    if (await confirm({ title: `Delete ${nameOf(rule)}?`, loss: kind.loss, confirmLabel: "Delete rule", action }))
      toast("The rule was deleted.");
  };
  const nameOf = (rule: Rule) => idOf(rule) || `Rule ${rules.indexOf(rule) + 1}`;
  const menu = (rule: Rule) => (
    <Menu
      label={`Actions for ${nameOf(rule)}`}
      items={[
        { label: "Edit", icon: "edit", onSelect: () => setEditing({ initial: rule }) },
        rule.Status === "Enabled" && { label: "Disable", icon: "pause", onSelect: () => toggle(rule) },
        rule.Status === "Disabled" && { label: "Enable", icon: "play", onSelect: () => toggle(rule) },
        { label: "Delete", icon: "trash", danger: true, onSelect: () => remove(rule) },
      ]}
    />
  );

  if (showsJson)
    return (
      <Card
        title={kind.title}
        description={kind.description}
        actions={
          <Button icon="table" href={href(path)}>
            Show as list
          </Button>
        }
      >
        <DocumentJson
          bucket={bucket.name}
          format={kind.format}
          label="All rules"
          loss={`Every rule will be deleted. ${kind.loss}`}
          readOnly={!mayWrite}
          review={review}
          onSaved={refresh}
        />
      </Card>
    );
  const buttons = load.data && (
    <>
      <Button variant="ghost" icon="code" href={href(path, { view: "json" })}>
        JSON
      </Button>
      {actions?.(load.data)}
      {mayWrite && (
        <Button variant="primary" icon="plus" onClick={() => setEditing({ initial: kind.newRule(unusedId(rules), rules), isNew: true })}>
          Add rule
        </Button>
      )}
    </>
  );
  return (
    <>
      <Card flush title={kind.title} description={kind.description} actions={buttons}>
        <Loaded load={load}>
          {() => (
            <Table
              label={kind.title}
              rows={rules}
              rowKey={(rule) => rules.indexOf(rule)}
              empty={empty}
              rowActions={mayWrite ? menu : undefined}
              columns={[
                {
                  header: "Rule",
                  cell: (rule) => (
                    <strong>
                      <Name value={nameOf(rule)} />
                    </strong>
                  ),
                },
                ...columns,
              ]}
            />
          )}
        </Loaded>
      </Card>
      {editing && (
        <DraftDialog
          {...editing}
          offersJson
          title={editing.isNew ? "Add a rule" : "Edit the rule"}
          submitLabel={submitLabel ?? "Save rule"}
          mapping={kind.mapping}
          save={(rule, baseline) => change((all) => withEdit(all, rule, baseline), review)}
          onClose={() => setEditing(undefined)}
        >
          {fields}
        </DraftDialog>
      )}
    </>
  );
}
