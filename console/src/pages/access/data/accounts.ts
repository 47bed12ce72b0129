// Accounts, and which of them owns each bucket.
import { type Admin, admin, can, identity, listBuckets } from "../../../api";

export type Account = Admin["Account"];

export interface OwnedBucket {
  name: string;
  /** Missing if the owner was deleted. */
  account?: string;
}

/** Empty for a user who cannot see other accounts. */
export async function listAccounts(): Promise<Account[]> {
  return can("cairn:IdentityRead") ? admin.list("accounts", "accounts") : [];
}

export async function listOwnedBuckets(): Promise<OwnedBucket[]> {
  if (!can("cairn:SettingRead") || !can("cairn:IdentityRead"))
    return (await listBuckets()).map(({ name }) => ({ name, account: identity().account }));
  const [accounts, buckets] = await Promise.all([listAccounts(), admin.list("buckets", "buckets")]);
  const numbers = new Map(accounts.map((account) => [account.canonical_id, account.account]));
  return buckets.map(({ name, owner_id }) => ({ name, account: numbers.get(owner_id) }));
}
