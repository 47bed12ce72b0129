// Which API the pages use, and which controls they show. The server still decides each request.
import { can, checkAccess, identity } from "../../../api";

const holderActions = <Noun extends string>(noun: Noun) =>
  [
    `List${noun}s`,
    `Create${noun}`,
    `Delete${noun}`,
    `Attach${noun}Policy`,
    `Detach${noun}Policy`,
    `Put${noun}Policy`,
    `Delete${noun}Policy`,
  ] as const;

/** By the type of resource that they act on. */
const IAM_ACTIONS = {
  user: [
    ...holderActions("User"),
    "PutUserPermissionsBoundary",
    "DeleteUserPermissionsBoundary",
    "ListAccessKeys",
    "CreateAccessKey",
    "UpdateAccessKey",
    "DeleteAccessKey",
    "SimulatePrincipalPolicy",
  ],
  group: [...holderActions("Group"), "AddUserToGroup", "RemoveUserFromGroup"],
  role: [...holderActions("Role"), "PutRolePermissionsBoundary", "DeleteRolePermissionsBoundary", "UpdateRole", "UpdateAssumeRolePolicy"],
  policy: ["ListPolicies", "CreatePolicy", "CreatePolicyVersion", "DeletePolicy"],
  "oidc-provider": [
    "ListOpenIDConnectProviders",
    "CreateOpenIDConnectProvider",
    "DeleteOpenIDConnectProvider",
    "AddClientIDToOpenIDConnectProvider",
  ],
} as const;
const KMS_ACTIONS = [
  "ListKeys",
  "CreateKey",
  "EnableKey",
  "DisableKey",
  "ScheduleKeyDeletion",
  "CancelKeyDeletion",
  "RotateKeyOnDemand",
  "EnableKeyRotation",
  "PutKeyPolicy",
  "CreateAlias",
  "DeleteAlias",
] as const;

export type IamAction = (typeof IAM_ACTIONS)[keyof typeof IAM_ACTIONS][number];
export type KmsAction = (typeof KMS_ACTIONS)[number];

let allowed = new Set<string>();

/** Must have finished before the other functions are called. */
export async function loadRights(): Promise<void> {
  if (identity().kind === "root") return;
  const checks = Object.entries(IAM_ACTIONS).flatMap(([type, actions]) =>
    actions.map((action): [string, string] => [`iam:${action}`, `arn:aws:iam::${identity().account}:${type}/*`]),
  );
  for (const action of KMS_ACTIONS) checks.push([`kms:${action}`, "*"]);
  const answers = await checkAccess(checks);
  allowed = new Set(checks.filter((_, index) => answers[index]).map(([action]) => action));
}

/** An operator who may only read uses IAM instead, if that lets them make changes. */
export function isOperator(): boolean {
  return can("cairn:IdentityRead") && (can("cairn:IdentityWrite") || !allowed.has("iam:CreateUser"));
}

/** For the changes that IAM has no action for. */
export function mayOperate(): boolean {
  return isOperator() && can("cairn:IdentityWrite");
}

export function may(action: IamAction): boolean {
  if (!isOperator()) return allowed.has(`iam:${action}`);
  return /^(List|Simulate)/.test(action) || mayOperate();
}

export function isKmsOperator(): boolean {
  return can("cairn:KmsRead") && (can("cairn:KmsWrite") || !allowed.has("kms:CreateKey"));
}

export function mayKms(action: KmsAction): boolean {
  if (!isKmsOperator()) return allowed.has(`kms:${action}`);
  return action === "ListKeys" || can("cairn:KmsWrite");
}
