// What the user may do here, and the way to find out why not.
import { type Check, can, hasStatus, identity, useAllowed } from "../../api";
import { href } from "../../lib";
import { arnOf } from "./keys";

const BUCKET_ACTIONS = ["ListBucketVersions"] as const;
const OBJECT_ACTIONS = [
  "GetObject",
  "GetObjectVersion",
  "PutObject",
  "RestoreObject",
  "DeleteObject",
  "DeleteObjectVersion",
  "GetObjectTagging",
  "PutObjectTagging",
  "GetObjectVersionTagging",
  "PutObjectVersionTagging",
  "GetObjectRetention",
  "PutObjectRetention",
  "GetObjectLegalHold",
  "PutObjectLegalHold",
  "BypassGovernanceRetention",
] as const;

export type Rights = Partial<Record<(typeof BUCKET_ACTIONS | typeof OBJECT_ACTIONS)[number], boolean>>;

/** `key` is that of an object or of a folder. */
export function useRights(bucket: string, key: string): Rights {
  const checks = (actions: readonly string[], arn: string) => actions.map((action): [string, Check] => [action, [`s3:${action}`, arn]]);
  return useAllowed(Object.fromEntries([...checks(BUCKET_ACTIONS, arnOf(bucket)), ...checks(OBJECT_ACTIONS, arnOf(bucket, key || "*"))]));
}

interface Attempt {
  action: string;
  resource: string;
}

function SimulatorLink({ action, resource }: Attempt) {
  const { name, kind, arn, may_use_iam } = identity();
  const may = useAllowed({ simulate: ["iam:SimulatePrincipalPolicy", arn] });
  if (kind !== "federated" && (can("cairn:IdentityRead") || (may_use_iam && may.simulate)))
    return <a href={href(["access", "simulator"], { user: name, action, resource })}>Why was this denied?</a>;
  return (
    <span class="muted">
      This needs the permission <code>{action}</code>.
    </span>
  );
}

/** After a refusal, links to the simulator. A user who cannot use that learns what to ask an administrator for. */
export function WhyDenied({ error, ...attempt }: Attempt & { error: unknown }) {
  return hasStatus(error, 403) && ["", "AccessDenied"].includes(error.code) ? <SimulatorLink {...attempt} /> : null;
}
