import { useState } from "preact/hooks";
import { admin, can } from "../../api";
import { formatBytes, formatCount, useLoad } from "../../lib";
import { Button, Card, FormDialog, Loaded, Meter, TextField, useDialog } from "../../ui";

const GIB = 2 ** 30;
const NO_QUOTA = { bytes: 0, objects: 0, max_bytes: null, max_objects: null };

type Quota = Record<"bytes" | "objects", number> & Record<"max_bytes" | "max_objects", number | null>;

const limitFrom = (text: string, unit: number) => (text === "" ? null : Math.round(Number(text) * unit));

function QuotaDialog({ name, quota, onSaved, onClose }: { name: string; quota: Quota; onSaved: () => void; onClose: () => void }) {
  const [size, setSize] = useState(quota.max_bytes === null ? "" : String(quota.max_bytes / GIB));
  const [objects, setObjects] = useState(String(quota.max_objects ?? ""));
  const save = async () => {
    await admin.post("quotas", { scope: "account", name, max_bytes: limitFrom(size, GIB), max_objects: limitFrom(objects, 1) });
    onSaved();
    onClose();
  };
  return (
    <FormDialog
      title="Set quota"
      description="Writes that would exceed a limit are refused. Nothing is deleted."
      onSubmit={save}
      onClose={onClose}
    >
      <TextField label="Size in GiB" type="number" min={0} step="any" placeholder="No limit" value={size} onChange={setSize} />
      <TextField label="Number of objects" type="number" min={0} placeholder="No limit" value={objects} onChange={setObjects} />
    </FormDialog>
  );
}

function Limit({ label, used, max, format }: { label: string; used: number; max: number | null; format: (amount: number) => string }) {
  return (
    <div class="stack tight">
      <span>
        <span class="muted">{label}:</span> {max === null ? "no limit" : `${format(used)} of ${format(max)}`}
      </span>
      {max !== null && <Meter label={label} value={used} max={max} />}
    </div>
  );
}

export function AccountQuota({ name }: { name: string }) {
  const load = useLoad(async () => (await admin.get<{ quotas: Quota[] }>("quotas/account", { name })).quotas[0] ?? NO_QUOTA, [name]);
  const dialog = useDialog();
  const edit = () => dialog.open(load.data && <QuotaDialog name={name} quota={load.data} onSaved={load.reload} onClose={dialog.close} />);
  return (
    <Card
      title="Quota"
      actions={
        can("cairn:LimitWrite") && (
          <Button small disabled={!load.data} onClick={edit}>
            Set quota
          </Button>
        )
      }
    >
      <Loaded load={load}>
        {(quota) => (
          <div class="columns">
            <Limit label="Size" used={quota.bytes} max={quota.max_bytes} format={formatBytes} />
            <Limit label="Objects" used={quota.objects} max={quota.max_objects} format={formatCount} />
          </div>
        )}
      </Loaded>
      {dialog.view}
    </Card>
  );
}
