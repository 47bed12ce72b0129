// The routes that start, describe and end a session.
import { exchange, serverNow } from "./http";
import { sendSigned } from "./signed";
import type { Keys } from "./sigv4";

export interface Identity {
  name: string;
  arn: string;
  account: string;
  isRoot: boolean;
  actions: string[];
}

export interface Session {
  keys: Keys;
  expiresMs: number;
  renewAtMs: number;
  identity: Identity;
}

export async function readIdentity(keys: Keys): Promise<Identity> {
  const answer = await (await sendSigned({ api: "console", method: "GET", path: "/whoami" }, keys)).json();
  return { ...answer, isRoot: answer.kind === "root" };
}

async function sessionFrom(response: Response): Promise<Session> {
  const answer = await response.json();
  const keys = { accessKey: answer.access_key, secretKey: answer.secret_key, token: answer.session_token };
  const expiresMs = Date.parse(answer.expires);
  return { keys, expiresMs, renewAtMs: (serverNow() + expiresMs) / 2, identity: await readIdentity(keys) };
}

export async function signInWithKeys(keys: Keys): Promise<Session> {
  return sessionFrom(await sendSigned({ api: "console", method: "POST", path: "/session" }, keys));
}

export async function signInWithLdap(provider: string, username: string, password: string): Promise<Session> {
  return sessionFrom(await exchange("console/v1/ldap", { method: "POST", body: JSON.stringify({ provider, username, password }) }));
}

export function renewSession(session: Session): Promise<Session> {
  return signInWithKeys(session.keys);
}

export function revokeSession(keys: Keys): Promise<Response> {
  return sendSigned({ api: "console", method: "DELETE", path: "/session" }, keys);
}
