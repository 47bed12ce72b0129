import { s3Endpoint, useAllowed } from "../../api";
import { href } from "../../lib";
import { Button, Card, CopyButton, Icon } from "../../ui";

export function FirstSteps({ hasBucket }: { hasBucket: boolean }) {
  const { mayCreate } = useAllowed({ mayCreate: ["s3:CreateBucket", "arn:aws:s3:::*"] });
  if (!mayCreate) return null;
  const endpoint = (
    <>
      <span class="muted">S3 endpoint</span>
      <code class="name-wrapped">{s3Endpoint()}</code>
      <CopyButton value={s3Endpoint()} label="Copy the S3 endpoint" />
    </>
  );
  return (
    <Card title="Get started" description="The store is empty. These steps put it to work." footer={endpoint}>
      <ol class="columns overview-steps">
        <li class={hasBucket ? "tone-ok" : "tone-info"}>
          <span class="overview-step-mark">{hasBucket ? <Icon name="check" /> : 1}</span>
          <h3>Create a bucket</h3>
          <p class="muted">A bucket holds your files and has its own settings.</p>
          <Button variant={hasBucket ? "secondary" : "primary"} icon="plus" href={href(["buckets"], { create: 1 })}>
            {hasBucket ? "Create another bucket" : "Create your first bucket"}
          </Button>
        </li>
        <li class={hasBucket ? "tone-info" : "tone-neutral"}>
          <span class="overview-step-mark">2</span>
          <h3>Upload files</h3>
          <p class="muted">Drag files or whole folders into the bucket.</p>
          <Button variant={hasBucket ? "primary" : "secondary"} icon="upload" disabled={!hasBucket} href={href(["files"])}>
            Upload files
          </Button>
        </li>
        <li class="tone-neutral">
          <span class="overview-step-mark">3</span>
          <h3>Connect an application</h3>
          <p class="muted">Any S3 client works with an access key and the endpoint below.</p>
          <Button icon="key" href={href(["keys"])}>
            Get an access key
          </Button>
        </li>
      </ol>
    </Card>
  );
}
