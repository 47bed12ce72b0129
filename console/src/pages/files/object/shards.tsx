// Draws where an object's shards are, from the admin API's explain route.
import { useState } from "preact/hooks";
import { type Admin, admin, can, config } from "../../../api";
import { formatBytes, href, plural, useLoad } from "../../../lib";
import { Badge, Button, EmptyState, Icon, Loaded, Name, Notice, Select, type Tone } from "../../../ui";
import { baseName, type ObjectId } from "../keys";
import { TieredPieces } from "./tiered";

type Shard = Admin["Shard"];
type Extent = Admin["LocalExtent"];
type MirrorState = Admin["Mirror"]["state"];
type Explained = Admin["Explanation"];

/** The route reads every shard, so for a larger object the user starts it. */
const SAVING_BYTES_MAX = 16 * 2 ** 20;
const UNASKED_BYTES_MAX = 256 * 2 ** 20;
const STATES: Record<Shard["state"] | MirrorState, [string, Tone]> = {
  ok: ["Verified", "ok"],
  missing: ["Missing", "danger"],
  corrupt: ["Corrupt", "danger"],
  away: ["Offline", "warning"],
  current: ["In sync", "ok"],
  joining: ["Catching up", "warning"],
  failed: ["Failed", "danger"],
};

const neededOf = (extent: Extent) => Number.parseInt(extent.erasure, 10);
const lostOf = (extent: Extent) => extent.shards.filter(({ state }) => state !== "ok").length;
const spareOf = (extent: Extent) => extent.shards.length - lostOf(extent) - neededOf(extent);

function Verdict({ extents, weakest }: { extents: Extent[]; weakest: Extent }) {
  const lost = extents.reduce((sum, extent) => sum + lostOf(extent), 0);
  const spare = spareOf(weakest);
  const action = can("cairn:StatusRead") && (
    <Button small href={href(["cluster"])}>
      Show the disks
    </Button>
  );
  if (spare < 0)
    return (
      <Notice tone="danger" title="Too few shards can be read" action={action}>
        The file cannot be read in full until more of its disks are back.
      </Notice>
    );
  const margin =
    spare > 0
      ? `The file can survive the loss of ${plural(spare, lost > 0 ? "more disk" : "disk")}.`
      : "The file can be read, but needs every disk that it has now.";
  const where = extents.length > 1 ? ` in ${plural(extents.filter((extent) => lostOf(extent) > 0).length, "piece")}` : "";
  if (lost > 0)
    return (
      <Notice tone="warning" title={`${plural(lost, "shard")}${where} cannot be read`} action={action}>
        {margin}
      </Notice>
    );
  return (
    <Notice tone={spare > 0 ? "ok" : "warning"} title="Every shard was read and verified">
      {margin}
    </Notice>
  );
}

interface Branch {
  label: string;
  kind: "data" | "parity" | "lost";
  node?: string | null;
  path: string;
  bytes?: number;
  state: [string, Tone];
}

/** The file on the left, with a line through each shard to its disk. */
function Drawing({ name, note, branches }: { name: string; note: string; branches: Branch[] }) {
  const middle = branches.length / 2;
  return (
    <div class="files-drawing small">
      <div class="files-origin hide-on-phone">
        <Icon name="file" size={28} />
        <strong>
          <Name value={name} />
        </strong>
        <span class="muted">{note}</span>
      </div>
      <div class="files-lines">
        <svg viewBox={`0 0 2 ${branches.length}`} preserveAspectRatio="none" aria-hidden="true">
          {branches.map(({ label, kind }, row) => (
            <path key={label} class={`files-${kind}`} d={`M0 ${middle}C1 ${middle} 1 ${row + 0.5} 2 ${row + 0.5}`} />
          ))}
        </svg>
      </div>
      <ul aria-label="Shards on disks">
        {branches.map(({ label, kind, node, path, bytes, state: [state, tone] }) => (
          <li key={label} class={`files-${kind}`}>
            <span class="files-shard">
              <strong>{label}</strong>
              {bytes !== undefined && <span>{formatBytes(bytes)}</span>}
            </span>
            <span class="files-disk">
              <Icon name="disk" size={20} />
              <span class="grow">
                <strong>
                  <Name value={[node, path ? baseName(path) : "Unknown disk"].filter(Boolean).join(" · ")} />
                </strong>
                <span class="muted">
                  <Name value={path} />
                </span>
              </span>
              <Badge tone={tone}>{state}</Badge>
            </span>
          </li>
        ))}
      </ul>
    </div>
  );
}

function shardLabel(extent: Extent, { index, kind }: Shard): string {
  if (extent.kind === "copies") return `Copy ${index + 1}`;
  return kind === "data" ? `Data ${index + 1}` : `Parity ${index + 1 - neededOf(extent)}`;
}

function extentLabel(extent: Extent, index: number): string {
  const damage = lostOf(extent) > 0 ? ` (${plural(lostOf(extent), "shard")} unreadable)` : "";
  return `${index + 1}: from ${formatBytes(extent.object_offset)} to ${formatBytes(extent.object_offset + extent.length)}${damage}`;
}

