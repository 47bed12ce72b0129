import { useState } from "preact/hooks";
import { admin } from "../../api";
import { Checkbox, FormDialog } from "../../ui";

export function SuspendDialog({ name, onSuspended, onClose }: { name: string; onSuspended: () => unknown; onClose: () => void }) {
  const [pausesLifecycle, setPausesLifecycle] = useState(true);
  const submit = async () => {
    await admin.post("accounts/state", { name, suspended: true, pause_lifecycle: pausesLifecycle });
    await onSuspended();
    onClose();
  };
  return (
    <FormDialog mustFinish danger title={`Suspend ${name}?`} submitLabel="Suspend account" onSubmit={submit} onClose={onClose}>
      <p>All keys and sessions of the account are refused until you resume it. Only root can use its buckets, even public ones.</p>
      <Checkbox
        label="Pause its lifecycle rules"
        hint="Otherwise they go on deleting objects, and the account cannot stop them. What is due by then is deleted once you resume it."
        checked={pausesLifecycle}
        onChange={setPausesLifecycle}
      />
    </FormDialog>
  );
}
