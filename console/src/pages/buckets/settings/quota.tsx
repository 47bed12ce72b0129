import { admin, can } from "../../../api";
import { useLoad } from "../../../lib";
import { Select, TextField } from "../../../ui";
import { StatusBadge } from "../editing/cells";
import type { Baseline } from "../editing/draft-dialog";
import type { Bound, Fields } from "../editing/fields";
import { SettingCard } from "../editing/setting-card";
import { numberOf } from "../model/drafts";
import { bytesOf, type Size, sizeOf, UNITS } from "../model/size";
import type { Limits, Quota } from "../storage";
import { QuotaMeters } from "./quota-meters";

type Holder = { scope: "bucket" | "account"; name: string };
type Draft = ReturnType<typeof toDraft>;

const AMOUNT = { type: "number", min: 0, placeholder: "None" } as const;

async function loadQuotas({ scope, name }: Holder, signal?: AbortSignal): Promise<Quota[]> {
  const quotas = await admin.list(`quotas/${scope}`, "quotas", { name }, signal);
  return quotas.filter((quota) => (quota.max_bytes ?? quota.soft_bytes ?? quota.max_objects ?? quota.soft_objects) !== null);
}

function ownLimits(holder: Holder, quotas: Quota[]): Limits {
  const {
    max_bytes = null,
    soft_bytes = null,
    max_objects = null,
    soft_objects = null,
  } = quotas.find(({ scope }) => scope === holder.scope) ?? {};
  return { max_bytes, soft_bytes, max_objects, soft_objects };
}

function toDraft(limits: Limits) {
  return {
    size: sizeOf(limits.max_bytes),
    softSize: sizeOf(limits.soft_bytes),
    objects: String(limits.max_objects ?? ""),
    softObjects: String(limits.soft_objects ?? ""),
  };
}

function fromDraft(draft: Draft): Limits {
  return {
    max_bytes: bytesOf(draft.size),
    soft_bytes: bytesOf(draft.softSize),
    max_objects: numberOf(draft.objects) ?? null,
    soft_objects: numberOf(draft.softObjects) ?? null,
  };
}

function SizeField({ label, value, onChange }: Bound<Size> & { label: string }) {
  const units = (
    <Select
      label={`Unit of ${label.toLowerCase()}`}
      hideLabel
      options={UNITS.map((unit) => ({ value: unit, label: unit }))}
      value={value.unit}
      onChange={(unit) => onChange({ ...value, unit })}
    />
  );
  return (
    <TextField
      label={label}
      {...AMOUNT}
      step="any"
      suffix={units}
      value={value.amount}
      onChange={(amount) => onChange({ ...value, amount })}
    />
  );
}

function quotaFields({ field }: Fields<Draft>) {
  return (
    <>
      <p class="muted">
        Uploads beyond a limit are refused, and nothing is deleted. The size includes old versions and unfinished uploads. Empty a field to
        remove its limit.
      </p>
      <div class="columns narrow">
        <SizeField label="Size limit" {...field("size")} />
        <SizeField label="Warn at size" {...field("softSize")} />
        <TextField label="Object limit" {...AMOUNT} {...field("objects")} />
        <TextField label="Warn at objects" {...AMOUNT} {...field("softObjects")} />
      </div>
    </>
  );
}

export function QuotaCard(holder: Holder) {
  const { scope, name } = holder;
  const quotas = useLoad((signal) => loadQuotas(holder, signal), [scope, name]);
  const save = async (limits: Limits, baseline: Baseline<Limits>) => {
    baseline.require(ownLimits(holder, await loadQuotas(holder)));
    await admin.post("quotas", { ...limits, scope, name });
    await quotas.reload();
    return true;
  };
  const setting = { load: { ...quotas, data: quotas.data && ownLimits(holder, quotas.data) }, mayWrite: can("cairn:LimitWrite"), save };
  return (
    <SettingCard
      title="Quota"
      description={`Limit how much the ${scope} can hold.`}
      setting={setting}
      mapping={{ toDraft, fromDraft }}
      fields={quotaFields}
    >
      {() =>
        quotas.data?.length ? (
          <QuotaMeters scope={scope} quotas={quotas.data} />
        ) : (
          <p class="row">
            <StatusBadge status="Off" />
            The {scope} can use all free space.
          </p>
        )
      }
    </SettingCard>
  );
}
