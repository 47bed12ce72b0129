// Creates a user with permissions and a key in one step.

import { useState } from "preact/hooks";
import { identity } from "../../api";
import { asError } from "../../lib";
import { passwordProblem } from "../../lib/password";
import { Checkbox, ErrorNotice, FormDialog, Name, RadioGroup, TextField, toastError } from "../../ui";
import type { KeyPair } from "../keys/model";
import { SecretDialog } from "../keys/secret-dialog";
import type { OwnedBucket } from "./data/accounts";
import { directory } from "./data/directory";
import { NO_REVISION } from "./data/model";
import { grantName, OWN_KEYS_POLICY } from "./data/policy-text";
import { isOperator, may } from "./data/rights";
import { composeGrant, GrantFields, useGrant } from "./grant";
import { AccountField, NameField, Picker, policyOptions, someOf, useAccountName } from "./parts";
import { showCreated, showList } from "./sections";

const SCOPES = [
  { value: "bucket", needs: "PutUserPolicy", label: "One bucket or folder", hint: "This is the usual choice for an application." },
  {
    value: "policy",
    needs: "AttachUserPolicy",
    label: "An existing policy",
    hint: "For example, readwrite covers all buckets of the account.",
  },
  { value: "none", needs: "CreateUser", label: "None yet" },
] as const;

interface Outcome {
  pair?: KeyPair;
  problem?: Error;
}

/** Once the user exists, a failure must not hide the secret or invite a second attempt. */
async function createUser(
  name: string,
  account: string,
  password: string | undefined,
  permissions: { inline: { id: string; text: string }[]; managed?: string },
): Promise<Outcome> {
  const { inline, managed } = permissions;
  const holder = { kind: "user", name } as const;
  let pair = await directory().createUser(name, account, password);
  try {
    pair ??= await directory().keyCalls(name).create?.({ secret: password });
    for (const { id, text } of inline) await directory().writePolicy({ id, holder }, { text, revision: NO_REVISION });
    if (managed) await directory().setAttached(holder, managed, true);
    return { pair };
  } catch (thrown) {
    return {
      pair,
      problem: new Error(
        `The user was created, but not all permissions were given. Add them on the user's page. ${asError(thrown).message}`,
      ),
    };
  }
}

function accountHint(account: string, buckets: OwnedBucket[] = []): string {
  const owned = buckets.filter((bucket) => bucket.account === account).map(({ name }) => name);
  return `Choose the account that owns the buckets that the user needs. ${owned.length > 0 ? `This one owns ${someOf(owned)}.` : ""}`;
}

/** Checked here too, because IAM would refuse it only after the user was created. */
function passwordError(name: string, password: string): string | false {
  if (isOperator() && name !== "" && !/^[^,=]{3,}$/.test(name))
    return "The user's name becomes the access key, so it needs at least 3 characters, and no comma or equals sign.";
  return passwordProblem(password);
}

function PasswordField({ name, ...field }: { name: string; value: string; onChange: (value: string) => void }) {
  const accessKey = isOperator() ? "The user's name becomes the access key." : "The access key is still generated.";
  return (
    <TextField
      label="Password"
      type="password"
      required
      autocomplete="new-password"
      hint={`${accessKey} The password is its secret key, also for S3 clients, so make it long.`}
      error={passwordError(name, field.value)}
      {...field}
    />
  );
}

export function CreateUserDialog(preset: { bucket?: string; account?: string }) {
  const scopes = SCOPES.filter(({ needs }) => may(needs));
  const [name, setName] = useState("");
  const [scope, setScope] = useState(preset.account ? "policy" : (scopes[0]?.value ?? "none"));
  const [chosenAccount, setAccount] = useState(preset.account ?? identity().account);
  const [policy, setPolicy] = useState("");
  const [managesKeys, setManagesKeys] = useState(false);
  const [choosesPassword, setChoosesPassword] = useState(false);
  const [password, setPassword] = useState("");
  const [outcome, setOutcome] = useState<Outcome>({});
  const draft = useGrant(preset.bucket);
  const accountName = useAccountName();
  // A user's policy cannot open a bucket of another account, so the bucket decides where the user is created.
  const owner = scope === "bucket" && isOperator() ? draft.owner : undefined;
  const account = owner ?? chosenAccount;
  const asksForAccount = isOperator() && !owner && (scope !== "bucket" || draft.grant.bucket !== "");
  const showUser = () => showCreated("users", name);

  const submit = async () => {
    const inline = scope === "bucket" ? [{ id: grantName(draft.grant), text: await composeGrant(draft) }] : [];
    if (managesKeys) inline.push(OWN_KEYS_POLICY);
    const created = await createUser(name, account, choosesPassword ? password : undefined, {
      inline,
      managed: scope === "policy" ? policy : undefined,
    });
    if (created.pair) return setOutcome(created);
    if (created.problem) toastError(created.problem);
    showUser();
  };

  if (outcome.pair)
    return (
      <SecretDialog title={`The key for ${name}`} pair={outcome.pair} onDone={showUser}>
        <ErrorNotice error={outcome.problem} />
      </SecretDialog>
    );
  return (
    <FormDialog
      mustFinish
      title="Create user"
      description="The user gets an access key, for S3 clients and for this console."
      submitLabel="Create user"
      disabled={draft.buckets.loading}
      onSubmit={submit}
      onClose={() => showList("users")}
    >
      <NameField placeholder="backup" value={name} onChange={setName} />
      <RadioGroup label="Permissions" value={scope} onChange={setScope} options={scopes} />
      {scope === "bucket" && <GrantFields draft={draft} account={account} />}
      {owner && (
        <p class="muted small">
          The user joins the account{" "}
          <strong>
            <Name wrap value={accountName(owner)} />
          </strong>
          , which owns this bucket.
        </p>
      )}
      {asksForAccount && <AccountField value={account} onChange={setAccount} hint={accountHint(account, draft.buckets.data)} />}
      {scope === "policy" && (
        <Picker key={account} label="Policy" load={() => policyOptions(account)} value={policy} onChange={setPolicy} />
      )}
      {may("PutUserPolicy") && (
        <Checkbox label="Let the user create and revoke their own keys" checked={managesKeys} onChange={setManagesKeys} />
      )}
      {may("CreateAccessKey") && (
        <Checkbox label="Choose a password instead of a generated secret key" checked={choosesPassword} onChange={setChoosesPassword} />
      )}
      {choosesPassword && <PasswordField name={name} value={password} onChange={setPassword} />}
    </FormDialog>
  );
}
