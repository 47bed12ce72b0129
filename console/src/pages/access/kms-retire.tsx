// Asks before a KMS key is disabled or deleted, and shows how many locked versions would become unreadable.
import { useState } from "preact/hooks";
import { plural, useLoad } from "../../lib";
import { Checkbox, FormDialog, Name, Notice, TextField, toast } from "../../ui";
import { type KmsKey, keyName, keyStore } from "./data/kms";
import { countLockedVersions, countsWholeStore } from "./data/locked-versions";
import { someOf } from "./parts";

function useLockedCount(key: KmsKey) {
  const [count, setCount] = useState(0);
  const { loading, error } = useLoad(async (signal) => {
    for await (const found of countLockedVersions(key, signal)) setCount((before) => before + found);
  }, []);
  return { count, loading, error };
}

function LockedNotice({ count, loading, error }: ReturnType<typeof useLockedCount>) {
  const versions = plural(count, "locked version");
  const scope = countsWholeStore() ? "All buckets were examined." : "Only your account's buckets were examined.";
  if (loading) return <Notice title="Counting the locked versions that need this key">The count has reached {versions} so far.</Notice>;
  if (error)
    return (
      <Notice tone="warning" title="The count is incomplete">
        It stopped at {versions}, and there may be more. <Name wrap value={error.message} />
      </Notice>
    );
  if (count === 0) return <Notice title="No locked version needs this key">{scope} Objects without a lock are not counted.</Notice>;
  return (
    <Notice tone="danger" title={`This key protects ${versions}`}>
      Without its key, a version under Object Lock can be neither read nor deleted. {scope}
    </Notice>
  );
}

interface RetireDialogProps {
  kmsKey: KmsKey;
  change: "disable" | "schedule-delete";
  reload: () => Promise<void>;
  onClose: () => void;
}

export function RetireDialog({ kmsKey, change, reload, onClose }: RetireDialogProps) {
  const locked = useLockedCount(kmsKey);
  const [days, setDays] = useState("30");
  const [typed, setTyped] = useState("");
  const [skipsCount, setSkipsCount] = useState(false);
  const name = keyName(kmsKey);
  const isDeleting = change === "schedule-delete";
  const isCounted = !locked.loading && !locked.error;
  const needsName = isDeleting || locked.count > 0;
  const submit = async () => {
    const buckets = (await keyStore().change(kmsKey.id, change, Number(days))).default_of_buckets;
    if (buckets?.length) toast(`Uploads to ${someOf(buckets)} will fail until you choose another default key there.`, "danger");
    await reload();
    onClose();
  };
  return (
    <FormDialog
      danger
      title={`${isDeleting ? "Delete" : "Disable"} ${name}?`}
      submitLabel={isDeleting ? "Schedule deletion" : "Disable key"}
      disabled={!(isCounted || skipsCount) || (needsName && typed !== name)}
      onSubmit={submit}
      onClose={onClose}
    >
      <p>
        {isDeleting
          ? "The key is disabled now and destroyed after the waiting period. Every object that it encrypts is then unreadable for good."
          : "No object that uses this key can be read or written until you enable it again."}
      </p>
      <LockedNotice {...locked} />
      {!isCounted && <Checkbox label="Continue without the full count" checked={skipsCount} onChange={setSkipsCount} />}
      {isDeleting && (
        <TextField
          label="Waiting period in days"
          hint="Choose 7 to 30. You can cancel until it ends."
          type="number"
          required
          min={7}
          max={30}
          value={days}
          onChange={setDays}
        />
      )}
      {needsName && <TextField label={`Type “${name}” to confirm`} value={typed} onChange={setTyped} />}
    </FormDialog>
  );
}
