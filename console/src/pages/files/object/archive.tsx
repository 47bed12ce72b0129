// An archived file cannot be read until RestoreObject has made a temporary copy.
import { useState } from "preact/hooks";
import { buildXml, s3 } from "../../../api";
import { formatTime, usePoll } from "../../../lib";
import { Button, FormDialog, Notice, TextField, toast } from "../../../ui";
import type { ObjectId } from "../keys";
import { restoredUntil, targetOf } from "../objects";

const POLL_MS = 2000;

interface ArchiveProps {
  object: ObjectId;
  onChanged: () => Promise<void>;
}

function RestoreDialog({ object, onChanged, onClose }: ArchiveProps & { onClose: () => void }) {
  const [days, setDays] = useState("7");
  const submit = async () => {
    await s3("POST", { ...targetOf(object, { restore: "" }), body: buildXml("RestoreRequest", { Days: days }) });
    await onChanged();
    toast("The restore was requested.");
    onClose();
  };
  return (
    <FormDialog title="Restore from the archive" submitLabel="Restore" onSubmit={submit} onClose={onClose}>
      <TextField
        label="Days to keep it readable"
        type="number"
        min={1}
        required
        value={days}
        onChange={setDays}
        hint="The days count from now. Afterwards, the temporary copy is removed. The file stays in the archive."
      />
    </FormDialog>
  );
}

function Restoring({ onChanged }: Pick<ArchiveProps, "onChanged">) {
  usePoll(onChanged, [], POLL_MS);
  return <Notice title="This file is being restored">The restore continues if you leave this page.</Notice>;
}

export function Archive({ object, head, mayRestore, onChanged }: ArchiveProps & { head: Headers; mayRestore?: boolean }) {
  const [isAsking, setAsking] = useState(false);
  const until = restoredUntil(head);
  const action = mayRestore && (
    <Button small onClick={() => setAsking(true)}>
      {until ? "Change period" : "Restore"}
    </Button>
  );
  if (head.get("x-amz-restore")?.includes('ongoing-request="true"')) return <Restoring onChanged={onChanged} />;
  return (
    <>
      {until ? (
        <Notice tone="ok" title="This file was restored from the archive" action={action}>
          It can be read until {formatTime(until)}.
        </Notice>
      ) : (
        <Notice title="This file is archived" action={action}>
          It must be restored before it can be read.{mayRestore === false && " That needs the permission s3:RestoreObject."}
        </Notice>
      )}
      {isAsking && <RestoreDialog object={object} onChanged={onChanged} onClose={() => setAsking(false)} />}
    </>
  );
}
