import { useState } from "preact/hooks";
import { consoleAction, isDeadForOthers, s3Address, serverNow, testS3Address } from "../../../api";
import { formatDuration, formatTime, href } from "../../../lib";
import { Button, Checkbox, CopyField, Dialog, FormDialog, Notice, S3AddressNotice, Select } from "../../../ui";
import { baseName, type ObjectId } from "../keys";
import { headObject } from "../objects";
import { attachment } from "./download";

const LIFETIMES = [900, 3600, 43_200, 86_400, 259_200, 604_800].map((seconds) => ({
  value: String(seconds),
  label: formatDuration(seconds),
}));
const CLOCK_TOLERANCE_MS = 60_000;

export function ShareDialog({ object, onClose }: { object: ObjectId; onClose: () => void }) {
  const [seconds, setSeconds] = useState("86400");
  const [isInline, setInline] = useState(false);
  const [link, setLink] = useState<{ url: string; expiresMs: number; isShortened: boolean }>();
  const title = `Share ${baseName(object.key)}`;
  const create = async () => {
    if (s3Address.value !== "works" && isDeadForOthers(await testS3Address()))
      throw new Error("No link was created, because its address would not work.");
    await headObject(object); // A link to a file that the user cannot read would fail only for its recipient.
    const wantedMs = serverNow() + 1000 * Number(seconds);
    const { url, expires_ms } = await consoleAction<{ url: string; expires_ms: number }>("CreateShareLink", {
      Bucket: object.bucket,
      Key: object.key,
      VersionId: object.versionId,
      DurationSeconds: seconds,
      ContentDisposition: isInline ? "inline" : attachment(object.key),
    });
    setLink({ url, expiresMs: expires_ms, isShortened: expires_ms < wantedMs - CLOCK_TOLERANCE_MS });
  };
  if (link)
    return (
      <Dialog
        title={title}
        onClose={onClose}
        footer={
          <Button variant="primary" onClick={onClose}>
            Done
          </Button>
        }
      >
        <CopyField
          label="Link"
          value={link.url}
          hint={`It works until ${formatTime(link.expiresMs)}, even after you sign out, unless you lose access to the file.`}
        />
        <p class="muted small">
          You can revoke it under <a href={href(["links"])}>My share links</a>.
        </p>
        <S3AddressNotice />
        {link.isShortened && (
          <Notice tone="warning">The link expires earlier than you asked, because it cannot outlast your own access.</Notice>
        )}
        {/^(localhost|127\.[\d.]+|\[::1\])$/.test(new URL(link.url).hostname) && (
          <Notice tone="warning">
            This address works only on this computer. To share with others, give the server a network address with <code>--s3-listen</code>,
            and open the console by its network name or set <code>--s3-url</code>.
          </Notice>
        )}
      </Dialog>
    );
  return (
    <FormDialog
      title={title}
      description={`Anyone with the link can read ${object.versionId ? "this" : "the latest"} version of the file without signing in.`}
      submitLabel="Create link"
      onSubmit={create}
      onClose={onClose}
    >
      <S3AddressNotice />
      <Select label="Expires after" options={LIFETIMES} value={seconds} onChange={setSeconds} />
      <Checkbox label="Open in the browser instead of downloading" checked={isInline} onChange={setInline} />
    </FormDialog>
  );
}
