import type { Tag } from "../../../api";
import { isObject } from "./formats";

/** Converts between a stored value and the contents of its form's fields. */
export interface Mapping<Value, Draft> {
  toDraft(value: Value): Draft;
  fromDraft(draft: Draft): Value;
}

export interface Conditions {
  Prefix?: string;
  Tags?: Tag[];
  ObjectSizeGreaterThan?: number;
  ObjectSizeLessThan?: number;
}

export type Filter = Omit<Conditions, "Tags"> & { Tag?: Tag; And?: Conditions };
export type Status = "Enabled" | "Disabled";

export function isSame(left: unknown, right: unknown): boolean {
  return JSON.stringify(left) === JSON.stringify(right);
}

const NO_EFFECT = ["", false, null, undefined, [], {}, { Status: "Disabled" }];

/** Without the order of fields, and without fields that only spell out a default. */
function essence(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(essence);
  if (!isObject(value)) return value;
  const fields = Object.keys(value)
    .sort()
    .map((name) => [name, essence(value[name])] as const);
  return Object.fromEntries(fields.filter(([, field]) => !NO_EFFECT.some((nothing) => isSame(field, nothing))));
}

/** A form may edit a value only if it gives all of it back. Browsers remove line breaks from a field of one line. */
export function fitsForm<Value, Draft>(mapping: Mapping<Value, Draft>, value: Value): boolean {
  try {
    return !/\\[nr]/.test(JSON.stringify(value)) && isSame(essence(mapping.fromDraft(mapping.toDraft(value))), essence(value));
  } catch {
    return false; // JSON that was typed by hand can have any shape.
  }
}

export function conditionsOf(rule: { Filter?: Filter; Prefix?: string }): Conditions {
  const { And, Tag, ...single } = rule.Filter ?? { Prefix: rule.Prefix };
  return And ?? { ...single, Tags: Tag && [Tag] };
}

export function filterOf(prefix: string, tags: Tag[]): Filter {
  if (tags.length === 0) return { Prefix: prefix };
  if (tags.length === 1 && !prefix) return { Tag: tags[0] };
  return { And: { Prefix: prefix || undefined, Tags: tags } };
}

export function statusOf(isEnabled: boolean): Status {
  return isEnabled ? "Enabled" : "Disabled";
}

export function numberOf(text: string): number | undefined {
  return text === "" ? undefined : Number(text);
}

export function wordsOf(text: string): string[] {
  return text.split(/[\s,]+/).filter(Boolean);
}

export function onlyIf<T>(condition: unknown, value: T): T | undefined {
  return condition ? value : undefined;
}
