// Small pieces that several views of the Access page use.
import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useLoad } from "../../lib";
import { CopyButton, FormDialog, Loaded, Menu, type MenuItem, Name, type Option, Select, TextField } from "../../ui";
import { listAccounts } from "./data/accounts";
import { directory } from "./data/directory";
import { type Policy, policyName, shortName } from "./data/model";
import { isOperator } from "./data/rights";
import { sectionHref } from "./sections";

const BUILT_IN_PURPOSES: Record<string, string> = {
  readwrite: "Full access to the account's buckets",
  readonly: "List and read the account's buckets",
  writeonly: "Upload to the account's buckets",
  consoleAdmin: "The same as readwrite, under MinIO's name",
  diagnostics: "Read bucket settings, but no objects",
  AdministratorAccess: "Manage the account's buckets, users and KMS keys",
  AmazonS3FullAccess: "Full access to the account's buckets",
  AmazonS3ReadOnlyAccess: "Read the account's objects and bucket settings",
  IAMFullAccess: "Manage the account's users and policies",
  IAMReadOnlyAccess: "View the account's users and policies",
  Administrator: "Administer the whole store (root account only)",
  Observer: "View the store's health (root account only)",
  OnCall: "Repair the store and replace disks (root account only)",
};

export const purposeOf = ({ id, isBuiltIn }: Policy) => (isBuiltIn ? BUILT_IN_PURPOSES[shortName(id)] : undefined);

/** The admin API writes what a tenant created as NUMBER/NAME. Such a policy or group is offered only within that account. */
export const isUsableIn = (name: string, account?: string) => !/^\d{12}\//.test(name) || name.startsWith(`${account}/`);

export async function policyOptions(
  account: string | undefined,
  fits: (policy: Policy) => boolean = () => true,
): Promise<Option<string>[]> {
  const policies = (await directory().listPolicies()).filter((policy) => isUsableIn(policy.id, account) && fits(policy));
  return policies.map((policy) => ({ value: policy.id, label: policyName(policy.id), hint: purposeOf(policy) }));
}

interface TextValue {
  value: string;
  onChange: (value: string) => void;
}

export function NameField(field: TextValue & { placeholder?: string; maxLength?: number }) {
  const error = /[^\w+=,.@-]/.test(field.value) && "Use only letters from A to Z, digits and _+=,.@- without spaces.";
  return <TextField label="Name" required maxLength={64} error={error} {...field} />;
}

interface Choices {
  label: string;
  load: () => Promise<Option<string>[]>;
}

/** A required choice among things that the server lists. Change its `key` to load them again. */
export function Picker({ load, ...field }: Choices & TextValue) {
  const choices = useLoad(load, []);
  return (
    <Loaded load={choices}>
      {(options) => (
        <Select
          required
          hint={options.find(({ value }) => value === field.value)?.hint}
          {...field}
          options={[{ value: "", label: options.length > 0 ? "Choose…" : "There is nothing to choose from" }, ...options]}
        />
      )}
    </Loaded>
  );
}

interface PickDialogProps extends Choices {
  title: string;
  description?: string;
  onPick: (value: string) => Promise<unknown>;
  onClose: () => void;
}

export function PickDialog({ label, load, onPick, ...dialog }: PickDialogProps) {
  const [value, setValue] = useState("");
  return (
    <FormDialog submitLabel={dialog.title} disabled={!value} onSubmit={() => onPick(value).then(dialog.onClose)} {...dialog}>
      <Picker label={label} load={load} value={value} onChange={setValue} />
    </FormDialog>
  );
}

/** Returns a function from an account's number to its name. The number stands in while the name is unknown. */
export function useAccountName(): (account?: string) => string {
  const { data } = useLoad(listAccounts, []);
  const names = useMemo(() => new Map(data?.map(({ account, name }) => [account, name])), [data]);
  return (account = "") => names.get(account) ?? account;
}

/** Shows nothing if there is no choice. */
export function AccountField(field: TextValue & { hint?: ComponentChildren }) {
  const accounts = useLoad(listAccounts, []);
  return (
    <Loaded load={accounts}>
      {(rows) =>
        rows.length > 1 && (
          <Select label="Account" options={rows.map(({ account, name }) => ({ value: account, label: name }))} {...field} />
        )
      }
    </Loaded>
  );
}

export function ActionsMenu({ items }: { items: (MenuItem | false)[] }) {
  return (
    <Menu variant="secondary" items={items}>
      Actions
    </Menu>
  );
}

export function Link({ to, name }: { to: string; name: string }) {
  return (
    <a href={to}>
      <Name value={name} />
    </a>
  );
}

export function AccountLink({ account }: { account: string }) {
  const name = useAccountName()(account);
  return isOperator() ? <Link to={sectionHref("accounts", name)} name={name} /> : <Name value={name} />;
}

export function Copyable({ value }: { value: string }) {
  return (
    <span class="row nowrap">
      <Name mono wrap value={value} />
      <CopyButton value={value} />
    </span>
  );
}

/** "a, b, c and 4 more" */
export function someOf(names: string[], most = 3): string {
  return names.slice(0, most).join(", ") + (names.length > most ? ` and ${names.length - most} more` : "");
}

export function NameList({ names = [] }: { names?: string[] }) {
  return names.length > 0 ? <Name wrap value={someOf(names)} /> : <span class="muted">None</span>;
}

/** The empty state of a table in a card. */
export function NoRows({ children }: { children: ComponentChildren }) {
  return <p class="card-body muted">{children}</p>;
}
