import { useState } from "preact/hooks";
import { can, type PostBody } from "../../api";
import { Checkbox, confirm, FormDialog, type MenuItem, TextField } from "../../ui";
import { change } from "../cluster/load";
import { isWorking, type Migration } from "./model";

const UNCOPIED_LOSS = "Clients of Cairn will no longer see what has not arrived, and the migration cannot be continued.";

function finishAnyway({ remote, bucket }: Migration) {
  return confirm({
    title: `Finish the migration of ${bucket}?`,
    loss: `No current comparison shows that the copy is complete. ${UNCOPIED_LOSS} The lifecycle rules are enabled.`,
    confirmLabel: "Finish migration",
    typeToConfirm: bucket,
    action: () => change("migrations/finish", { remote, bucket, force: true }),
  });
}

function prune({ remote, bucket }: Migration) {
  return confirm({
    title: `Delete the extra versions in ${bucket}?`,
    loss: "Copied versions that the source no longer has are deleted here for good. What was written through Cairn stays.",
    confirmLabel: "Copy and prune",
    typeToConfirm: bucket,
    action: () => change("migrations", { remote, bucket, prune: true }),
  });
}

function abandon({ remote, bucket }: Migration) {
  return confirm({
    title: `Abandon the migration of ${bucket}?`,
    loss: `${UNCOPIED_LOSS} Nothing is deleted on either side. What was written through Cairn exists only here.`,
    confirmLabel: "Abandon migration",
    typeToConfirm: bucket,
    action: () => change("migrations/abandon", { remote, bucket, force: true }),
  });
}

/** The usual next step comes first. */
export function migrationActions(migration: Migration, openVerify: () => void, openFinish: () => void): MenuItem[] {
  const { remote, bucket, state } = migration;
  if (!can("cairn:SiteWrite") || migration.ended) return [];
  const send = (action: PostBody<"migrations/state">["action"]) => () => change("migrations/state", { remote, bucket, action });
  const without = migration.without?.split(",");
  const copy: MenuItem = { label: "Copy again", icon: "refresh", onSelect: () => change("migrations", { remote, bucket, without }) };
  const verify: MenuItem = { label: "Verify", icon: "search", onSelect: openVerify };
  const end: MenuItem = { label: "Finish", icon: "check", onSelect: openFinish };
  const giveUp: MenuItem = { label: "Abandon", icon: "close", danger: true, onSelect: () => abandon(migration) };
  if (isWorking(migration)) return [{ label: "Pause", icon: "pause", onSelect: send("pause") }, giveUp];
  if (state === "paused") return [{ label: "Resume", icon: "play", onSelect: send("resume") }, giveUp];
  if (state === "preparing") return [copy, giveUp];
  if (state === "verified") return [end, verify, copy, giveUp];
  const forcedEnd = { ...end, label: "Finish anyway", danger: true, onSelect: () => finishAnyway(migration) };
  const pruning: MenuItem = { label: "Copy and prune", icon: "refresh", danger: true, onSelect: () => prune(migration) };
  if (migration.verify?.failures.extra) return [copy, verify, pruning, forcedEnd, giveUp];
  return state === "copied" ? [verify, copy, forcedEnd, giveUp] : [copy, verify, forcedEnd, giveUp];
}

export function VerifyDialog({ migration: { remote, bucket }, onClose }: { migration: Migration; onClose: () => void }) {
  const [bytes, setBytes] = useState(false);
  const [place, setPlace] = useState("");
  const submit = async () => {
    const [reportBucket = "", ...folders] = place
      .trim()
      .replace(/^s3:\/\//, "")
      .split("/");
    const report = place.trim() ? { bucket: reportBucket, prefix: folders.join("/") } : undefined;
    await change("migrations/verify", { remote, bucket, bytes, report });
    onClose();
  };
  return (
    <FormDialog
      title={`Verify ${bucket}`}
      description="Compare both sides, version by version. Changes made through Cairn are not differences."
      submitLabel="Start comparison"
      onSubmit={submit}
      onClose={onClose}
    >
      <Checkbox label="Compare the contents too" hint="This reads every byte on both sides." checked={bytes} onChange={setBytes} />
      <TextField
        label="Location of the full report"
        placeholder="Optional, such as reports/migration"
        hint="An existing bucket and a prefix. The default is the previous location, or a bucket that Cairn creates for reports."
        value={place}
        onChange={setPlace}
      />
    </FormDialog>
  );
}