function Extents({ name, extents }: { name: string; extents: Extent[] }) {
  const weakest = extents.reduce((worst, extent) => (spareOf(extent) < spareOf(worst) ? extent : worst));
  const [chosen, setChosen] = useState(String(extents.indexOf(weakest)));
  const extent = extents[Number(chosen)] ?? weakest;
  const branches = extent.shards.map(
    (shard): Branch => ({
      ...shard,
      label: shardLabel(extent, shard),
      kind: shard.state === "ok" ? shard.kind : "lost",
      state: STATES[shard.state],
    }),
  );
  return (
    <>
      <Verdict extents={extents} weakest={weakest} />
      {extents.length > 1 && (
        <Select
          label="Piece"
          hint={`The file is stored in ${plural(extents.length, "piece")}, each with its own shards.`}
          value={chosen}
          onChange={setChosen}
          options={extents.map((each, index) => ({ value: String(index), label: extentLabel(each, index) }))}
        />
      )}
      <Drawing name={name} note={`${formatBytes(extent.length)} · ${extent.erasure}`} branches={branches} />
      <p class="muted">
        {extent.kind === "copies"
          ? "Each shard is a full copy."
          : `Any ${neededOf(extent)} of these shards are enough to rebuild the data.`}
      </p>
    </>
  );
}

function InMetadata({ name, mirrors }: { name: string; mirrors: Explained["mirrors"] }) {
  const branches = mirrors.map(
    ({ path, state }, index): Branch => ({
      label: `Copy ${index + 1}`,
      kind: state === "current" ? "data" : "lost",
      path,
      state: STATES[state],
    }),
  );
  return (
    <>
      <Notice title="This file is stored with the metadata">
        It is too small to have shards of its own, so every copy of the metadata holds all of it.
      </Notice>
      {config().is_cluster ? (
        <p class="muted">Each voter of the cluster has a copy.</p>
      ) : (
        <Drawing name={name} note="In the metadata" branches={branches} />
      )}
    </>
  );
}

function Places({ name, extents, mirrors }: Pick<Explained, "extents" | "mirrors"> & { name: string }) {
  if (extents.length === 0) return <InMetadata name={name} mirrors={mirrors} />;
  const local = extents.filter((extent) => extent.kind !== "tiered");
  const tiered = extents.flatMap((extent) => (extent.kind === "tiered" && extent.tier ? [{ ...extent, ...extent.tier }] : []));
  return (
    <>
      {tiered.length > 0 && <TieredPieces pieces={tiered} />}
      {local.length > 0 && <Extents name={name} extents={local} />}
    </>
  );
}

const PAGE_EXTENTS = 1000;

async function explain({ bucket, key, versionId }: ObjectId, signal: AbortSignal) {
  const query = { bucket, key, "version-id": versionId, limit: PAGE_EXTENTS };
  const all = await admin.get("explain", query, signal);
  for (let offset = all.next_offset; offset !== undefined;) {
    const page = await admin.get("explain", { ...query, offset }, signal);
    if (page.version_id !== all.version_id || page.etag !== all.etag || page.last_modified !== all.last_modified) {
      throw new Error("The file was replaced while its shards were checked.");
    }
    all.extents.push(...page.extents);
    all.saved_bytes += page.saved_bytes;
    offset = page.next_offset;
  }
  return all;
}

function Explanation({ object }: { object: ObjectId }) {
  const explained = useLoad((signal) => explain(object, signal), []);
  return (
    <Loaded load={explained}>
      {({ extents, mirrors, size, saved_bytes }) => (
        <>
          {saved_bytes > 0 && (
            <p>
              Compression stores these {formatBytes(size)} in {formatBytes(size - saved_bytes)}, before parity.
            </p>
          )}
          <Places name={baseName(object.key)} extents={extents} mirrors={mirrors} />
          <div>
            <Button icon="refresh" onClick={explained.reload}>
              Check again
            </Button>
          </div>
        </>
      )}
    </Loaded>
  );
}

/** The server has to read the file to tell, so a large one shows it only under Shards. */
export function useSavedBytes(object: ObjectId, size: number): number {
  const isAsked = can("cairn:ObjectInspect") && size <= SAVING_BYTES_MAX;
  return useLoad(async (signal) => (isAsked ? explain(object, signal) : undefined), [isAsked, size]).data?.saved_bytes ?? 0;
}

export function Shards({ object, size = Infinity }: { object: ObjectId; size?: number }) {
  const [isWanted, setWanted] = useState(size <= UNASKED_BYTES_MAX);
  if (isWanted) return <Explanation object={object} />;
  return (
    <EmptyState icon="disk" title="Find and verify the shards" action={<Button onClick={() => setWanted(true)}>Check the shards</Button>}>
      The server reads the whole file from its disks, which takes a while for a large file.
    </EmptyState>
  );
}
