import type { ComponentChildren } from "preact";
import type { Tag } from "../../../api";
import { Checkbox, type Option, TagFields, TextField } from "../../../ui";

export interface Bound<T> {
  value: T;
  onChange: (value: T) => void;
}

/** `field` and `flag` give the properties that connect a control to one part of the draft. */
export interface Fields<Draft> {
  draft: Draft;
  field<Key extends keyof Draft>(key: Key): Bound<Draft[Key]>;
  flag<Key extends keyof Draft>(key: Key): { checked: Draft[Key]; onChange: (value: Draft[Key]) => void };
}

export function bindDraft<Draft>(draft: Draft, update: (change: (old: Draft) => Draft) => void): Fields<Draft> {
  const setter = (key: keyof Draft) => (value: unknown) => update((old) => ({ ...old, [key]: value }));
  return {
    draft,
    field: (key) => ({ value: draft[key], onChange: setter(key) }),
    flag: (key) => ({ checked: draft[key], onChange: setter(key) }),
  };
}

export function Group({ label, children }: { label: string; children: ComponentChildren }) {
  return (
    <fieldset class="stack buckets-group">
      <legend class="field-label">{label}</legend>
      {children}
    </fieldset>
  );
}

/** At least one must be chosen. Values that are not among the options are shown as they are. */
export function Choices<T extends string>({
  label,
  options,
  value,
  onChange,
  inline,
}: Bound<T[]> & { label: string; options: Option<T>[]; inline?: boolean }) {
  const others = value.filter((chosen) => !options.some((option) => option.value === chosen));
  const all: Option<T>[] = [...options, ...others.map((other) => ({ value: other, label: other }))];
  return (
    <Group label={label}>
      <div class={inline ? "row buckets-choices" : "stack tight"}>
        {all.map((option) => (
          <Checkbox
            key={option.value}
            label={option.label}
            hint={option.hint}
            aria-invalid={value.length === 0}
            checked={value.includes(option.value)}
            onChange={(isOn) => onChange(isOn ? [...value, option.value] : value.filter((chosen) => chosen !== option.value))}
          />
        ))}
        {value.length === 0 && <p class="small toned tone-danger">Choose at least one.</p>}
      </div>
    </Group>
  );
}

export function ScopeFields({ prefix, tags }: { prefix: Bound<string>; tags: Bound<Tag[]> }) {
  return (
    <div class="stack tight">
      <TextField label="Prefix" hint="For example, logs/. Leave it empty for the whole bucket." {...prefix} />
      <TagFields addLabel="Filter by tag" {...tags} />
    </div>
  );
}
