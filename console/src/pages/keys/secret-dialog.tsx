import type { ComponentChildren } from "preact";
import { config, s3Endpoint } from "../../api";
import { useUnsaved } from "../../lib";
import { Button, CopyButton, Dialog, SecretOnce } from "../../ui";
import type { KeyPair } from "./model";

interface SecretDialogProps {
  title: string;
  pair: KeyPair;
  onDone: () => void;
  children?: ComponentChildren;
}

/** Everything that an S3 client needs. Escape does not close it, because the secret would be lost. */
export function SecretDialog({ title, pair, onDone, children }: SecretDialogProps) {
  useUnsaved(true);
  const fields = [
    { label: "Access key", variable: "AWS_ACCESS_KEY_ID", value: pair.access_key },
    { label: "Secret key", variable: "AWS_SECRET_ACCESS_KEY", value: pair.secret_key, secret: true },
    {
      label: "Endpoint",
      variable: "AWS_ENDPOINT_URL",
      value: s3Endpoint(),
      hint: "If the application asks, choose path-style addressing.",
    },
    { label: "Region", variable: "AWS_REGION", value: config().region },
  ];
  const text = fields.map(({ variable, value }) => `${variable}=${value}\n`).join("");
  const footer = (
    <>
      <span class="row grow muted small">
        <CopyButton value={text} label="Copy as environment variables" />
        Environment variables
      </span>
      <Button variant="primary" onClick={onDone}>
        Done
      </Button>
    </>
  );
  return (
    <Dialog title={title} footer={footer}>
      {children}
      <SecretOnce fields={fields} file={{ name: `${pair.access_key}.env`, text }} />
    </Dialog>
  );
}
