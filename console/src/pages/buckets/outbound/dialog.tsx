import { useState } from "preact/hooks";
import { type Admin, admin } from "../../../api";
import { FormDialog, Notice, Select, TextArea, TextField, toast, useGuardedClose } from "../../../ui";
import { bindDraft } from "../editing/fields";
import { wordsOf } from "../model/drafts";
import type { Service, Services } from "./services";

interface ServiceDialogProps {
  services: Services;
  replaced?: Service;
  onSaved?: (service: Admin["Target"] | Admin["Remote"]) => void;
  onClose: () => void;
}

function parseSettings(text: string): string[][] {
  const lines = text.split("\n").filter((line) => line.trim());
  return lines.map((line) => {
    const parts = /^\s*([\w-]+)\s*=(.*)$/.exec(line);
    if (!parts) throw new Error("Write each further setting as name=value, on a line of its own.");
    return parts.slice(1).map((part) => part.trim());
  });
}

export function ServiceDialog({ services, replaced, onSaved, onClose }: ServiceDialogProps) {
  const { noun, protocols, description, settingsExample } = services.kind;
  // Whoever may use a remote can write with its keys.
  const newAccounts = noun === "remote" ? "root" : "";
  const stored = Object.entries(replaced?.settings ?? {});
  const secrets = stored.filter(([, value]) => value === null).map(([name]) => name);
  const further = stored.filter(([name, value]) => value !== null && !protocols[0].settings.some((setting) => setting.name === name));
  const [initialValues] = useState<Record<string, string>>(Object.fromEntries(stored.map(([name, value]) => [name, value ?? ""])));
  const [initial] = useState({
    name: replaced?.name ?? "",
    kind: replaced?.kind ?? protocols[0].value,
    url: replaced?.url ?? "",
    accounts: replaced ? (replaced.accounts?.join(", ") ?? "") : newAccounts,
    further: further.map((setting) => setting.join("=")).join("\n"),
  });
  const { draft, field } = bindDraft(...useState(initial));
  const values = bindDraft(...useState(initialValues));
  const protocol = protocols.find(({ value }) => value === draft.kind) ?? protocols[0];
  const dismiss = useGuardedClose(draft !== initial || values.draft !== initialValues, onClose);

  const submit = async () => {
    if (!replaced && services.data?.some(({ name }) => name === draft.name)) throw new Error(`A ${noun} with this name already exists.`);
    const filled = protocol.settings.map(({ name }) => [name, values.draft[name]]).filter(([, value]) => value);
    const settings = Object.fromEntries([["url", draft.url.trim()], ...filled, ...parseSettings(draft.further)]);
    const accounts = ["", "*"].includes(draft.accounts.trim()) ? null : wordsOf(draft.accounts);
    const body = { name: draft.name, settings, accounts, replace: Boolean(replaced) };
    const kind = draft.kind as Admin["TargetKind"];
    const saved = noun === "target" ? await admin.post("targets", { ...body, kind }) : await admin.post("remotes", body);
    await services.reload();
    onSaved?.(saved);
    onClose();
    toast(`The ${noun} ${saved.name} was saved.`);
  };
  return (
    <FormDialog
      title={replaced ? `Replace the settings of ${replaced.name}` : `Add a ${noun}`}
      description={description}
      submitLabel={replaced ? "Replace settings" : `Add ${noun}`}
      onSubmit={submit}
      onClose={dismiss}
      onCancel={onClose}
    >
      {replaced ? (
        <Notice tone="warning">
          {secrets.length > 0
            ? `These settings cannot be shown, and will be lost unless you enter them again: ${secrets.join(", ")}. `
            : "The stored settings and the URL's query string cannot be shown, and will be lost. Enter all that you need again. "}
          The backlog is kept.
        </Notice>
      ) : (
        <div class="columns narrow">
          <TextField label="Name" required {...field("name")} />
          {protocols.length > 1 && <Select label="Type" options={protocols} {...field("kind")} />}
        </div>
      )}
      <TextField label="URL" required placeholder={protocol.urlExample} hint={protocol.urlHint} {...field("url")} />
      <div class="columns narrow">
        {protocol.settings.map(({ name, ...input }) => (
          <TextField
            key={name}
            placeholder={input.required ? "" : "Optional"}
            autocomplete={input.type ? "new-password" : "off"}
            {...input}
            value={values.draft[name] ?? ""}
            onChange={values.field(name).onChange}
          />
        ))}
      </div>
      <TextField
        label="Accounts that may use it"
        placeholder="All accounts"
        hint="Separate their names with commas, or leave it empty for all."
        {...field("accounts")}
      />
      <TextArea label="Further settings" mono rows={2} hint={`Write one on each line, such as ${settingsExample}.`} {...field("further")} />
    </FormDialog>
  );
}
