import { loadConfig } from "../api/config";
import { session, startSession } from "../api/session";
import { useLoad, useStore } from "../lib";
import { ConfirmHost, ErrorState, ToastHost } from "../ui";
import { Frame } from "./frame";
import { SignInDialog, SignInPage } from "./sign-in";

async function start(): Promise<void> {
  await loadConfig();
  await startSession();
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
      {current ? <Frame /> : <SignInPage />}
      <ConfirmHost />
      {current?.hasEnded && <SignInDialog />}
      <ToastHost />
    </>
  );
}
