import { useState } from "preact/hooks";
import { type Admin, admin } from "../../api";
import { Checkbox, FormDialog, Select, TextField } from "../../ui";
import { useServicePicker } from "../buckets/outbound/picker";
import { REMOTES } from "../buckets/outbound/remotes";
import { useServices } from "../buckets/outbound/services";
import { MEDIUM_OPTIONS, type Medium } from "./model";

export type LocalClass = Admin["LocalClass"];
export type RemoteClass = Admin["RemoteClass"];

interface DialogProps<Class> {
  edited?: Class;
  names: string[];
  onSaved: (warnings?: string[]) => unknown;
  onClose: () => void;
}

const DAY_SECONDS = 86_400;

/** The API would overwrite a class that exists with the form's defaults. */
function NameField({ names, ...field }: { names: string[]; value: string; onChange: (name: string) => void; disabled: boolean }) {
  const error = !field.disabled && names.includes(field.value) && "A class with this name already exists.";
  return (
    <TextField
      label="Name"
      required
      maxLength={32}
      hint="Capital letters, digits, _ and -, such as COLD or GLACIER."
      error={error}
      {...field}
    />
  );
}

export function LocalClassDialog({ edited, names, onSaved, onClose }: DialogProps<LocalClass>) {
  const [name, setName] = useState(edited?.name ?? "");
  const [erasure, setErasure] = useState(edited?.erasure ?? "");
  const [medium, setMedium] = useState<Medium | "any">(edited?.medium ?? "any");
  const isStandard = edited?.name === "STANDARD";
  // During an upgrade, an older leader refuses any scheme for STANDARD.
  const omitsScheme = isStandard && erasure === edited.erasure;
  const unchanged = isStandard ? "Existing buckets keep their schemes." : "Existing objects do not change.";
  const submit = async () => {
    await admin.post("classes", { name, medium, erasure: omitsScheme ? undefined : erasure });
    await onSaved();
  };
  return (
    <FormDialog title={edited ? "Edit local class" : "Add local class"} submitLabel="Save class" onSubmit={submit} onClose={onClose}>
      <NameField names={names} value={name} onChange={setName} disabled={Boolean(edited)} />
      <TextField
        label="Erasure scheme"
        required
        value={erasure}
        onChange={setErasure}
        hint={`For example, 4+2 needs six disks and survives the loss of two. ${unchanged}`}
      />
      <Select
        label="Medium"
        value={medium}
        onChange={setMedium}
        options={[{ value: "any", label: "Any" }, ...MEDIUM_OPTIONS]}
        hint="New objects use only disks of this kind."
      />
    </FormDialog>
  );
}

export function RemoteClassDialog({ edited, names, onSaved, onClose }: DialogProps<RemoteClass>) {
  const [name, setName] = useState(edited?.name ?? "");
  const [remote, setRemote] = useState(edited?.remote ?? "");
  const [bucket, setBucket] = useState(edited?.bucket ?? "");
  const [prefix, setPrefix] = useState(edited?.prefix ?? "");
  const [archive, setArchive] = useState(edited?.archive ?? false);
  const [days, setDays] = useState(String(edited ? edited.keep_deleted_seconds / DAY_SECONDS : 7));
  const [price, setPrice] = useState(String(edited?.cost_per_gib_month ?? ""));
  const picker = useServicePicker(useServices(REMOTES), "Remote", "name");
  const submit = async () => {
    const amounts = { keep_deleted_seconds: Math.round(Number(days) * DAY_SECONDS), cost_per_gib_month: price ? Number(price) : null };
    const { warnings } = await admin.post("classes/remote", { name, remote, bucket, prefix, archive, ...amounts });
    await onSaved(warnings);
  };
  const amount = { type: "number", min: 0, step: "any" } as const;
  return (
    <>
      <FormDialog
        title={edited ? "Edit remote class" : "Add remote class"}
        description="Cairn tests the bucket first, and then restricts the remote to root's account."
        submitLabel="Test and save"
        onSubmit={submit}
        onClose={onClose}
      >
        <NameField names={names} value={name} onChange={setName} disabled={Boolean(edited)} />
        {picker.field({ value: remote, onChange: setRemote })}
        <TextField label="Bucket" required value={bucket} onChange={setBucket} hint="It must exist at the remote." />
        <TextField label="Prefix" placeholder="Optional" value={prefix} onChange={setPrefix} />
        <Checkbox label="Archive" hint="Objects must be restored before they can be read." checked={archive} onChange={setArchive} />
        <TextField
          label="Days to keep deleted data"
          required
          value={days}
          onChange={setDays}
          hint="A backup of this store needs the remote data that existed when it was made."
          {...amount}
        />
        <TextField label="Price per GiB-month" placeholder="The store's price" value={price} onChange={setPrice} {...amount} />
      </FormDialog>
      {picker.dialog}
    </>
  );
}
