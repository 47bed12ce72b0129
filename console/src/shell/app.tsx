import { loadConfig } from "../api/config";
import { continueOpenId } from "../api/openid";
import { testS3Address } from "../api/s3-address";
import { session, startSession } from "../api/session";
import { asError, useLoad, useStore } from "../lib";
import { ConfirmHost, ErrorState, ToastHost } from "../ui";
import { Frame } from "./frame";
import { SignInDialog, SignInPage } from "./sign-in";

/** Resolves to the reason why a sign-in at an identity provider failed, if one did. */
async function start(): Promise<Error | undefined> {
  await loadConfig();
  testS3Address();
  const failure = await continueOpenId().then(() => undefined, asError);
  await startSession();
  return failure;
}

export function App() {
  const started = useLoad(start, []);
  const current = useStore(session);
  if (started.error)
    return (
      <main class="sign-in">
        <ErrorState error={started.error} onRetry={started.reload} />
      </main>
    );
  if (started.loading) return null;
  return (
    <>
      {current ? <Frame /> : <SignInPage failure={started.data} />}
      <ConfirmHost />
      {current?.hasEnded && <SignInDialog />}
      <ToastHost />
    </>
  );
}
