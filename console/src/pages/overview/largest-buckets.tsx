import { admin } from "../../api";
import { formatBytes, href, usePoll } from "../../lib";
import { Button, Card, Loaded, Meter, Name } from "../../ui";

const SHOWN_MAX = 5;
const POLL_MS = 60_000;

async function readLargest(signal: AbortSignal) {
  const buckets = await admin.list("buckets", "buckets", {}, signal);
  return buckets.sort((a, b) => b.bytes - a.bytes).slice(0, SHOWN_MAX);
}

export function LargestBuckets() {
  const largest = usePoll(readLargest, [], POLL_MS);
  return (
    <Card
      title="Largest buckets"
      actions={
        <Button small href={href(["buckets"])}>
          Show all
        </Button>
      }
    >
      <Loaded load={largest}>
        {(buckets) =>
          buckets.map(({ name, bytes }) => (
            <div key={name} class="overview-bucket">
              <a class="row-link" href={href(["files", name])}>
                <Name value={name} />
              </a>
              <span class="muted small">{formatBytes(bytes)}</span>
              <Meter label={`Size of ${name}`} value={bytes} max={buckets[0]?.bytes} tone="info" />
            </div>
          ))
        }
      </Loaded>
    </Card>
  );
}
