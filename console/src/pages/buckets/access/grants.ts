// The steps of `cairn bucket allow` and `cairn bucket deny`.

import { asError } from "../../../lib";
import { bucketKeyArn } from "../../access/data/bucket-key";
import { keyUseStatement, policyText } from "../../access/data/policy-text";
import { changeDocument } from "../documents";
import {
  allowsPrincipal,
  bucketArn,
  type Grantee,
  grantsOf,
  POLICY,
  RIGHTS,
  type Right,
  type Statement,
  statementsOf,
  userName,
  withoutRights,
  withRights,
  withStatements,
} from "../model/policy";
import type { Directory, User } from "./directory";

/** Requests that are simulated to learn what a user can do, as pairs of an action and a path. */
const PROBES = {
  read: [
    ["s3:GetObject", "/example"],
    ["s3:ListBucket", ""],
  ],
  write: [
    ["s3:PutObject", "/example"],
    ["s3:DeleteObject", "/example"],
  ],
} as const;

/** Undefined if the user was deleted or renamed, even if another has the name now. */
export async function findGrantee(directory: Directory, { id, arn }: Grantee): Promise<User | undefined> {
  const user = await directory.find(userName(arn));
  return user?.id === id && user.arn === arn ? user : undefined;
}

/** The server refuses a policy that names a deleted user, and would pass the right to a new user of the same name. */
async function withoutStaleGrants(directory: Directory, statements: Statement[]): Promise<Statement[]> {
  let kept = statements;
  for (const grant of grantsOf(statements)) if (!(await findGrantee(directory, grant))) kept = withoutRights(kept, grant, RIGHTS);
  return kept;
}

export function changeStatements(bucket: string, directory: Directory | undefined, edit: (statements: Statement[]) => Statement[]) {
  return changeDocument(bucket, POLICY, async (policy) => {
    const statements = statementsOf(policy);
    return withStatements(policy, edit(directory ? await withoutStaleGrants(directory, statements) : statements));
  });
}

export async function allowUser(bucket: string, directory: Directory, user: User, rights: Right[]): Promise<User> {
  // The name may be another tenant's by coincidence, and that tenant would own whatever the user uploads.
  if (user.arn.split(":")[4] !== directory.account)
    throw new Error("This user is in another account than the bucket. Create a user with a new name instead.");
  await changeStatements(bucket, directory, (statements) => {
    if (user.keys && statements.some((statement) => allowsPrincipal(statement, user.arn)))
      throw new Error(
        "The bucket policy has rights for an earlier user of this name, which a new one would inherit. Remove them from the policy first.",
      );
    return withRights(statements, bucket, user, rights);
  });
  return user;
}

export async function allowNewUser(bucket: string, directory: Directory, name: string, rights: Right[]): Promise<User> {
  const user = await directory.create(name);
  try {
    return await allowUser(bucket, directory, user, rights);
  } catch (error) {
    // Nobody has seen the secret key, and a second attempt would not show one.
    await directory.discard(user).catch(() => {
      throw new Error(`${asError(error).message} The user ${name} was already created. Delete it before you try again.`);
    });
    throw error;
  }
}

/** A bucket policy cannot grant the use of a KMS key. Returns a sentence if something is left to do, and never throws. */
export async function allowBucketKey(bucket: string, directory: Directory, user: User): Promise<string | undefined> {
  const need = "kms:Decrypt and kms:GenerateDataKey";
  try {
    const key = await bucketKeyArn(bucket, directory.account);
    if (!key) return undefined;
    // For an existing user, the key could also open objects in other buckets.
    if (!user.keys) return `The user also needs ${need} on the bucket's key, ${key}.`;
    await directory.addPolicy(user, `${bucket}-kms-key`, policyText([keyUseStatement(key)]));
    return undefined;
  } catch (error) {
    return `If the bucket has a KMS key, the user needs ${need} on it, which could not be granted. ${asError(error).message}`;
  }
}

/** Other policies count too. Returns a sentence if the change did not have the intended effect, and never throws. */
export async function checkEffect(
  bucket: string,
  directory: Directory,
  user: User,
  rights: Right[],
  isAllowed: boolean,
): Promise<string | undefined> {
  const probes = rights.flatMap((right) => [...PROBES[right]]);
  try {
    const results = await Promise.all(probes.map(([action, path]) => directory.allows(user, action, bucketArn(bucket) + path)));
    const actions = probes
      .filter((_, index) => results[index] !== isAllowed)
      .map(([action]) => action)
      .join(", ");
    if (!actions) return undefined;
    if (isAllowed) return `Access was granted, but something else denies ${userName(user.arn)} these actions: ${actions}.`;
    return `The grant was removed, but another policy still gives ${userName(user.arn)} these actions: ${actions}.`;
  } catch (error) {
    return `The policy was saved, but its effect could not be checked. ${asError(error).message}`;
  }
}
