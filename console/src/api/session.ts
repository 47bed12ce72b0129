// The life of a sign-in: its storage, its renewal, its end, and its handover to other tabs.

import { basePath, delay, stored } from "../lib/browser";
import { hasUnfinishedWork, reloadWithoutAsking } from "../lib/router";
import { Store } from "../lib/store";
import { ApiError, hasStatus } from "./errors";
import { serverNow } from "./http";
import { type Identity, readIdentity, renewSession, revokeSession, type Session } from "./session-calls";
import type { Keys } from "./sigv4";
import { isThrottled } from "./throttle";

export type { Identity };

type TabMessage = { kind: "ask" } | { kind: "session"; session: Session } | { kind: "signed-out" | "ask-work" | "has-work" };

const HANDOVER_WAIT_MS = 200;
const WORK_WAIT_MS = 400;
const RENEWAL_CHECK_MS = 30_000;

/** A session that has ended stays here, so that its page stays on the screen behind the dialog that asks to sign in again. */
export const session = new Store<(Session & { hasEnded?: boolean }) | undefined>(undefined);
const saved = stored<Session>("sessionStorage", "session");
const otherTabs = new BroadcastChannel(`cairn:${basePath()}`);
let isRenewing = false;
let hasWorkElsewhere = false;

export function currentSession(): Session {
  if (!session.value) throw new Error("You are not signed in.");
  return session.value;
}

export function identity(): Identity {
  return currentSession().identity;
}

/** Whether the user has an operator action such as "cairn:StatusRead". See also useAllowed(). */
export function can(action: string): boolean {
  return identity().admin_actions.includes(action);
}

function liveSession(): Session | undefined {
  return session.value?.hasEnded ? undefined : session.value;
}

function tell(message: TabMessage): void {
  otherTabs.postMessage(message);
}

function adopt(next: Session): void {
  saved.write(next);
  session.set(next);
}

function markEnded(): void {
  saved.write(undefined);
  session.set(session.value && { ...session.value, hasEnded: true });
}

function isAnotherUser(next: Session): boolean {
  return session.value !== undefined && session.value.identity.arn !== next.identity.arn;
}

export function beginSession(next: Session): void {
  // The calls that are waiting must never run with another user's rights.
  if (isAnotherUser(next)) throw new Error("This is another user. To switch users, sign out first.");
  tell({ kind: "session", session: next });
  adopt(next);
}

/** Reloading drops everything that the pages hold in memory. A tab that asked first would go on showing it to the next person. */
function forgetSession(): void {
  markEnded();
  history.replaceState(null, "", basePath());
  reloadWithoutAsking();
}

function isRefusal(error: unknown): boolean {
  return hasStatus(error, 400, 401, 403) && !isThrottled(error) && !["RequestTimeTooSkewed", "RequestExpired"].includes(error.code);
}

/** Other refusals can pass: the keys of a disabled user work again when the user is enabled. */
function hasEndedForGood(error: unknown): boolean {
  return error instanceof ApiError && error.code === "ExpiredToken";
}

/** Set when the keys could not be revoked, for the sign-in page to say so. */
export const wasNotRevoked = stored<true>("sessionStorage", "not-revoked");

/** Signing out reloads every tab. One that does not answer in time counts as idle. */
export async function wouldSignOutLoseWork(): Promise<boolean> {
  if (hasUnfinishedWork()) return true;
  hasWorkElsewhere = false;
  tell({ kind: "ask-work" });
  await delay(WORK_WAIT_MS);
  return hasWorkElsewhere;
}

export async function signOut(): Promise<void> {
  await revokeSession(currentSession().keys).catch((error) => hasEndedForGood(error) || wasNotRevoked.write(true));
  tell({ kind: "signed-out" });
  forgetSession();
}

async function renewIfDue(): Promise<void> {
  const old = liveSession();
  if (!old || isRenewing || serverNow() < old.renewAtMs) return;
  isRenewing = true;
  // After a failure the next check tries again. If the keys expire first, the user is asked to sign in.
  const next = await renewSession(old).catch(() => undefined);
  isRenewing = false;
  if (next && liveSession()?.keys === old.keys) beginSession(next);
}

/** Waits while the user signs in again. */
export async function usableKeys(signal?: AbortSignal): Promise<Keys> {
  await session.until(() => liveSession() !== undefined, signal);
  return currentSession().keys;
}

/** After a refusal, finds out whether the keys were the cause. The response alone does not always say: that to HEAD has no body. */
export async function areKeysObsolete(keys: Keys, error: ApiError): Promise<boolean> {
  if (!isRefusal(error)) return false;
  const isObsolete = await readIdentity(keys).then(() => false, isRefusal);
  if (isObsolete && liveSession()?.keys.token === keys.token) markEnded();
  return isObsolete;
}

function onTabMessage({ data }: MessageEvent<TabMessage>): void {
  const live = liveSession();
  if (data.kind === "ask" && live && live.expiresMs > serverNow()) tell({ kind: "session", session: live });
  if (data.kind === "ask-work" && hasUnfinishedWork()) tell({ kind: "has-work" });
  if (data.kind === "has-work") hasWorkElsewhere = true;
  if (data.kind === "signed-out" && session.value) forgetSession();
  if (data.kind !== "session" || isAnotherUser(data.session)) return;
  const isNews = live ? data.session.expiresMs > live.expiresMs : data.session.keys.token !== session.value?.keys.token;
  if (isNews) adopt(data.session);
}

async function resume(previous: Session): Promise<void> {
  try {
    adopt({ ...previous, identity: await readIdentity(previous.keys) });
  } catch (error) {
    if (isRefusal(error)) saved.write(undefined);
    else adopt(previous);
  }
}

/** Resumes this tab's session, or asks the other tabs for theirs. A late answer still replaces the sign-in page. */
export async function startSession(): Promise<void> {
  otherTabs.onmessage = onTabMessage;
  setInterval(renewIfDue, RENEWAL_CHECK_MS);
  const previous = saved.read();
  if (previous && !session.value) await resume(previous);
  if (session.value) return;
  tell({ kind: "ask" });
  await Promise.race([session.until(Boolean), delay(HANDOVER_WAIT_MS)]);
}
