import { useLayoutEffect, useState } from "preact/hooks";
import { config } from "../api/config";
import { beginSession, identity, signOut, wasNotRevoked } from "../api/session";
import { signInWithKeys, signInWithLdap } from "../api/session-calls";
import { stored } from "../lib";
import { Button, Card, Dialog, Form, Name, Notice, Segmented, Select, TextField } from "../ui";
import { Logo } from "./logo";

const METHODS = [
  { value: "keys", label: "Access keys" },
  { value: "ldap", label: "LDAP" },
] as const;
const lastMethod = stored<"keys" | "ldap">("localStorage", "sign-in-method");

function providerNames(kind: "ldap" | "oidc"): string[] {
  return config()
    .providers.filter((provider) => provider.kind === kind)
    .map(({ name }) => name);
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

function LdapForm({ directories }: { directories: string[] }) {
  const [directory, setDirectory] = useState(directories[0] ?? "");
  const [name, setName] = useState("");
  const [password, setPassword] = useState("");
  return (
    <Form submitLabel="Sign in" onSubmit={async () => beginSession(await signInWithLdap(directory, name, password))}>
      {directories.length > 1 && (
        <Select
          label="Directory"
          value={directory}
          onChange={setDirectory}
          options={directories.map((value) => ({ value, label: value }))}
        />
      )}
      <TextField label="User name" value={name} onChange={setName} autocomplete="username" required autofocus />
      <TextField label="Password" type="password" value={password} onChange={setPassword} autocomplete="current-password" required />
    </Form>
  );
}

function Methods() {
  const directories = providerNames("ldap");
  const [method, setMethod] = useState(lastMethod.read() ?? "keys");
  useLayoutEffect(() => lastMethod.write(method), [method]);
  return (
    <div class="sign-in-methods stack">
      {directories.length > 0 && <Segmented label="How to sign in" options={METHODS} value={method} onChange={setMethod} />}
      {directories.length > 0 && method === "ldap" ? <LdapForm directories={directories} /> : <KeysForm />}
    </div>
  );
}

export function SignInPage() {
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
        <Methods />
      </Card>
      <p class="muted small">On a new server, sign in with the root keys.</p>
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
      <Methods />
    </Dialog>
  );
}
