import { plural } from "../../../lib";
import { Checkbox, confirm, RadioGroup, Select, TextField } from "../../../ui";
import type { Bucket } from "../bucket";
import { StatusBadge } from "../editing/cells";
import type { Fields } from "../editing/fields";
import { SettingCard, useSetting } from "../editing/setting-card";
import { onlyIf } from "../model/drafts";
import { xmlFormat } from "../model/formats";
import { VersioningNeeded } from "./versioning";

interface Lock {
  ObjectLockEnabled?: "Enabled";
  Rule?: { DefaultRetention?: { Mode: string; Days?: number; Years?: number; DefaultEventHold?: object } };
}
type Draft = ReturnType<typeof toDraft>;

export const LOCK = xmlFormat<Lock>("object-lock", "ObjectLockConfiguration", {}, { isDeletable: false });
const UNITS = ["Days", "Years"].map((value) => ({ value, label: value }));
const MODES = [
  { value: "", label: "None", hint: "Only versions that are given a retention or a legal hold are protected." },
  { value: "GOVERNANCE", label: "Governance", hint: "Users with a special permission can still delete a version." },
  { value: "COMPLIANCE", label: "Compliance", hint: "Nobody can delete a version early, not even root." },
];

function toDraft(lock: Lock) {
  const retention = lock.Rule?.DefaultRetention;
  return {
    isEnabled: lock.ObjectLockEnabled === "Enabled",
    mode: retention?.Mode ?? "",
    period: String(retention?.Years ?? retention?.Days ?? 30),
    unit: retention?.Years ? "Years" : "Days",
  };
}

function fromDraft({ isEnabled, mode, period, unit }: Draft): Lock {
  return isEnabled
    ? { ObjectLockEnabled: "Enabled", Rule: onlyIf(mode, { DefaultRetention: { Mode: mode, [unit]: Number(period) } }) }
    : {};
}

function describe(lock: Lock): string {
  const { isEnabled, mode, period, unit } = toDraft(lock);
  if (!isEnabled) return "Versions cannot be locked.";
  if (!mode) return "There is no default retention.";
  if (lock.Rule?.DefaultRetention?.DefaultEventHold) return `New versions get an event hold in ${mode.toLowerCase()} mode.`;
  return `New versions are locked for ${plural(Number(period), unit === "Years" ? "year" : "day")} in ${mode.toLowerCase()} mode.`;
}

async function review(next: Lock, current: Lock): Promise<boolean> {
  if (!next.ObjectLockEnabled) throw new Error("Enable Object Lock, or choose Cancel to leave the bucket as it is.");
  const isCompliance = toDraft(next).mode === "COMPLIANCE";
  if (current.ObjectLockEnabled && !isCompliance) return true;
  const warning = isCompliance ? "Until a lock ends, nobody can delete its version or this bucket, even if the disks fill up." : "";
  return confirm({
    title: "This cannot be undone",
    loss: `Object Lock and versioning can never be turned off in this bucket. ${describe(next)} ${warning}`,
    confirmLabel: "Apply Object Lock",
    typeToConfirm: onlyIf(isCompliance, "compliance"),
  });
}

export function LockCard({ bucket }: { bucket: Bucket }) {
  const setting = useSetting(bucket, LOCK, "PutBucketObjectLockConfiguration", review);
  const fields = ({ draft, field, flag }: Fields<Draft>) => (
    <>
      <VersioningNeeded bucket={bucket} feature="Object Lock" />
      <Checkbox
        label="Enable Object Lock"
        hint="Once enabled, it cannot be turned off."
        disabled={draft.isEnabled && Boolean(setting.load.data?.ObjectLockEnabled)}
        {...flag("isEnabled")}
      />
      {draft.isEnabled && <RadioGroup label="Default retention of new versions" options={MODES} {...field("mode")} />}
      {draft.isEnabled && draft.mode && (
        <div class="columns narrow">
          <TextField label="Period" type="number" required min={1} max={draft.unit === "Years" ? 100 : 36500} {...field("period")} />
          <Select label="Unit" options={UNITS} {...field("unit")} />
        </div>
      )}
    </>
  );
  return (
    <SettingCard
      title="Object Lock"
      description="Protect versions from deletion for a period."
      setting={setting}
      mapping={{ toDraft, fromDraft }}
      fields={fields}
    >
      {(lock) => (
        <p class="row">
          <StatusBadge status={lock.ObjectLockEnabled ?? "Off"} />
          {describe(lock)}
        </p>
      )}
    </SettingCard>
  );
}
