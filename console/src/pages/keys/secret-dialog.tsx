import type { ComponentChildren } from "preact";
import { config, s3Endpoint } from "../../api";
import { useUnsaved } from "../../lib";
import { Button, CopyButton, CopyField, Dialog, EndpointField, SecretOnce } from "../../ui";
import type { KeyPair } from "./model";

interface SecretDialogProps {
  title: string;
  pair: KeyPair;
  bucket?: string;
  onDone: () => void;
  children?: ComponentChildren;
}

export function ConnectionFields({ bucket }: { bucket?: string }) {
  return (
    <>
      <EndpointField label="Endpoint" hint="If the application asks, choose path-style addressing." />
      <div class="columns narrow">
        {bucket && <CopyField label="Bucket" value={bucket} />}
        <CopyField label="Region" value={config().region} />
      </div>
    </>
  );
}

/** Everything that an S3 client needs. Escape does not close it, because the secret would be lost. */
export function SecretDialog({ title, pair, bucket, onDone, children }: SecretDialogProps) {
  useUnsaved(true);
  const fields = [
    { label: "Access key", value: pair.access_key },
    { label: "Secret key", value: pair.secret_key, secret: true },
  ];
  const text = [
    `AWS_ACCESS_KEY_ID=${pair.access_key}\n`,
    `AWS_SECRET_ACCESS_KEY=${pair.secret_key}\n`,
    `AWS_ENDPOINT_URL=${s3Endpoint()}\n`,
    `AWS_REGION=${config().region}\n`,
  ].join("");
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
      <ConnectionFields bucket={bucket} />
    </Dialog>
  );
}
