import { useState } from "preact/hooks";
import { identity } from "../../api";
import { plural } from "../../lib";
import { FormDialog, JsonField, Select, TextField, useGuardedClose } from "../../ui";
import { directory } from "./data/directory";
import { policyText } from "./data/policy-text";
import { issuerOf, providerStore } from "./data/providers";
import { isOperator } from "./data/rights";
import { AccountField, NameField, Picker } from "./parts";
import { showCreated, showList } from "./sections";

export const SESSION_HOURS = Array.from({ length: 12 }, (_, index) => ({ value: String(index + 1), label: plural(index + 1, "hour") }));

const TRUSTED = [
  { value: "user", label: "One user" },
  { value: "account", label: "Any user of the account who has sts:AssumeRole" },
  { value: "provider", label: "A workload with an OpenID Connect token" },
  { value: "json", label: "Whoever a JSON trust policy names" },
] as const;

const trustInArn = (AWS: string) => policyText([{ Effect: "Allow", Principal: { AWS }, Action: "sts:AssumeRole" }]);

function trustInToken(provider: string, subject: string): string {
  const Condition = { StringEquals: { [`${issuerOf(provider)}:sub`]: subject } };
  return policyText([{ Effect: "Allow", Principal: { Federated: provider }, Action: "sts:AssumeRoleWithWebIdentity", Condition }]);
}

async function arnOptions(listing: Promise<{ name: string; arn?: string | null; account?: string }[]>, account: string) {
  return (await listing).flatMap((row) => (row.arn && row.account === account ? [{ value: row.arn, label: row.name }] : []));
}

export function CreateRoleDialog() {
  const [form, setForm] = useState({
    name: "",
    description: "",
    account: identity().account,
    hours: "1",
    user: "",
    provider: "",
    subject: "",
    json: "",
  });
  const [trusted, setTrusted] = useState<(typeof TRUSTED)[number]["value"]>("user");
  const field = (key: keyof typeof form) => ({ value: form[key], onChange: (value: string) => setForm({ ...form, [key]: value }) });
  const { name, description, account } = form;
  const trust = {
    user: trustInArn(form.user),
    account: trustInArn(`arn:aws:iam::${account}:root`),
    provider: trustInToken(form.provider, form.subject),
    json: form.json,
  }[trusted];
  const choose = (next: typeof trusted) => {
    if (next === "json" && !form.json) setForm({ ...form, json: trust });
    setTrusted(next);
  };
  const close = () => showList("roles");
  const dismiss = useGuardedClose(form.json !== "", close);
  const create = async () =>
    showCreated("roles", await directory().createRole({ name, description, account, trust, hours: Number(form.hours) }));
  return (
    <FormDialog
      title="Create role"
      description="You add its permissions next."
      submitLabel="Create role"
      onSubmit={create}
      onClose={dismiss}
      onCancel={close}
    >
      <div class="columns narrow">
        <NameField placeholder="nightly-import" {...field("name")} />
        <Select label="Longest session" options={SESSION_HOURS} {...field("hours")} />
      </div>
      <TextField label="Description" placeholder="Optional" {...field("description")} />
      {isOperator() && <AccountField hint="Choose the account that owns the buckets that the role needs." {...field("account")} />}
      <Select label="Who may assume the role" value={trusted} onChange={choose} options={TRUSTED} />
      {trusted === "user" && (
        <Picker key={account} label="User" load={() => arnOptions(directory().list("user"), account)} {...field("user")} />
      )}
      {trusted === "provider" && (
        <>
          <Picker key={account} label="Identity provider" load={() => arnOptions(providerStore().list(), account)} {...field("provider")} />
          <TextField
            label="Subject"
            required
            hint="The token's sub claim, such as system:serviceaccount:lake:spark."
            {...field("subject")}
          />
        </>
      )}
      {trusted === "json" && <JsonField label="Trust policy" {...field("json")} />}
    </FormDialog>
  );
}
