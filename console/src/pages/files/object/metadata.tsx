// S3 cannot change metadata, so the object is copied onto itself, together with everything else that a copy would drop.
import { useState } from "preact/hooks";
import { hasStatus, s3Xml, serverNow, type Tag } from "../../../api";
import { useLoad } from "../../../lib";
import { FormDialog, Notice, TagFields, TextField, toast, useGuardedClose } from "../../../ui";
import { copyObject } from "../actions/copy";
import { type HeaderValues, headerText, headerValue, lockOf, metadataOf } from "../headers";
import type { ObjectId } from "../keys";
import { announceChange, headObject, targetOf } from "../objects";
import { encryptionHeaders } from "../upload/options";

const STANDARD = {
  "content-type": "Content type",
  "cache-control": "Cache control",
  "content-disposition": "Content disposition",
  "content-encoding": "Content encoding",
  "content-language": "Content language",
  expires: "Expires",
};
const CUSTOM_PREFIX = "x-amz-meta-";
const CUSTOM_NAME = /^[\w!#$%&'*+.^`|~-]+$/;

/** The headers that give a copy the same ACL. It is null if the user may not read that. */
async function readGrants(object: ObjectId, signal?: AbortSignal): Promise<HeaderValues | null> {
  const acl = await s3Xml("GET", { ...targetOf(object, { acl: "" }), signal }).catch((error) => {
    if (!hasStatus(error, 403)) throw error;
  });
  if (!acl) return null;
  const grants = acl.all("AccessControlList/Grant");
  if (grants.every((grant) => grant.text("Grantee/ID") === acl.text("Owner/ID"))) return {};
  const headers: HeaderValues = {};
  for (const grant of grants) {
    const name = `x-amz-grant-${grant.text("Permission").toLowerCase().replaceAll("_", "-")}`;
    const grantee = grant.one("Grantee/URI") ? `uri="${grant.text("Grantee/URI")}"` : `id="${grant.text("Grantee/ID")}"`;
    headers[name] = headers[name] ? `${headers[name]}, ${grantee}` : grantee;
  }
  return headers;
}

function customOf(metadata: HeaderValues): Tag[] {
  return Object.entries(metadata)
    .filter(([name]) => name.startsWith(CUSTOM_PREFIX))
    .map(([name, value]) => ({ Key: name.slice(CUSTOM_PREFIX.length), Value: headerText(value) }));
}

/** A value that was not edited is sent exactly as it came. */
function editedMetadata(old: HeaderValues, standard: HeaderValues, custom: Tag[]): HeaderValues {
  const edited = Object.fromEntries(Object.entries(old).filter(([name]) => !name.startsWith(CUSTOM_PREFIX)));
  for (const [name, text] of Object.entries(standard)) {
    if (text.trim()) edited[name] = headerValue(text.trim());
    else delete edited[name];
  }
  for (const { Key, Value } of custom.filter(({ Key }) => Key)) {
    const name = CUSTOM_PREFIX + Key.toLowerCase();
    if (!CUSTOM_NAME.test(Key)) throw new Error(`“${Key}” cannot be a key. Use ASCII letters, digits and hyphens.`);
    if (name in edited) throw new Error(`The key “${Key}” is used twice. Keys do not differ by case.`);
    const before = old[name];
    edited[name] = before !== undefined && headerText(before) === Value ? before : headerValue(Value.trim());
  }
  return edited;
}

function fingerprint(head: Headers): string {
  return JSON.stringify([head.get("etag"), metadataOf(head)]);
}

async function writeMetadata(object: ObjectId, known: Headers, metadata: HeaderValues): Promise<void> {
  // The condition sees new contents but not new metadata, so for that this narrows the race but does not close it.
  const [head, grants] = await Promise.all([headObject(object), readGrants(object)]);
  if (fingerprint(head) !== fingerprint(known)) throw new Error("Someone else has changed this file. Close this form and open it again.");
  const encryption = head.has("x-amz-server-side-encryption") ? {} : encryptionHeaders(object.bucket);
  const headers = { ...encryption, ...grants, ...lockOf(head, serverNow()) };
  await copyObject({ source: object, head, target: object, metadata, headers, condition: { "if-match": head.get("etag") ?? "" } });
}

export function MetadataDialog({ object, head, onClose }: { object: ObjectId; head: Headers; onClose: () => void }) {
  const [known] = useState(head);
  const old = metadataOf(known);
  const [standard, setStandard] = useState<HeaderValues>({});
  const [custom, setCustom] = useState<Tag[]>();
  const grants = useLoad((signal) => readGrants(object, signal), []);
  const dismiss = useGuardedClose(custom !== undefined || Object.keys(standard).length > 0, onClose);
  const save = async () => {
    await writeMetadata(object, known, editedMetadata(old, standard, custom ?? customOf(old))).finally(announceChange);
    toast("The metadata was saved.");
    onClose();
  };
  return (
    <FormDialog
      wide
      title="Edit metadata"
      description="Saving rewrites the file with the same contents. It gets a new date. If the bucket keeps versions, saving adds a version, which counts toward quotas."
      submitLabel="Save metadata"
      onSubmit={save}
      onClose={dismiss}
      onCancel={onClose}
    >
      <div class="columns narrow">
        {Object.entries(STANDARD).map(([name, label]) => (
          <TextField
            key={name}
            label={label}
            value={standard[name] ?? headerText(old[name] ?? "")}
            onChange={(text) => setStandard({ ...standard, [name]: text })}
          />
        ))}
      </div>
      <h3>Custom metadata</h3>
      <TagFields skipsBlank noun="entry" addLabel="Add entry" value={custom ?? customOf(old)} onChange={setCustom} />
      {grants.data === null && <Notice>You may not read this file's ACL. If it has one, saving removes it.</Notice>}
    </FormDialog>
  );
}
