// The identities of the user's own account, through IAM.
import { ApiError, iam, iamList, identity, type Query, sha256Hex, type XmlElement } from "../../../api";
import { confirm, type StoredDocument } from "../../../ui";
import type { AccessKey, KeyPair } from "../../keys/model";
import { type Directory, type Entity, type Holder, type Kind, NO_REVISION, NOUN, type Summary, shortName } from "./model";
import { may } from "./rights";

const VERSIONS_MAX = 5;
const KEY_STATES: Record<string, AccessKey["state"]> = { Active: "enabled", Expired: "expired" };

const naming = ({ kind, name }: Holder) => ({ [`${NOUN[kind]}Name`]: name });

/** A star in the action stands for User, Group or Role. */
function callOn(holder: Holder, action: string, parameters: Query = {}): Promise<XmlElement> {
  return iam(action.replace("*", NOUN[holder.kind]), { ...naming(holder), ...parameters });
}

async function listTexts(action: string, list: string, parameters: Query, field?: string): Promise<string[]> {
  return (await iamList(action, list, parameters)).map((member) => (field ? member.text(field) : member.value));
}

function summaryFrom(kind: Kind, element: XmlElement): Summary {
  return {
    kind,
    name: element.text(`${NOUN[kind]}Name`),
    state: "enabled",
    created: element.text("CreateDate"),
    arn: element.text("Arn"),
    account: identity().account,
    description: element.text("Description"),
    boundary: element.one("PermissionsBoundary/PermissionsBoundaryArn")?.value,
    maxSessionSeconds: Number(element.text("MaxSessionDuration")) || undefined,
  };
}

function documentFrom(encoded: string): StoredDocument {
  const text = decodeURIComponent(encoded);
  return { text, revision: sha256Hex(text) };
}

async function listMemberships(holder: Holder): Promise<string[]> {
  if (holder.kind === "user") return listTexts("ListGroupsForUser", "Groups", naming(holder), "GroupName");
  return holder.kind === "group" ? listTexts("GetGroup", "Users", naming(holder), "UserName") : [];
}

async function removeParts(entity: Entity): Promise<void> {
  const isUser = entity.kind === "user";
  // The keys go first, so that the user never acts without one of their Deny statements.
  const keys = isUser ? await listTexts("ListAccessKeys", "AccessKeyMetadata", naming(entity), "AccessKeyId") : [];
  for (const AccessKeyId of keys) await callOn(entity, "DeleteAccessKey", { AccessKeyId });
  for (const name of entity.memberships) await callOn(entity, "RemoveUserFromGroup", isUser ? { GroupName: name } : { UserName: name });
  for (const PolicyArn of entity.policies) await callOn(entity, "Detach*Policy", { PolicyArn });
  for (const PolicyName of entity.inlinePolicies) await callOn(entity, "Delete*Policy", { PolicyName });
}

/** IAM deletes only what is empty. Trying first ensures that nothing is emptied that must stay, such as the account's owner. */
async function deleteWithParts(deleteWhole: () => Promise<unknown>, hasParts: RegExp, deleteParts: () => Promise<void>): Promise<void> {
  try {
    await deleteWhole();
  } catch (error) {
    if (!(error instanceof ApiError && error.code === "DeleteConflict" && hasParts.test(error.message))) throw error;
    await deleteParts();
    await deleteWhole();
  }
}

/** The newest first. */
async function listUnusedVersions(PolicyArn: string): Promise<string[]> {
  const versions = await iamList("ListPolicyVersions", "Versions", { PolicyArn });
  return versions.filter((version) => version.text("IsDefaultVersion") !== "true").map((version) => version.text("VersionId"));
}

async function makeRoomForVersion(PolicyArn: string): Promise<void> {
  const VersionId = (await listUnusedVersions(PolicyArn))[VERSIONS_MAX - 2];
  if (!VersionId) return;
  const hasRoom = await confirm({
    title: "Delete the oldest version?",
    loss: `A policy keeps ${VERSIONS_MAX} versions. To save another, version ${VersionId} must be deleted. It is not in use.`,
    confirmLabel: "Delete and save",
    action: () => iam("DeletePolicyVersion", { PolicyArn, VersionId }),
  });
  if (!hasRoom) throw new Error("Nothing was saved, because the policy has no room for another version.");
}

async function keyFrom(member: XmlElement): Promise<AccessKey> {
  const AccessKeyId = member.text("AccessKeyId");
  // This needs a right of its own, and the list is useful without it.
  const use = await iam("GetAccessKeyLastUsed", { AccessKeyId }).catch(() => undefined);
  return {
    access_key: AccessKeyId,
    user: member.text("UserName"),
    state: KEY_STATES[member.text("Status")] ?? "disabled",
    created: member.text("CreateDate"),
    last_used: use && (use.text("AccessKeyLastUsed/LastUsedDate") || null),
  };
}

async function createKey(UserName: string, SecretAccessKey?: string): Promise<KeyPair> {
  const result = await iam("CreateAccessKey", { UserName, SecretAccessKey });
  return { access_key: result.text("AccessKey/AccessKeyId"), secret_key: result.text("AccessKey/SecretAccessKey") };
}

async function listHolders(PolicyArn: string, kind: Kind): Promise<Holder[]> {
  const noun = NOUN[kind];
  const lists = ["PermissionsPolicy", "PermissionsBoundary"].map((PolicyUsageFilter) =>
    listTexts("ListEntitiesForPolicy", `Policy${noun}s`, { PolicyArn, EntityFilter: noun, PolicyUsageFilter }, `${noun}Name`),
  );
  return [...new Set((await Promise.all(lists)).flat())].map((name) => ({ kind, name }));
}

