// What the user has chosen for new files in a bucket. It lasts as long as the tab.
import { identity } from "../../../api";
import { Store, stored } from "../../../lib";
import { type HeaderValues, headerValue } from "../headers";

export interface UploadOptions {
  encryption: "" | "AES256" | "aws:kms";
  kmsKey: string;
  storageClass: string;
  cacheControl: string;
}

const NONE: UploadOptions = { encryption: "", kmsKey: "", storageClass: "", cacheControl: "" };
const memory = stored<Record<string, UploadOptions>>("sessionStorage", "upload-options");
export const allUploadOptions = new Store(memory.read() ?? {});

/** Another user may sign in to the same tab. */
function slotOf(bucket: string): string {
  return `${identity().arn} ${bucket}`;
}

export function uploadOptions(bucket: string): UploadOptions {
  return allUploadOptions.value[slotOf(bucket)] ?? NONE;
}

export function setUploadOptions(bucket: string, options: UploadOptions): void {
  allUploadOptions.set({ ...allUploadOptions.value, [slotOf(bucket)]: options });
  memory.write(allUploadOptions.value);
}

function withoutBlanks(headers: HeaderValues): HeaderValues {
  return Object.fromEntries(Object.entries(headers).flatMap(([name, text]) => (text.trim() ? [[name, headerValue(text.trim())]] : [])));
}

/** A bucket's policy may require these of every write, so new folders and copies send them too. */
export function encryptionHeaders(bucket: string): HeaderValues {
  const { encryption, kmsKey } = uploadOptions(bucket);
  return withoutBlanks({
    "x-amz-server-side-encryption": encryption,
    "x-amz-server-side-encryption-aws-kms-key-id": encryption === "aws:kms" ? kmsKey : "",
  });
}

export function uploadHeaders(bucket: string): HeaderValues {
  const { storageClass, cacheControl } = uploadOptions(bucket);
  return { ...encryptionHeaders(bucket), ...withoutBlanks({ "x-amz-storage-class": storageClass, "cache-control": cacheControl }) };
}
