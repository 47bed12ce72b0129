import type { ComponentChildren } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { s3Endpoint, useAllowed } from "../../api";
import { href, stored } from "../../lib";
import { Button, Card, CopyButton, Icon } from "../../ui";

const hasBegun = stored<true>("localStorage", "first-steps");

/** For a user who saw the store empty, the steps stay until they are dismissed, because the last one comes after the first upload. */
export function FirstSteps({ hasBucket, hasFiles }: { hasBucket: boolean; hasFiles: boolean }) {
  const [isKept, setKept] = useState(!hasFiles || hasBegun.read() === true);
  useLayoutEffect(() => hasBegun.write(isKept || undefined), [isKept]);
  if (hasFiles && !isKept) return null;
  return <Steps hasBucket={hasBucket} hasFiles={hasFiles} onDismiss={() => setKept(false)} />;
}

function Step({ number, current, children }: { number: number; current: number; children: ComponentChildren }) {
  const isDone = number < current;
  const openTone = number === current ? "tone-info" : "tone-neutral";
  return (
    <li class={isDone ? "tone-ok" : openTone}>
      <span class="overview-step-mark">{isDone ? <Icon name="check" /> : number}</span>
      {children}
    </li>
  );
}

function Steps({ hasBucket, hasFiles, onDismiss }: { hasBucket: boolean; hasFiles: boolean; onDismiss: () => void }) {
  const { mayCreate } = useAllowed({ mayCreate: ["s3:CreateBucket", "arn:aws:s3:::*"] });
  if (!mayCreate) return null;
  const current = 1 + Number(hasBucket) + Number(hasFiles);
  const dismiss = hasFiles && <Button variant="ghost" icon="close" label="Hide these steps" onClick={onDismiss} />;
  const endpoint = (
    <>
      <span class="muted">S3 endpoint</span>
      <code class="name-wrapped">{s3Endpoint()}</code>
      <CopyButton value={s3Endpoint()} label="Copy the S3 endpoint" />
    </>
  );
  return (
    <Card title="Get started" description="These steps put a new store to work." actions={dismiss} footer={endpoint}>
      <ol class="columns overview-steps">
        <Step number={1} current={current}>
          <h3>Create a bucket</h3>
          <p class="muted">A bucket holds your files and has its own settings.</p>
          <Button variant={hasBucket ? "secondary" : "primary"} icon="plus" href={href(["buckets"], { create: 1 })}>
            {hasBucket ? "Create another bucket" : "Create your first bucket"}
          </Button>
        </Step>
        <Step number={2} current={current}>
          <h3>Upload files</h3>
          <p class="muted">Drag files or whole folders into the bucket.</p>
          <Button variant={current === 2 ? "primary" : "secondary"} icon="upload" disabled={!hasBucket} href={href(["files"])}>
            Upload files
          </Button>
        </Step>
        <Step number={3} current={current}>
          <h3>Connect an application</h3>
          <p class="muted">Any S3 client works with an access key and the endpoint below.</p>
          <Button variant={hasFiles ? "primary" : "secondary"} icon="key" href={href(["keys"])}>
            Get an access key
          </Button>
        </Step>
      </ol>
    </Card>
  );
}
