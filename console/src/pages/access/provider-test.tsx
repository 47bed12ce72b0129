import { useState } from "preact/hooks";
import { type Admin, admin } from "../../api";
import { plural, sentence } from "../../lib";
import { Card, CodeBlock, Form, Name, Notice, TextField } from "../../ui";
import type { Provider } from "./data/providers";

type TestResult = Partial<Admin["ProviderTest"]>;

export function ProviderTest({ provider }: { provider: Provider }) {
  const [user, setUser] = useState("");
  const [result, setResult] = useState<TestResult>({});
  const test = async () => {
    setResult({});
    setResult(await admin.post("idps/test", { name: provider.name, user }));
  };
  return (
    <Card title="Test" description="The server that runs this console tries the saved settings.">
      <Form submitLabel="Run test" onSubmit={test}>
        {provider.type === "ldap" && <TextField label="User to look up" placeholder="Optional" value={user} onChange={setUser} />}
        {result.keys && <Notice tone="ok">Cairn found {plural(result.keys.length, "signing key")} for this issuer.</Notice>}
        {result.authorities !== undefined && <Notice tone="ok">Cairn read {plural(result.authorities, "CA certificate")}.</Notice>}
        {result.servers?.map(({ url, error }) => (
          <Notice key={url} tone={error ? "danger" : "ok"} title={<Name wrap value={url} />}>
            <Name wrap value={error ? sentence(error) : "The server responded."} />
          </Notice>
        ))}
        {result.user && <CodeBlock value={JSON.stringify(result.user, null, 2)} />}
      </Form>
    </Card>
  );
}