export const iamDirectory: Directory = {
  list: async (kind) =>
    (await iamList(`List${NOUN[kind]}s`, `${NOUN[kind]}s`, { MaxItems: 1000 })).map((member) => summaryFrom(kind, member)),

  async show(holder) {
    const noun = NOUN[holder.kind];
    const [result, policies, inlinePolicies, memberships] = await Promise.all([
      callOn(holder, "Get*"),
      listTexts(`ListAttached${noun}Policies`, "AttachedPolicies", naming(holder), "PolicyArn"),
      listTexts(`List${noun}Policies`, "PolicyNames", naming(holder)),
      listMemberships(holder),
    ]);
    return { ...summaryFrom(holder.kind, result.one(noun) ?? result), policies, inlinePolicies, memberships };
  },

  createUser: (UserName) => iam("CreateUser", { UserName }).then(() => undefined),
  createGroup: (GroupName) => iam("CreateGroup", { GroupName }),

  async createRole({ name, description, trust, hours }) {
    await iam("CreateRole", {
      RoleName: name,
      Description: description,
      AssumeRolePolicyDocument: trust,
      MaxSessionDuration: hours * 3600,
    });
    return name;
  },

  remove: (entity) =>
    deleteWithParts(
      () => callOn(entity, "Delete*"),
      /^Cannot delete entity, must/,
      () => removeParts(entity),
    ),
  setMember: (GroupName, UserName, isMember) => iam(isMember ? "AddUserToGroup" : "RemoveUserFromGroup", { GroupName, UserName }),
  setAttached: (holder, PolicyArn, isAttached) => callOn(holder, isAttached ? "Attach*Policy" : "Detach*Policy", { PolicyArn }),
  setBoundary: (holder, PermissionsBoundary, isSet) =>
    isSet ? callOn(holder, "Put*PermissionsBoundary", { PermissionsBoundary }) : callOn(holder, "Delete*PermissionsBoundary"),
  setSessionHours: (RoleName, hours) => iam("UpdateRole", { RoleName, MaxSessionDuration: hours * 3600 }),
  readTrust: async (RoleName) => documentFrom((await iam("GetRole", { RoleName })).text("Role/AssumeRolePolicyDocument")),
  writeTrust: (RoleName, { text, revision }) => iam("UpdateAssumeRolePolicy", { RoleName, PolicyDocument: text, IfRevision: revision }),
  listKeys: async (UserName) => Promise.all((await iamList("ListAccessKeys", "AccessKeyMetadata", { UserName })).map(keyFrom)),

  keyCalls: (UserName) => ({
    createsPlainKeys: true,
    create: may("CreateAccessKey") ? ({ secret }) => createKey(UserName, secret) : undefined,
    setEnabled: may("UpdateAccessKey")
      ? (AccessKeyId, isEnabled) => iam("UpdateAccessKey", { UserName, AccessKeyId, Status: isEnabled ? "Active" : "Inactive" })
      : undefined,
    revoke: may("DeleteAccessKey") ? (AccessKeyId) => iam("DeleteAccessKey", { UserName, AccessKeyId }) : undefined,
  }),

  listPolicies: async () =>
    (await iamList("ListPolicies", "Policies", { MaxItems: 1000 })).map((member) => ({
      id: member.text("Arn"),
      isBuiltIn: member.text("Arn").startsWith("arn:aws:iam::aws:"),
      useCount: Number(member.text("AttachmentCount")) + Number(member.text("PermissionsBoundaryUsageCount")),
    })),

  policyHolders: async (id) => (await Promise.all([listHolders(id, "user"), listHolders(id, "group"), listHolders(id, "role")])).flat(),

  async readPolicy({ id, holder }) {
    if (holder) return documentFrom((await callOn(holder, "Get*Policy", { PolicyName: id })).text("PolicyDocument"));
    const VersionId = (await iam("GetPolicy", { PolicyArn: id })).text("Policy/DefaultVersionId");
    return documentFrom((await iam("GetPolicyVersion", { PolicyArn: id, VersionId })).text("PolicyVersion/Document"));
  },

  async writePolicy({ id, holder }, { text: PolicyDocument, revision: IfRevision }) {
    if (holder) {
      await callOn(holder, "Put*Policy", { PolicyName: id, PolicyDocument, IfRevision });
      return { id };
    }
    if (IfRevision === NO_REVISION) {
      const Path = id.match(/\/(.*\/)?/)?.[0];
      return { id: (await iam("CreatePolicy", { PolicyName: shortName(id), Path, PolicyDocument })).text("Policy/Arn") };
    }
    await makeRoomForVersion(id);
    await iam("CreatePolicyVersion", { PolicyArn: id, PolicyDocument, IfRevision, SetAsDefault: "true" });
    return { id };
  },

  removePolicy({ id, holder }) {
    if (holder) return callOn(holder, "Delete*Policy", { PolicyName: id });
    const deleteVersions = async () => {
      for (const VersionId of await listUnusedVersions(id)) await iam("DeletePolicyVersion", { PolicyArn: id, VersionId });
    };
    return deleteWithParts(() => iam("DeletePolicy", { PolicyArn: id }), /more than one version/, deleteVersions);
  },
};
