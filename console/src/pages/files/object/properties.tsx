import type { ComponentChildren } from "preact";
import { formatBytes, formatTime, plural } from "../../../lib";
import { CopyButton, Details, Name } from "../../../ui";
import { headerText } from "../headers";
import type { ObjectId } from "../keys";
import { sizeOf } from "../objects";
import { useSavedBytes } from "./shards";

const ENCRYPTION: Record<string, string> = { AES256: "SSE-S3", "aws:kms": "SSE-KMS", "aws:kms:dsse": "DSSE-KMS" };
const LABELS: Record<string, string> = {
  "content-type": "Content type",
  "content-encoding": "Content encoding",
  "content-disposition": "Content disposition",
  "content-language": "Content language",
  expires: "Expires",
  "x-cairn-cache-control": "Cache control",
  etag: "ETag",
  "x-amz-version-id": "Version",
  "x-amz-replication-status": "Replication",
  "x-amz-server-side-encryption-aws-kms-key-id": "KMS key",
};

function labelOf(header: string): string | undefined {
  const algorithm = header.match(/^x-amz-checksum-(?!type)(.+)/)?.[1];
  if (algorithm) return `Checksum (${algorithm.toUpperCase()})`;
  return header.startsWith("x-amz-meta-") ? header : LABELS[header];
}

export function Properties({ object, head }: { object: ObjectId; head: Headers }) {
  const uri = `s3://${object.bucket}/${object.key}`;
  const savedBytes = useSavedBytes(object, sizeOf(head));
  const expiry = head.get("x-amz-expiration")?.match(/expiry-date="(.+?)"/)?.[1];
  const stored = [...head].map(([header, value]): [string, ComponentChildren] | false => {
    const label = labelOf(header);
    return label !== undefined && [label, <Name key={header} value={headerText(value)} wrap />];
  });
  return (
    <Details
      items={[
        [
          "Location",
          <div key="uri" class="row nowrap">
            <Name value={uri} wrap />
            <CopyButton value={uri} label="Copy the location" />
          </div>,
        ],
        ["Size", plural(sizeOf(head), "byte")],
        savedBytes > 0 && ["Saved by compression", formatBytes(savedBytes)],
        ["Storage class", head.get("x-amz-storage-class") ?? "STANDARD"],
        ["Encryption", ENCRYPTION[head.get("x-amz-server-side-encryption") ?? ""] ?? "None"],
        expiry !== undefined && ["Expires by a lifecycle rule", formatTime(expiry)],
        ...stored,
      ]}
    />
  );
}
