import type { ComponentChildren, FocusEventHandler, InputHTMLAttributes } from "preact";
import { useId } from "preact/hooks";
import { classes, visibleText } from "../lib";
import { Icon } from "./icon";

interface FieldProps {
  label: string;
  hideLabel?: boolean;
  hint?: ComponentChildren;
  /** While a field has an error, its form cannot be submitted. */
  error?: string | false;
}

interface Value<T> {
  value: T;
  onChange: (value: T) => void;
  disabled?: boolean;
}

export interface Option<T> {
  value: T;
  label: string;
  hint?: ComponentChildren;
  disabled?: boolean;
}

type ControlAttributes = { id: string; "aria-describedby": string | undefined; "aria-invalid": boolean };
type InputAttributes = Pick<
  InputHTMLAttributes,
  "placeholder" | "required" | "autofocus" | "autocomplete" | "name" | "min" | "max" | "step" | "maxLength" | "pattern" | "readOnly"
> & { onFocus?: FocusEventHandler<HTMLInputElement> };
const VERBATIM = { autocomplete: "off", autocapitalize: "off", spellcheck: false } as const;

/** Gives any control a label, a hint and an error. */
export function Field({
  label,
  hideLabel,
  hint,
  error,
  children,
}: FieldProps & { children: (attributes: ControlAttributes) => ComponentChildren }) {
  const id = useId();
  const note = error || hint;
  return (
    <div class="field">
      <label for={id} class={hideLabel ? "visually-hidden" : "field-label"}>
        {label}
      </label>
      {children({ id, "aria-describedby": note ? `${id}-note` : undefined, "aria-invalid": Boolean(error) })}
      {note && (
        <div id={`${id}-note`} class={classes("small", error ? "toned tone-danger" : "muted")}>
          {note}
        </div>
      )}
    </div>
  );
}

interface TextFieldProps extends FieldProps, Value<string>, InputAttributes {
  type?: "text" | "password" | "number" | "url" | "date" | "datetime-local";
  mono?: boolean;
  /** A unit or a control after the input. */
  suffix?: ComponentChildren;
  suggestions?: string[];
}

export function TextField({ label, hideLabel, hint, error, onChange, type, mono, suffix, suggestions, ...input }: TextFieldProps) {
  return (
    <Field {...{ label, hideLabel, hint, error }}>
      {(control) => (
        <div class="field-control">
          <input
            class={classes("input", mono && "mono")}
            type={type as "text"} // Preact's types check the attributes for one input type at a time.
            list={suggestions && `${control.id}-list`}
            onInput={(event) => onChange(event.currentTarget.value)}
            {...VERBATIM}
            {...control}
            {...input}
          />
          {suggestions && (
            <datalist id={`${control.id}-list`}>
              {suggestions.map((value) => (
                <option key={value} value={value} />
              ))}
            </datalist>
          )}
          {suffix}
        </div>
      )}
    </Field>
  );
}

type TextAreaProps = FieldProps &
  Value<string> & { rows?: number; mono?: boolean; placeholder?: string; required?: boolean; readOnly?: boolean };

export function TextArea({ label, hideLabel, hint, error, onChange, mono, rows = 4, ...area }: TextAreaProps) {
  return (
    <Field {...{ label, hideLabel, hint, error }}>
      {(control) => (
        <textarea
          class={classes("input", mono && "mono")}
          rows={rows}
          onInput={(event) => onChange(event.currentTarget.value)}
          {...VERBATIM}
          {...control}
          {...area}
        />
      )}
    </Field>
  );
}

type ChoiceProps<T> = Value<T> & { label: string; options: readonly Option<T>[] };

export function Select<T extends string>({
  value,
  onChange,
  options,
  disabled,
  required,
  ...field
}: FieldProps & ChoiceProps<T> & { required?: boolean }) {
  return (
    <Field {...field}>
      {(control) => (
        <div class="select">
          <select
            class="input"
            onChange={(event) => onChange(event.currentTarget.value as T)}
            {...{ value, disabled, required }}
            {...control}
          >
            {options.map((option) => (
              <option key={option.value} value={option.value} disabled={option.disabled}>
                {visibleText(option.label)}
              </option>
            ))}
          </select>
          <Icon name="chevron-down" />
        </div>
      )}
    </Field>
  );
}

interface CheckboxProps {
  label: ComponentChildren;
  hint?: ComponentChildren;
  checked: boolean;
  disabled?: boolean;
  onChange: (checked: boolean) => void;
}

export function Checkbox({ label, hint, onChange, ...input }: CheckboxProps & { role?: "switch" }) {
  const id = useId();
  return (
    <div class="check">
      <input
        id={id}
        type="checkbox"
        aria-describedby={hint ? `${id}-note` : undefined}
        onChange={(event) => onChange(event.currentTarget.checked)}
        {...input}
      />
      <div class="grow">
        <label for={id}>{label}</label>
        {hint && (
          <div id={`${id}-note`} class="muted small">
            {hint}
          </div>
        )}
      </div>
    </div>
  );
}

/** For a choice that takes effect at once. */
export function Switch(props: CheckboxProps) {
  return <Checkbox {...props} role="switch" />;
}

/** A choice whose options need an explanation. */
export function RadioGroup<T extends string>({ label, value, onChange, options, disabled }: ChoiceProps<T>) {
  const name = useId();
  return (
    <fieldset class="radios" disabled={disabled}>
      <legend class="field-label">{label}</legend>
      {options.map((option) => (
        <label key={option.value} class="check">
          <input
            type="radio"
            name={name}
            checked={option.value === value}
            disabled={option.disabled}
            onChange={() => onChange(option.value)}
          />
          <span class="grow">
            {option.label}
            {option.hint && <span class="muted small">{option.hint}</span>}
          </span>
        </label>
      ))}
    </fieldset>
  );
}

/** A choice between a few views or periods. */
export function Segmented<T extends string>({ label, value, onChange, options, disabled }: ChoiceProps<T>) {
  return (
    <fieldset class="segmented" aria-label={label} disabled={disabled}>
      {options.map((option) => (
        <button
          key={option.value}
          type="button"
          aria-pressed={option.value === value}
          disabled={option.disabled}
          onClick={() => onChange(option.value)}
        >
          {option.label}
        </button>
      ))}
    </fieldset>
  );
}

export function SearchField({ label, onChange, ...input }: Value<string> & { label: string }) {
  return (
    <div class="search">
      <Icon name="search" />
      <input
        class="input"
        type="search"
        aria-label={label}
        placeholder={label}
        onInput={(event) => onChange(event.currentTarget.value)}
        {...VERBATIM}
        {...input}
      />
    </div>
  );
}
