import { type Admin, admin, can } from "../../../api";
import { formatBytes, formatCount, formatDuration, plural, sentence } from "../../../lib";
import { Badge, Button, Card, confirm, Name, Notice, Stat, Time, type Tone, toast } from "../../../ui";

export type Destination = Admin["Destination"];

const STATES = {
  current: { label: "Up to date", tone: "ok" },
  copying: { label: "Copying", tone: "info" },
  walking: { label: "Scanning the bucket", tone: "info" },
  waiting: { label: "Blocked", tone: "danger" },
  incomplete: { label: "Some versions failed", tone: "warning" },
} satisfies Record<string, { label: string; tone: Tone }>;

const ADVICE: Record<string, string> = {
  away: "The remote cannot be reached. Check its URL, and that it is running.",
  busy: "The remote is overloaded.",
  source: "This bucket cannot be read at the moment. Check the store's health.",
  full: "The destination is full. Free some space there, or raise its quota.",
  keys: "The remote rejects its keys. Replace the remote's settings, or check both clocks.",
  bucket: "Create the destination bucket on the remote, and enable its versioning.",
  denied: "A permission is missing.",
};

export async function loadDestinations(bucket: string, signal: AbortSignal): Promise<Destination[]> {
  return can("cairn:StatusRead") ? admin.list("replication", "destinations", { bucket }, signal) : [];
}

function Actions({ destination: { bucket, remote, failed } }: { destination: Destination }) {
  const retry = () =>
    admin.post("replication/resync", { bucket, remote, failed: true }).then(() => toast("The failed versions are being retried."));
  const resync = async () => {
    const isStarted = await confirm({
      title: `Resynchronize with ${remote}?`,
      loss: "Every matching version is checked, and those that the destination lacks are sent again. This can take long in a large bucket.",
      confirmLabel: "Resynchronize",
      danger: false,
      action: () => admin.post("replication/resync", { bucket, remote }),
    });
    if (isStarted) toast("The resynchronization has started.");
  };
  return (
    <>
      {failed > 0 && (
        <Button small onClick={retry}>
          Retry failed
        </Button>
      )}
      <Button small icon="refresh" onClick={resync}>
        Resynchronize
      </Button>
    </>
  );
}

export function DestinationCard({ destination }: { destination: Destination }) {
  const { state, late, failed, error, last_copied: lastCopied, deletes_refused: refused } = destination;
  const { label, tone } = STATES[state];
  const name = destination.mirror ? `Standby site ${destination.remote}` : `${destination.remote_bucket} on ${destination.remote}`;
  return (
    <Card
      title={
        <span class="row">
          <Name value={name} />
          <Badge dot tone={tone}>
            {label}
          </Badge>
        </span>
      }
      description={
        lastCopied ? (
          <>
            The latest copy was made <Time value={lastCopied} />.
          </>
        ) : (
          "Nothing has been copied yet."
        )
      }
      actions={can("cairn:SiteWrite") && <Actions destination={destination} />}
    >
      {error && (state === "waiting" || failed > 0) && (
        <Notice tone="warning" title={ADVICE[destination.reason ?? ""] ?? "Something could not be copied."}>
          <Name wrap value={sentence(error)} /> Cairn keeps trying.
        </Notice>
      )}
      <div class="stats">
        <Stat
          label="Lag"
          value={formatDuration(destination.lag_seconds)}
          tone={late ? "danger" : undefined}
          hint={late ? `Above the limit of ${formatDuration(destination.threshold_seconds)}` : "Age of the oldest waiting change"}
        />
        <Stat label="Versions waiting" value={formatCount(destination.pending)} hint={formatBytes(destination.pending_bytes)} />
        <Stat label="Copied" value={formatCount(destination.copied)} hint={formatBytes(destination.copied_bytes)} />
        <Stat
          label="Failed"
          value={formatCount(failed)}
          tone={failed > 0 ? "danger" : undefined}
          hint={refused > 0 && `${plural(refused, "delete")} refused`}
        />
      </div>
    </Card>
  );
}
