// What the pages know about identities. Operators get it from the admin API, and tenants from IAM.
import type { StoredDocument } from "../../../ui";
import type { AccessKey, KeyCalls, KeyPair } from "../../keys/model";

export const ROOT_ACCOUNT = "000000000000";
/** The revision of a document that does not exist yet. */
export const NO_REVISION = "none";

export type Kind = "user" | "group" | "role";
export const NOUN = { user: "User", group: "Group", role: "Role" } as const;

/** Something that has policies. */
export interface Holder {
  kind: Kind;
  name: string;
}

/** IAM's lists lack the optional fields, and a damaged record has only a name and a state. */
export interface Summary extends Holder {
  state: string;
  created?: string;
  arn?: string;
  account?: string;
  description?: string;
  ownsAccount?: boolean;
  keyCount?: number;
  /** The ids of managed policies: names in the admin API, and ARNs in IAM. */
  policies?: string[];
  inlinePolicies?: string[];
  /** A user's groups, or a group's users. */
  memberships?: string[];
  boundary?: string;
  maxSessionSeconds?: number;
}

export type Entity = Summary & Required<Pick<Summary, "policies" | "inlinePolicies" | "memberships">>;

export interface Policy {
  id: string;
  isBuiltIn: boolean;
  useCount: number;
}

/** With a holder, it is an inline policy and the id is its name. */
export interface PolicyPlace {
  id: string;
  holder?: Holder;
}

export interface NewRole {
  name: string;
  account: string;
  description: string;
  trust: string;
  hours: number;
}

export interface Directory {
  list(kind: Kind): Promise<Summary[]>;
  show(holder: Holder): Promise<Entity>;
  /** The admin API creates the first key together with the user. With a password, its access key is the user's name. */
  createUser(name: string, account: string, password?: string): Promise<KeyPair | undefined>;
  createGroup(name: string): Promise<unknown>;
  /** Returns the name under which the role is listed. */
  createRole(role: NewRole): Promise<string>;
  remove(entity: Entity): Promise<unknown>;
  setMember(group: string, user: string, isMember: boolean): Promise<unknown>;
  setAttached(holder: Holder, policy: string, isAttached: boolean): Promise<unknown>;
  setBoundary(holder: Holder, policy: string, isSet: boolean): Promise<unknown>;
  setSessionHours(role: string, hours: number): Promise<unknown>;
  readTrust(role: string): Promise<StoredDocument>;
  writeTrust(role: string, document: StoredDocument): Promise<unknown>;
  listKeys(user: string): Promise<AccessKey[]>;
  keyCalls(user: string): KeyCalls;
  listPolicies(): Promise<Policy[]>;
  policyHolders(id: string): Promise<Holder[]>;
  readPolicy(place: PolicyPlace): Promise<StoredDocument>;
  /** With NO_REVISION it creates the policy, and the id may be a plain name. */
  writePolicy(place: PolicyPlace, document: StoredDocument): Promise<{ id: string; warnings?: string[] }>;
  removePolicy(place: PolicyPlace): Promise<unknown>;
}

export function shortName(nameOrArn: string): string {
  return nameOrArn.slice(nameOrArn.lastIndexOf("/") + 1);
}

export function policyName(id: string): string {
  return id.startsWith("arn:") ? shortName(id) : id;
}
