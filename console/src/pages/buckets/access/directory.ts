// The users of a bucket's account. An operator reaches them through the admin API, and a tenant through IAM.

import { admin, can, checkAccess, iam, identity, optional, type XmlElement } from "../../../api";
import { type AdminUser, findAdminUser } from "../../access/data/admin-directory";
import type { KeyPair } from "../../keys/model";
import type { Bucket } from "../bucket";
import type { Grantee } from "../model/policy";

export interface User extends Grantee {
  name: string;
  /** Only for a user who was just created. */
  keys?: KeyPair;
}

export interface Directory {
  account: string;
  mayCreate: boolean;
  find(name: string): Promise<User | undefined>;
  create(name: string): Promise<User>;
  discard(user: User): Promise<unknown>;
  addPolicy(user: User, name: string, text: string): Promise<unknown>;
  allows(user: User, action: string, resource: string): Promise<boolean>;
}

async function adminDirectory(owner: string): Promise<Directory> {
  const { account } = await admin.get("accounts/show", { name: owner });
  const userOf = (row: AdminUser) => ({ name: row.name, id: row.user_id, arn: row.arn });
  return {
    account,
    mayCreate: can("cairn:IdentityWrite"),
    find: (name) => findAdminUser(account, name).then((row) => row && userOf(row)),
    async create(name) {
      const row = await admin.post("users", { name, account: owner });
      if (!("arn" in row)) throw new Error(`Somebody has just deleted the new user ${name}.`);
      return { ...userOf(row), keys: { access_key: row.access_key, secret_key: row.secret_key } };
    },
    discard: ({ name }) => admin.post("users/delete", { name, force: false }),
    addPolicy: (user, name, policy) => admin.post("policies", { user: user.name, name, policy }),
    allows: async ({ name }, action, resource) => (await admin.post("policies/simulate", { user: name, action, resource })).allowed,
  };
}

function iamUser(result: XmlElement): User {
  return { name: result.text("User/UserName"), id: result.text("User/UserId"), arn: result.text("User/Arn") };
}

function iamDirectory(mayCreate: boolean): Directory {
  return {
    account: identity().account,
    mayCreate,
    find: (UserName) => optional(iam("GetUser", { UserName }).then(iamUser)),
    async create(UserName) {
      const user = iamUser(await iam("CreateUser", { UserName }));
      const key = await iam("CreateAccessKey", { UserName }).catch(async (error) => {
        await iam("DeleteUser", { UserName });
        throw error;
      });
      return { ...user, keys: { access_key: key.text("AccessKey/AccessKeyId"), secret_key: key.text("AccessKey/SecretAccessKey") } };
    },
    async discard({ name, keys }) {
      await iam("DeleteAccessKey", { UserName: name, AccessKeyId: keys?.access_key });
      await iam("DeleteUser", { UserName: name });
    },
    addPolicy: ({ name }, PolicyName, PolicyDocument) => iam("PutUserPolicy", { UserName: name, PolicyName, PolicyDocument }),
    async allows({ arn }, action, resource) {
      const result = await iam("SimulatePrincipalPolicy", {
        PolicySourceArn: arn,
        "ActionNames.member.1": action,
        "ResourceArns.member.1": resource,
      });
      return result.text("EvaluationResults/member/EvalDecision") === "allowed";
    },
  };
}

/** Undefined if the user may not look up other users, or if the bucket's account was deleted. */
export async function openDirectory({ summary }: Bucket): Promise<Directory | undefined> {
  if (summary?.owner !== undefined && can("cairn:IdentityRead")) return summary.owner === null ? undefined : adminDirectory(summary.owner);
  const [mayFind, ...creating] = await checkAccess(["GetUser", "CreateUser", "CreateAccessKey"].map((action) => [`iam:${action}`, "*"]));
  return mayFind ? iamDirectory(creating.every(Boolean)) : undefined;
}
