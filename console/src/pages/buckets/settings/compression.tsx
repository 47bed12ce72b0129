import { type Admin, admin, can, serverNow } from "../../../api";
import { formatBytes, formatPercent, useLoad } from "../../../lib";
import { Notice, RadioGroup } from "../../../ui";
import type { Bucket } from "../bucket";
import { StatusBadge } from "../editing/cells";
import type { Baseline } from "../editing/draft-dialog";
import type { Fields } from "../editing/fields";
import { SettingCard } from "../editing/setting-card";

type OwnSetting = Pick<Admin["BucketCompression"], "compression">;
type DefaultSetting = Pick<Admin["CompressionDefault"], "compression">;

const SWITCH = [
  { value: "on", label: "On", hint: "Data that does not shrink is stored as it is. Encrypted objects are never compressed." },
  { value: "off", label: "Off" },
] as const;
const OWN_CHOICES = [{ value: "default", label: "Follow the store's default" }, ...SWITCH] as const;

const same = <Value,>(value: Value) => value;

/** In a cluster, `encrypts` is null unless the bucket has a default of its own. */
function EncryptionNotice({ encrypts, subject }: { encrypts: boolean | null; subject: string }) {
  if (!encrypts) return <p class="muted small">Encrypted objects are never compressed.</p>;
  return <Notice tone="warning">{subject} encrypts new objects by default, and encrypted objects are never compressed.</Notice>;
}

function Saving({ name, isOn }: { name: string; isOn: boolean }) {
  const since = new Date(serverNow()).toISOString().slice(0, 10);
  const { data, error } = useLoad((signal) => admin.get("usage", { by: "bucket", name, since, saving: true }, signal), [name]);
  const { saved_bytes: saved, bytes = 0 } = data?.usage[0] ?? {};
  if (saved)
    return (
      <p>
        Compression saves <strong>{formatBytes(saved)}</strong> of {formatBytes(bytes)} ({formatPercent(saved / bytes)}), before parity.
      </p>
    );
  if (!isOn) return null;
  if (error) return <p class="muted">The saving could not be read. {error.message}</p>;
  if (saved === null) return <p class="muted">The saving has not been counted yet. Reload the page later.</p>;
  return data ? <p class="muted">Nothing has been saved so far.</p> : null;
}

function ownFields({ field }: Fields<OwnSetting>) {
  return <RadioGroup label="Compress new objects" options={OWN_CHOICES} {...field("compression")} />;
}

export function CompressionCard({ bucket }: { bucket: Bucket }) {
  const { name } = bucket;
  const read = (signal?: AbortSignal) => admin.get("buckets/compression", { name }, signal);
  const load = useLoad(read, [name, bucket.summary?.default_encryption?.algorithm]);
  const save = async ({ compression }: OwnSetting, baseline: Baseline<OwnSetting>) => {
    baseline.require({ compression: (await read()).compression });
    await admin.post("buckets/compression", { bucket: name, compression });
    await Promise.all([load.reload(), bucket.reload()]);
    return true;
  };
  const shown = load.data;
  return (
    <SettingCard<OwnSetting, OwnSetting>
      title="Compression"
      description="Compress new objects on disk. Clients see no difference, and existing objects do not change."
      setting={{ load: { ...load, data: shown && { compression: shown.compression } }, mayWrite: can("cairn:SettingWrite"), save }}
      mapping={{ toDraft: same, fromDraft: same }}
      fields={ownFields}
    >
      {({ compression }) => (
        <div class="stack tight">
          <p class="row">
            <StatusBadge status={shown?.compresses ? "Enabled" : "Off"} />
            {compression === "default" ? "This bucket follows the store's default." : "This bucket has its own setting."}
          </p>
          <Saving name={name} isOn={Boolean(shown?.compresses)} />
          {shown?.compresses && <EncryptionNotice encrypts={shown.encrypts} subject="This bucket" />}
        </div>
      )}
    </SettingCard>
  );
}

function defaultFields({ field }: Fields<DefaultSetting>) {
  return <RadioGroup label="Compress new objects" options={SWITCH} {...field("compression")} />;
}

export function CompressionDefaultCard() {
  const read = (signal?: AbortSignal) => admin.get("compression", {}, signal);
  const load = useLoad(read, []);
  const save = async (setting: DefaultSetting, baseline: Baseline<DefaultSetting>) => {
    baseline.require({ compression: (await read()).compression });
    await admin.post("compression", setting);
    await load.reload();
    return true;
  };
  const shown = load.data;
  return (
    <SettingCard<DefaultSetting, DefaultSetting>
      title="Default compression"
      description="It applies to new objects in buckets without a setting of their own."
      setting={{ load: { ...load, data: shown && { compression: shown.compression } }, mayWrite: can("cairn:SettingWrite"), save }}
      mapping={{ toDraft: same, fromDraft: same }}
      fields={defaultFields}
    >
      {({ compression }) => (
        <div class="stack tight">
          <p class="row">
            <StatusBadge status={compression === "on" ? "Enabled" : "Off"} />
            {shown?.from_minio_variable && "It was turned on by MINIO_COMPRESSION_ENABLE."}
          </p>
          {shown?.compression === "on" && <EncryptionNotice encrypts={shown.encrypts} subject="This server" />}
        </div>
      )}
    </SettingCard>
  );
}
