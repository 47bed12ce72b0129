import { useState } from "preact/hooks";
import { buildXml, hasStatus, optional, s3, serverNow } from "../../../api";
import { formatTime, href, localTimeValue, TIME_ZONE_HINT, useLoad } from "../../../lib";
import { Badge, Button, Card, confirm, EmptyState, FormDialog, Loaded, Notice, RadioGroup, TextField } from "../../../ui";
import type { ObjectId } from "../keys";
import { targetOf } from "../objects";
import type { Rights } from "../rights";

interface RetentionProps {
  object: ObjectId;
  head: Headers;
  rights: Rights;
  onChanged: () => Promise<void>;
}

interface Lock {
  mode: string;
  untilMs: number;
}

const MODES = [
  { value: "GOVERNANCE", label: "Governance", hint: "Users with a special permission can shorten or remove it." },
  { value: "COMPLIANCE", label: "Compliance", hint: "Nobody can shorten or remove it, not even root." },
];

function lockOf(head: Headers): Lock | undefined {
  const untilMs = Date.parse(head.get("x-amz-object-lock-retain-until-date") ?? "");
  return untilMs > serverNow() ? { mode: head.get("x-amz-object-lock-mode") ?? "", untilMs } : undefined;
}

async function putRetention({ object, onChanged }: RetentionProps, lock: Lock | undefined, bypasses: boolean): Promise<void> {
  const body = buildXml("Retention", lock ? { Mode: lock.mode, RetainUntilDate: new Date(lock.untilMs).toISOString() } : {});
  await s3("PUT", {
    ...targetOf(object, { retention: "" }),
    body,
    headers: bypasses ? { "x-amz-bypass-governance-retention": "true" } : {},
  });
  await onChanged();
}

function RetentionDialog({ onClose, ...props }: RetentionProps & { onClose: () => void }) {
  const old = lockOf(props.head);
  const [mode, setMode] = useState(old?.mode ?? "GOVERNANCE");
  const [until, setUntil] = useState(localTimeValue(old ? old.untilMs + 999 : serverNow() + 86_400_000));
  const untilMs = new Date(until).getTime();
  const isShorter = old !== undefined && untilMs < old.untilMs;
  const mayBypass = old?.mode === "GOVERNANCE" && Boolean(props.rights.BypassGovernanceRetention);
  const save = async () => {
    const action = () => putRetention(props, { mode, untilMs }, mayBypass && (isShorter || mode !== old?.mode));
    const loss = `Nobody will be able to delete this version or its bucket before ${formatTime(untilMs)}. This cannot be undone.`;
    if (mode === "GOVERNANCE") await action();
    else if (!(await confirm({ title: "Lock this version?", loss, confirmLabel: "Lock version", typeToConfirm: "lock", action }))) return;
    onClose();
  };
  const problem =
    untilMs <= serverNow() ? "Choose a time in the future." : isShorter && !mayBypass && "You can only extend this retention.";
  return (
    <FormDialog title="Set retention" onSubmit={save} onClose={onClose}>
      <RadioGroup label="Mode" options={MODES} value={mode} onChange={setMode} disabled={old?.mode === "COMPLIANCE"} />
      <TextField
        label="Keep until"
        type="datetime-local"
        step={1}
        required
        hint={TIME_ZONE_HINT}
        error={problem}
        value={until}
        onChange={setUntil}
      />
      {isShorter && mayBypass && (
        <Notice tone="warning">This shortens the protection, which now lasts until {formatTime(old.untilMs)}.</Notice>
      )}
    </FormDialog>
  );
}

function RetentionCard(props: RetentionProps) {
  const [isEditing, setEditing] = useState(false);
  const lock = lockOf(props.head);
  const remove = () =>
    confirm({
      title: "Remove the retention?",
      loss: "This version can then be deleted, unless it has a legal hold.",
      confirmLabel: "Remove retention",
      action: () => putRetention(props, undefined, true),
    });
  const actions = props.rights.PutObjectRetention && (
    <>
      {lock?.mode === "GOVERNANCE" && props.rights.BypassGovernanceRetention && <Button onClick={remove}>Remove</Button>}
      <Button onClick={() => setEditing(true)}>Set retention</Button>
    </>
  );
  return (
    <Card title="Retention" description="Protects this version from deletion until a set time." actions={actions}>
      <p>
        {lock ? (
          <>
            <Badge tone="info" icon="lock">
              {MODES.find(({ value }) => value === lock.mode)?.label}
            </Badge>{" "}
            until {formatTime(lock.untilMs)}
          </>
        ) : (
          <Badge>None</Badge>
        )}
      </p>
      {isEditing && <RetentionDialog {...props} onClose={() => setEditing(false)} />}
    </Card>
  );
}

function LegalHoldCard({ object, head, rights, onChanged }: RetentionProps) {
  const isHeld = head.get("x-amz-object-lock-legal-hold") === "ON";
  const toggle = () =>
    s3("PUT", { ...targetOf(object, { "legal-hold": "" }), body: buildXml("LegalHold", { Status: isHeld ? "OFF" : "ON" }) }).then(
      onChanged,
    );
  const release = () =>
    confirm({
      title: "Release the legal hold?",
      loss: "This version can then be deleted, unless it is under retention.",
      confirmLabel: "Release",
      action: toggle,
    });
  return (
    <Card
      title="Legal hold"
      description="Protects this version from deletion until the hold is released."
      actions={rights.PutObjectLegalHold && <Button onClick={isHeld ? release : toggle}>{isHeld ? "Release hold" : "Place hold"}</Button>}
    >
      <p>
        {isHeld ? (
          <Badge tone="info" icon="lock">
            On hold
          </Badge>
        ) : (
          <Badge>None</Badge>
        )}
      </p>
    </Card>
  );
}

/** A user who may not read the setting may still be allowed to lock files. */
async function mayHaveLock(bucket: string, signal: AbortSignal): Promise<boolean> {
  try {
    return Boolean(await optional(s3("GET", { bucket, query: { "object-lock": "" }, signal })));
  } catch (error) {
    if (hasStatus(error, 403)) return true;
    throw error;
  }
}

export function Retention(props: RetentionProps) {
  const hasLock = useLoad((signal) => mayHaveLock(props.object.bucket, signal), []);
  // A lock must reach the version on the screen, even if a newer one has been written since.
  const object = { ...props.object, versionId: props.head.get("x-amz-version-id") ?? undefined };
  if (hasLock.data === false)
    return (
      <EmptyState
        icon="lock"
        title="Object lock is off for this bucket"
        action={<Button href={href(["buckets", object.bucket])}>Bucket settings</Button>}
      >
        With object lock, retention and legal holds protect files from deletion.
      </EmptyState>
    );
  return (
    <Loaded load={hasLock}>
      {() => (
        <>
          {props.rights.GetObjectRetention && <RetentionCard {...props} object={object} />}
          {props.rights.GetObjectLegalHold && <LegalHoldCard {...props} object={object} />}
        </>
      )}
    </Loaded>
  );
}
