// The actions that start, describe and end a session.
import { ApiError } from "./errors";
import { serverNow } from "./http";
import { formCall, send, sendSigned } from "./signed";
import type { Keys, Query } from "./sigv4";

interface User {
  name: string;
  kind: "root" | "user" | "federated";
  arn: string;
  account: string;
  account_name: string;
  provider: string | null;
  access_key: string | null;
  admin_actions: string[];
  may_use_iam: boolean;
  may_list_access: boolean;
  may_see_usage: boolean;
  own_keys_refusal: string | null;
  password_refusal: string | null;
}

export type Identity = User & { isRoot: boolean };

export interface Session {
  keys: Keys;
  expiresMs: number;
  renewAtMs: number;
  identity: Identity;
}

export interface Provider {
  name: string;
  type: "ldap" | "oidc";
  display_name: string | null;
}

interface Grant {
  access_key: string;
  secret_key: string;
  session_token: string;
  expires_ms: number;
  ends_ms: number;
  user: User;
}

const WRONG_KEYS = ["InvalidAccessKeyId", "InvalidClientTokenId", "SignatureDoesNotMatch"];

/** Without keys, the call is not signed. */
export async function callAction<T>(action: string, parameters: Query = {}, keys?: Keys): Promise<T> {
  // A directory may lock an account after a few wrong passwords, and repeating a guess would prolong its throttling.
  const call = { ...formCall("console", action, parameters), isSentOnce: ["SignInWithLdap", "ChangePassword"].includes(action) };
  return (await (keys ? sendSigned(call, keys) : send(call))).json();
}

function identityOf(user: User): Identity {
  return { ...user, isRoot: user.kind === "root" };
}

export async function obtainSession(action: string, parameters: Query, keys?: Keys): Promise<Session> {
  const grant = await callAction<Grant>(action, parameters, keys);
  return {
    keys: { accessKey: grant.access_key, secretKey: grant.secret_key, token: grant.session_token },
    expiresMs: grant.expires_ms,
    // Renewing early leaves a presigned URL, such as that of a video, most of its hour.
    renewAtMs: grant.expires_ms < grant.ends_ms ? (3 * serverNow() + grant.expires_ms) / 4 : Number.MAX_SAFE_INTEGER,
    identity: identityOf(grant.user),
  };
}

export async function listProviders(): Promise<Provider[]> {
  return (await callAction<{ providers: Provider[] }>("ListProviders")).providers;
}

export async function readIdentity(keys: Keys): Promise<Identity> {
  return identityOf((await callAction<{ user: User }>("GetSession", {}, keys)).user);
}

export async function signInWithKeys(keys: Keys): Promise<Session> {
  if (/[^ -~]/.test(keys.accessKey)) throw new Error("The access key has a character that no access key can have.");
  try {
    return await obtainSession("SignIn", {}, keys);
  } catch (error) {
    if (!(error instanceof ApiError && WRONG_KEYS.includes(error.code))) throw error;
    throw new Error("The access key or the secret key is wrong, or the key is no longer active.");
  }
}

export function signInWithLdap(provider: string, name: string, password: string): Promise<Session> {
  return obtainSession("SignInWithLdap", { ProviderId: provider, LDAPUsername: name, LDAPPassword: password });
}

export function renewSession(session: Session): Promise<Session> {
  return obtainSession("RenewSession", {}, session.keys);
}

export function revokeSession(keys: Keys): Promise<unknown> {
  return callAction("SignOut", {}, keys);
}
