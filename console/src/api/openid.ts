// OpenID Connect: the authorization code flow with PKCE.
import { bytesToHex, randomBytes } from "@noble/hashes/utils.js";
import { basePath, stored } from "../lib/browser";
import { sentence } from "../lib/format";
import { href, parseRoute } from "../lib/route";
import { navigate } from "../lib/router";
import { beginSession } from "./session";
import { callAction, obtainSession } from "./session-calls";
import { sha256Base64 } from "./sigv4";

interface Attempt {
  provider: string;
  state: string;
  verifier: string;
  returnTo: string;
  /** Set in a tab that was opened to sign this user in again. */
  forArn?: string;
}

const HELPER_ROUTE = "sign-in-again";
const pending = stored<Attempt>("sessionStorage", "openid");

function redirectUri(): string {
  return new URL("oauth_callback", location.href).href;
}

export async function goToProvider(provider: string, forArn?: string): Promise<void> {
  const [state, verifier] = [bytesToHex(randomBytes(16)), bytesToHex(randomBytes(32))];
  const challenge = sha256Base64(verifier).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  const { url } = await callAction<{ url: string }>("StartOpenId", {
    ProviderId: provider,
    RedirectUri: redirectUri(),
    State: state,
    CodeChallenge: challenge,
  });
  if (!/^https?:\/\//i.test(url)) throw new Error("The identity provider's sign-in address is not a web address.");
  pending.write({ provider, state, verifier, returnTo: location.hash, forArn });
  location.assign(url);
}

/** Leaving this tab would lose its work, so another one signs in and hands the session over. */
export function openProviderTab(provider: string, arn: string): void {
  open(href([HELPER_ROUTE], { provider, arn }), "_blank", "noopener");
}

async function finish(): Promise<void> {
  const answer = new URLSearchParams(location.search);
  const attempt = pending.read();
  pending.write(undefined);
  navigate(basePath() + (attempt?.returnTo ?? ""), { replace: true }); // The code must not stay in the history.
  if (!attempt || answer.get("state") !== attempt.state) throw new Error("This sign-in was not started in this tab. Please sign in again.");
  const code = answer.get("code");
  if (!code)
    throw new Error(
      sentence(
        `The identity provider refused the sign-in: ${answer.get("error_description") ?? answer.get("error") ?? "it gave no reason"}`,
      ),
    );
  const session = await obtainSession("SignInWithOpenId", {
    ProviderId: attempt.provider,
    RedirectUri: redirectUri(),
    Code: code,
    CodeVerifier: attempt.verifier,
  });
  beginSession(session);
  if (attempt.forArn === session.identity.arn) close();
}

/** Does the step of the flow that the page's address asks for, if any. */
export async function continueOpenId(): Promise<void> {
  if (location.href.startsWith(redirectUri())) return finish();
  const { path, query } = parseRoute(location.hash);
  if (path[0] !== HELPER_ROUTE || !query.provider) return;
  navigate(href([]), { replace: true });
  await goToProvider(query.provider, query.arn);
}
