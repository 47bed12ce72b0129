// The form for the usual policy: access to one bucket or folder.

import { useState } from "preact/hooks";
import { href, useLoad } from "../../lib";
import { Loading, Notice, Select, TextField } from "../../ui";
import { listOwnedBuckets } from "./data/accounts";
import { bucketKeyArn } from "./data/bucket-key";
import { folderError, type Grant, grantText } from "./data/policy-text";

const LEVELS = [
  { value: "read-write", label: "Read, write and delete" },
  { value: "read", label: "Read only" },
  { value: "upload", label: "Upload only" },
] as const;

export function useGrant(bucket = "") {
  const [grant, setGrant] = useState<Grant>({ bucket, folder: "", level: "read-write" });
  const buckets = useLoad(listOwnedBuckets, []);
  const owner = buckets.data?.find(({ name }) => name === grant.bucket)?.account;
  return { grant, buckets, owner, change: (part: Partial<Grant>) => setGrant({ ...grant, ...part }) };
}

export type GrantDraft = ReturnType<typeof useGrant>;

/** Includes the bucket's KMS key, without which no object could be read or written. */
export async function composeGrant(draft: GrantDraft): Promise<string> {
  if (!draft.grant.bucket) throw new Error("Choose a bucket.");
  return grantText(draft.grant, await bucketKeyArn(draft.grant.bucket, draft.owner));
}

function BucketField({ draft: { grant, buckets, change } }: { draft: GrantDraft }) {
  const field = { label: "Bucket", required: true, value: grant.bucket, onChange: (bucket: string) => change({ bucket }) };
  if (buckets.loading) return <Loading />;
  if (!buckets.data?.length)
    return <TextField {...field} pattern="[\w.\-]+" hint="There are no buckets that you can list. Type the name of one." />;
  return (
    <Select
      {...field}
      options={[{ value: "", label: "Choose a bucket" }, ...buckets.data.map(({ name }) => ({ value: name, label: name }))]}
    />
  );
}

/** `account` is that of the user or role who gets the access, if it is already fixed. */
export function GrantFields({ draft, account }: { draft: GrantDraft; account?: string }) {
  const { grant, owner, change } = draft;
  return (
    <>
      <div class="columns narrow">
        <BucketField draft={draft} />
        <Select label="Access level" value={grant.level} onChange={(level) => change({ level })} options={LEVELS} />
      </div>
      <TextField
        label="Folder"
        placeholder="The whole bucket"
        error={folderError(grant.folder)}
        value={grant.folder}
        onChange={(folder) => change({ folder })}
      />
      {account && owner && account !== owner && (
        <Notice tone="warning" title="This bucket belongs to another account">
          This policy has no effect unless <a href={href(["buckets", grant.bucket, "access"])}>the bucket's policy</a> allows the access
          too. It is simpler to{" "}
          <a href={href(["access", "users"], { create: 1, bucket: grant.bucket })}>create a user in the bucket's account</a>.
        </Notice>
      )}
    </>
  );
}
