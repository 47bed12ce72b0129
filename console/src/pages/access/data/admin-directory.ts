// The identities of all accounts, through the admin API.
import { type Admin, ApiError, admin, optional } from "../../../api";
import type { KeyCalls } from "../../keys/model";
import type { Directory, Entity, Holder, Kind } from "./model";
import { mayOperate } from "./rights";

/** A user, group or role. */
type Row = { name: string; state: string } & Partial<
  Omit<Admin["User"], "state"> & Omit<Admin["Group"], "state"> & Omit<Admin["IamRole"], "state">
>;

function entityFrom(kind: Kind, row: Row): Entity {
  return {
    ...row,
    // A group has no such field, but the name of a tenant's group starts with the number.
    account: row.account ?? row.name.match(/^\d{12}(?=\/)/)?.[0],
    kind,
    created: row.created ?? undefined,
    state: row.enabled === false ? "disabled" : row.state,
    ownsAccount: row.owns_account,
    keyCount: row.access_keys,
    policies: row.policies ?? [],
    inlinePolicies: row.inline_policies ?? [],
    memberships: row.groups ?? row.members ?? [],
    maxSessionSeconds: row.max_session_seconds,
  };
}

async function list(kind: Kind): Promise<Entity[]> {
  return (await admin.list(`${kind}s`, `${kind}s`)).map((row) => entityFrom(kind, row));
}

export type AdminUser = Pick<Admin["User"], "name" | "user_id" | "arn">;

/** Users that a tenant has created through IAM are named ACCOUNT/NAME here. Any other may be in another account, so check its ARN. */
export async function findAdminUser(account: string, name: string): Promise<AdminUser | undefined> {
  const show = (name: string) => optional(admin.get("users/show", { name }));
  const user = (await show(`${account}/${name}`)) ?? (await show(name));
  return user?.state === "damaged" ? undefined : user;
}

const naming = (holder?: Holder) => holder && { [holder.kind]: holder.name };

export async function readKeyPolicy(name: string): Promise<string> {
  return JSON.stringify((await admin.get("keys/show", { name })).policy, null, 2);
}

export function adminKeyCalls(): KeyCalls {
  if (!mayOperate()) return { readPolicy: readKeyPolicy };
  return {
    readPolicy: readKeyPolicy,
    setEnabled: (access_key, enabled) => admin.post("keys/state", { access_key, enabled }),
    revoke: (access_key) => admin.post("keys/delete", { access_key }),
  };
}

export const adminDirectory: Directory = {
  list,

  async show({ kind, name }) {
    if (kind !== "group") return entityFrom(kind, await admin.get(`${kind}s/show`, { name }));
    const group = (await list(kind)).find((row) => row.name === name);
    if (!group) throw new ApiError(404, "NoSuchEntity", "This group does not exist. It may have been deleted.");
    return group;
  },

  createUser: (name, account, password) =>
    admin.post("users", { name, account, ...(password && { access_key: name, secret_key: password }) }),
  createGroup: (name) => admin.post("groups", { name }),
  createRole: async ({ hours, ...role }) => (await admin.post("roles", { ...role, max_session: `${hours}h` })).name,

  async remove({ kind, name, memberships }) {
    if (kind === "group") for (const user of memberships) await this.setMember(name, user, false);
    await admin.post(`${kind}s/delete`, { name });
  },

  setMember: (group, user, member) => admin.post("groups/member", { group, user, member }),
  setAttached: (holder, name, isAttached) => admin.post(isAttached ? "policies/attach" : "policies/detach", { name, ...naming(holder) }),
  setBoundary: (holder, name, isSet) => admin.post(isSet ? "policies/bound" : "policies/unbound", { name, ...naming(holder) }),
  setSessionHours: (name, hours) => admin.post("roles/trust", { name, max_session: `${hours}h` }),

  async readTrust(name) {
    const { trust, revision } = await admin.get("roles/show", { name });
    return { text: trust ? JSON.stringify(trust) : "", revision };
  },

  writeTrust: (name, { text, revision }) => admin.post("roles/trust", { name, trust: text, if_revision: revision }),
  listKeys: (name) => admin.list("keys", "keys", { name }),

  keyCalls(user) {
    const create: KeyCalls["create"] = ({ name, seconds, policy }) =>
      admin.post("keys/limited", { user, key_name: name, expires: seconds ? `${seconds}s` : undefined, key_policy: policy });
    return { ...adminKeyCalls(), create: mayOperate() ? create : undefined };
  },

  async listPolicies() {
    const rows = await admin.list("policies", "policies");
    return rows.map((row) => ({ id: row.name, isBuiltIn: row.built_in, useCount: row.attached }));
  },

  async policyHolders(id) {
    const entities = await Promise.all([list("user"), list("group"), list("role")]);
    return entities.flat().filter((entity) => entity.policies.includes(id) || entity.boundary === id);
  },

  async readPolicy({ id, holder }) {
    const key = holder && `${holder.kind}/${holder.name}`;
    const { policy, revision } = await admin.get("policies/show", { name: id, key });
    return { text: JSON.stringify(policy), revision };
  },

  async writePolicy({ id, holder }, { text, revision }) {
    const body = { name: id, policy: text, if_revision: revision, ...naming(holder) };
    return { id, warnings: (await admin.post("policies", body)).warnings };
  },

  removePolicy: ({ id, holder }) => admin.post("policies/delete", { name: id, ...naming(holder) }),
};
