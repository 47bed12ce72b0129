import { useLayoutEffect, useState } from "preact/hooks";
import { config, readConfig } from "../api/config";
import { goToProvider, openProviderTab } from "../api/openid";
import { beginSession, identity, signOut, wasNotRevoked } from "../api/session";
import { listProviders, type Provider, signInWithKeys, signInWithLdap } from "../api/session-calls";
import { stored, useLoad, usePoll } from "../lib";
import { Button, Card, Dialog, ErrorNotice, Form, Name, Notice, type Option, Segmented, Select, TextField } from "../ui";
import { Logo } from "./logo";

const METHODS = [
  { value: "keys", label: "Access keys" },
  { value: "ldap", label: "LDAP" },
] as const;
const LEADER_CHECK_MS = 3000;
const lastMethod = stored<"keys" | "ldap">("localStorage", "sign-in-method");

function choices(providers: Provider[] | undefined, type: Provider["type"]): Option<string>[] {
  return (providers ?? [])
    .filter((provider) => provider.type === type)
    .map(({ name, display_name }) => ({ value: name, label: display_name || name }));
}

function KeysForm() {
  const [accessKey, setAccessKey] = useState("");
  const [secretKey, setSecretKey] = useState("");
  const submit = async () => beginSession(await signInWithKeys({ accessKey: accessKey.trim(), secretKey }));
  return (
    <Form submitLabel="Sign in" onSubmit={submit}>
      <TextField label="Access key" value={accessKey} onChange={setAccessKey} autocomplete="username" required autofocus />
      <TextField label="Secret key" type="password" value={secretKey} onChange={setSecretKey} autocomplete="current-password" required />
    </Form>
  );
}

function LdapForm({ directories }: { directories: Option<string>[] }) {
  const [directory, setDirectory] = useState(directories[0]?.value ?? "");
  const [name, setName] = useState("");
  const [password, setPassword] = useState("");
  return (
    <Form submitLabel="Sign in" onSubmit={async () => beginSession(await signInWithLdap(directory, name, password))}>
      {directories.length > 1 && <Select label="Directory" value={directory} onChange={setDirectory} options={directories} />}
      <TextField label="User name" value={name} onChange={setName} autocomplete="username" required autofocus />
      <TextField label="Password" type="password" value={password} onChange={setPassword} autocomplete="current-password" required />
    </Form>
  );
}

function NoLeaderNotice() {
  return (
    <Notice tone="warning" title="The cluster has no leader, or this gateway cannot reach it">
      Nobody can sign in here until that is fixed. An operator can find the cause with <code>cairn status</code>.
    </Notice>
  );
}

function Methods({ onOpenId }: { onOpenId: (provider: string) => unknown }) {
  const lacksLeader = usePoll(readConfig, [], config().is_cluster ? LEADER_CHECK_MS : 0).data?.lacks_leader ?? config().lacks_leader;
  const providers = useLoad(listProviders, [lacksLeader]);
  const directories = choices(providers.data, "ldap");
  const issuers = choices(providers.data, "oidc");
  const [method, setMethod] = useState(lastMethod.read() ?? "keys");
  useLayoutEffect(() => lastMethod.write(method), [method]);
  return (
    <div class="sign-in-methods stack">
      {lacksLeader && <NoLeaderNotice />}
      {directories.length > 0 && <Segmented label="How to sign in" options={METHODS} value={method} onChange={setMethod} />}
      {directories.length > 0 && method === "ldap" ? <LdapForm directories={directories} /> : <KeysForm />}
      {issuers.length > 0 && <div class="divider muted small">or</div>}
      {issuers.map(({ value, label }) => (
        <Button key={value} icon="globe" onClick={() => onOpenId(value)}>
          <Name value={`Continue with ${label}`} />
        </Button>
      ))}
      {providers.error && !lacksLeader && (
        <Notice
          tone="warning"
          title="Other ways to sign in could not be loaded"
          action={
            <Button small onClick={providers.reload}>
              Try again
            </Button>
          }
        />
      )}
    </div>
  );
}

export function SignInPage({ failure }: { failure: Error | undefined }) {
  const [isStillValid] = useState(wasNotRevoked.read);
  useLayoutEffect(() => wasNotRevoked.write(undefined), []);
  return (
    <main class="sign-in">
      <header>
        <Logo size={48} />
        <h1>Sign in to Cairn</h1>
        <p class="muted">{location.host}</p>
      </header>
      {isStillValid && (
        <Notice tone="warning">
          You are signed out of this browser, but the server could not revoke the session. It will expire by itself.
        </Notice>
      )}
      <Card>
        <ErrorNotice error={failure} />
        <Methods onOpenId={goToProvider} />
      </Card>
      <p class="muted small">On a new server, use the keys that it printed at its first start, or the root keys that you gave it.</p>
    </main>
  );
}

export function SignInDialog() {
  const description = (
    <>
      Your work is still here. Sign in as{" "}
      <strong>
        <Name value={identity().name} wrap />
      </strong>{" "}
      to continue where you left off.
    </>
  );
  return (
    <Dialog
      title="Your sign-in has ended"
      description={description}
      footer={
        <Button variant="ghost" onClick={signOut}>
          Discard my work and sign out
        </Button>
      }
    >
      <Methods onOpenId={(provider) => openProviderTab(provider, identity().arn)} />
    </Dialog>
  );
}
