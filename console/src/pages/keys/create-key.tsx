import { useState } from "preact/hooks";
import { formatDuration } from "../../lib";
import { FormDialog, JsonField, RadioGroup, Select, TextField, useGuardedClose } from "../../ui";
import { grantText } from "../access/data/policy-text";
import { GrantFields, useGrant } from "../access/grant";
import type { KeyCalls, KeyPair } from "./model";
import { SecretDialog } from "./secret-dialog";

const LIFETIME_DAYS = [365, 90, 30, 7, 1];
const SCOPES = [
  { value: "all", label: "All of the user's permissions" },
  { value: "bucket", label: "Only one bucket or folder" },
  { value: "json", label: "Only what a JSON policy allows" },
] as const;

function lifetimeOptions(maxSeconds?: number | null) {
  const shorter = LIFETIME_DAYS.map((days) => days * 86_400).filter((seconds) => !maxSeconds || seconds < maxSeconds);
  return [
    { value: "", label: maxSeconds ? `In ${formatDuration(maxSeconds)}, the longest allowed` : "Never" },
    ...shorter.map((seconds) => ({ value: String(seconds), label: `In ${formatDuration(seconds)}` })),
  ];
}

interface CreateKeyProps {
  calls: KeyCalls;
  /** Of the key's user. */
  account?: string;
  maxSeconds?: number | null;
  onCreated: () => void;
  onClose: () => void;
}

export function CreateKeyDialog({ calls, account, maxSeconds, onCreated, onClose }: CreateKeyProps) {
  const [name, setName] = useState("");
  const [seconds, setSeconds] = useState("");
  const [scope, setScope] = useState<(typeof SCOPES)[number]["value"]>("all");
  const [json, setJson] = useState("");
  const [pair, setPair] = useState<KeyPair>();
  const draft = useGrant();
  const dismiss = useGuardedClose(json.trim() !== "", onClose);
  const policy = () => {
    if (scope === "all") return undefined;
    // A restriction grants nothing, so it can leave the choice of KMS keys to the user's own policies.
    if (scope === "bucket") return grantText(draft.grant, "*");
    if (!json.trim()) throw new Error("Enter the policy that restricts the key.");
    return json;
  };
  const create = async () => {
    setPair(await calls.create?.({ name: name || undefined, seconds: Number(seconds) || undefined, policy: policy() }));
    onCreated();
  };
  if (pair) return <SecretDialog title="The access key is ready" pair={pair} onDone={onClose} />;
  return (
    <FormDialog
      mustFinish
      title="Create access key"
      description="A key can never do more than its user."
      submitLabel="Create key"
      disabled={scope === "bucket" && draft.buckets.loading}
      onSubmit={create}
      onClose={dismiss}
    >
      {calls.createsPlainKeys ? (
        <p>The key will have all of the user's permissions, and will work until it is disabled or revoked.</p>
      ) : (
        <>
          <div class="columns narrow">
            <TextField label="Name" hint="Optional. Say what will use the key." maxLength={64} value={name} onChange={setName} />
            <Select label="Expires" value={seconds} onChange={setSeconds} options={lifetimeOptions(maxSeconds)} />
          </div>
          <RadioGroup label="Permissions" value={scope} onChange={setScope} options={SCOPES} />
          {scope === "bucket" && <GrantFields draft={draft} account={account} />}
          {scope === "json" && <JsonField label="Policy" value={json} onChange={setJson} />}
        </>
      )}
    </FormDialog>
  );
}
