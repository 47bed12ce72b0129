import { useState } from "preact/hooks";
import { copyText, saveText } from "../lib";
import { Button } from "./button";
import { Field } from "./fields";
import { Notice } from "./states";

export function CopyButton({ value, label = "Copy" }: { value: string; label?: string }) {
  const [isCopied, setCopied] = useState(false);
  const copy = async () => {
    await copyText(value);
    setCopied(true);
    setTimeout(() => setCopied(false), 2000);
  };
  return <Button variant="ghost" small icon={isCopied ? "check" : "copy"} label={isCopied ? "Copied" : label} onClick={copy} />;
}

interface CopyFieldProps {
  label: string;
  value: string;
  hint?: string;
  /** Masked until the user asks to see it. */
  secret?: boolean;
}

export function CopyField({ label, value, hint, secret }: CopyFieldProps) {
  const [isShown, setShown] = useState(!secret);
  return (
    <Field label={label} hint={hint}>
      {(control) => (
        <div class="copy-field">
          <input
            class="mono"
            readOnly
            autocomplete="off"
            {...(isShown ? { type: "text" } : { type: "password" })}
            value={value}
            onFocus={(event) => event.currentTarget.select()}
            {...control}
          />
          {secret && <Button variant="ghost" small icon="eye" label={isShown ? "Hide" : "Show"} onClick={() => setShown(!isShown)} />}
          <CopyButton value={value} />
        </div>
      )}
    </Field>
  );
}

/** A command or a document, with a button that copies it. */
export function CodeBlock({ value }: { value: string }) {
  return (
    <div class="code-block">
      <pre>{value}</pre>
      <CopyButton value={value} />
    </div>
  );
}

export function SecretOnce({ fields, file }: { fields: CopyFieldProps[]; file?: { name: string; text: string } }) {
  return (
    <div class="stack">
      <Notice
        tone="warning"
        title="The secret is shown only once"
        action={
          file && (
            <Button small icon="download" onClick={() => saveText(file.name, file.text)}>
              Download
            </Button>
          )
        }
      >
        Store it in a safe place now.
      </Notice>
      {fields.map((field) => (
        <CopyField key={field.label} {...field} />
      ))}
    </div>
  );
}
