import { Badge, Checkbox, confirm } from "../../../ui";
import type { Bucket } from "../bucket";
import { StatusBadge } from "../editing/cells";
import { SettingCard, useSetting } from "../editing/setting-card";
import { xmlFormat } from "../model/formats";

const FLAGS = [
  { key: "BlockPublicPolicy", label: "Refuse new public policies", hint: "A bucket policy that grants public access cannot be saved." },
  {
    key: "RestrictPublicBuckets",
    label: "Ignore an existing public policy",
    hint: "While the policy is public, only the bucket's own account has access.",
  },
  { key: "BlockPublicAcls", label: "Refuse new public ACLs", hint: "Uploads that ask for an ACL such as public-read fail." },
  { key: "IgnorePublicAcls", label: "Ignore existing public ACLs", hint: "Objects that an ACL made public become private." },
] as const;
type Block = Partial<Record<(typeof FLAGS)[number]["key"], boolean>>;

const BLOCK = xmlFormat<Block>("publicAccessBlock", "PublicAccessBlockConfiguration");
const mapping = { toDraft: (block: Block) => block, fromDraft: (block: Block) => block };

async function review(next: Block, current: Block): Promise<boolean> {
  if (!FLAGS.some(({ key }) => current[key] && !next[key])) return true;
  return confirm({
    title: "Remove this protection?",
    loss: "Policies or ACLs will be able to make objects public. Any that are no longer ignored take effect at once.",
    confirmLabel: "Remove protection",
  });
}

function summary(block: Block) {
  const active = FLAGS.filter(({ key }) => block[key]);
  if (active.length === 0)
    return (
      <p class="row">
        <StatusBadge status="Off" />
        The account's own block, if any, still applies.
      </p>
    );
  return (
    <p class="row">
      {active.map(({ key, label }) => (
        <Badge key={key} tone="ok" icon="check">
          {label}
        </Badge>
      ))}
    </p>
  );
}

export function BlockCard({ bucket }: { bucket: Bucket }) {
  const setting = useSetting(bucket, BLOCK, "PutBucketPublicAccessBlock", review);
  return (
    <SettingCard
      title="Block public access"
      description="Guard against making objects public by mistake."
      setting={setting}
      mapping={mapping}
      fields={({ draft, flag }) =>
        FLAGS.map(({ key, label, hint }) => (
          <Checkbox key={key} label={label} hint={hint} checked={draft[key] === true} onChange={flag(key).onChange} />
        ))
      }
    >
      {summary}
    </SettingCard>
  );
}
