import type { Bucket } from "../bucket";
import { readDocument } from "../documents";
import { type Grant, grantsOf, POLICY, type Statement, statementsOf } from "../model/policy";
import { type Directory, openDirectory, type User } from "./directory";
import { findGrantee } from "./grants";

export type Application = Grant & { user?: User };

export interface PolicyState {
  statements: Statement[];
  applications: Application[];
  directory?: Directory;
}

export async function loadPolicyState(bucket: Bucket, signal: AbortSignal): Promise<PolicyState> {
  const [policy, directory] = await Promise.all([readDocument(bucket.name, POLICY, signal), openDirectory(bucket)]);
  const statements = statementsOf(policy.value);
  const lookUp = async (grant: Grant) => ({ ...grant, user: directory && (await findGrantee(directory, grant)) });
  return { statements, directory, applications: await Promise.all(grantsOf(statements).map(lookUp)) };
}
