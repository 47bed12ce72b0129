// Marks the files and folders that an anonymous client can download. The server decides that, as it would for the client's request.
import { useRef } from "preact/hooks";
import { consoleAction, isDeadForOthers, objectPath, s3Address, s3Endpoint } from "../../api";
import { copyText, useDebounced, useLoad, useStore } from "../../lib";
import { Badge, CopyField, Notice, S3AddressNotice, toast } from "../../ui";
import type { ObjectId } from "./keys";
import { changes } from "./objects";

/** "conditional" depends on the client, for example on its address. */
export type Exposure = "private" | "conditional" | "public";

const KEYS_MAX = 100;

async function checkPublic(bucket: string, keys: string[], signal: AbortSignal): Promise<Map<string, Exposure | undefined>> {
  if (keys.length === 0) return new Map();
  const { access } = await consoleAction<{ access: Exposure[] }>("CheckPublic", { Bucket: bucket, Keys: JSON.stringify(keys) }, signal);
  return new Map(keys.map((key, index) => [key, access[index]]));
}

/** A key that ends with a slash, or is empty, is a folder. While the keys change, as in scrolling, the last answers stay. */
export function useExposures(bucket: string, keys: string[]) {
  const settled = useDebounced(JSON.stringify(keys.slice(0, KEYS_MAX)));
  const { data, error } = useLoad((signal) => checkPublic(bucket, JSON.parse(settled), signal), [bucket, settled, useStore(changes)]);
  const known = useRef(data);
  if (data || error) known.current = data;
  return { of: (key: string) => known.current?.get(key), error };
}

function publicUrl({ bucket, key }: ObjectId): string {
  return s3Endpoint() + objectPath(bucket, key);
}

export async function copyPublicUrl(object: ObjectId): Promise<void> {
  if (isDeadForOthers(s3Address.value))
    throw new Error(`The URL was not copied, because ${s3Endpoint()} does not lead to this store. Open the file to see what to do.`);
  await copyText(publicUrl(object));
  toast("The public URL was copied.");
}

export function PublicBadge({ exposure }: { exposure: Exposure | undefined }) {
  if (!exposure || exposure === "private") return null;
  return (
    <Badge tone="warning" icon="globe">
      {exposure === "public" ? "Public" : "Public for some"}
    </Badge>
  );
}

export function PublicUrl({ object }: { object: ObjectId }) {
  const exposures = useExposures(object.bucket, [object.key]);
  const exposure = exposures.of(object.key);
  if (exposures.error)
    return <Notice tone="warning">It could not be checked whether this file is public. {exposures.error.message}</Notice>;
  if (!exposure || exposure === "private") return null;
  const hint =
    exposure === "public"
      ? "Anyone can download this file without signing in."
      : "Clients that meet a condition of the bucket's policy, such as an address, can download this file without signing in.";
  return (
    <>
      <CopyField label="Public URL" value={publicUrl(object)} hint={hint} />
      <S3AddressNotice />
    </>
  );
}
