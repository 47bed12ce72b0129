// What every tab knows about its bucket.
import { useEffect, useRef } from "preact/hooks";
import { checkAccess, hasStatus, readVersioning, type Versioning } from "../../api";
import { type Load, useLoad } from "../../lib";
import { changeDocument } from "./documents";
import { xmlFormat } from "./model/formats";
import { bucketArn } from "./model/policy";
import { loadSummary, type Summary } from "./storage";

const SETTINGS = [
  "BucketVersioning",
  "BucketObjectLockConfiguration",
  "EncryptionConfiguration",
  "BucketTagging",
  "BucketPolicy",
  "BucketPublicAccessBlock",
  "LifecycleConfiguration",
  "ReplicationConfiguration",
  "BucketNotification",
  "BucketCORS",
  "BucketWebsite",
  "BucketLogging",
  "InventoryConfiguration",
] as const;
const ACTIONS = [
  ...SETTINGS.flatMap((name) => [`Get${name}`, `Put${name}`] as const),
  "ListBucket",
  "ListBucketMultipartUploads",
  "DeleteBucket",
  "GetBucketAcl",
] as const;

export type BucketAction = (typeof ACTIONS)[number];

export interface Bucket {
  name: string;
  may: (action: BucketAction) => boolean;
  versioning: Versioning;
  summary?: Summary;
  reload: () => Promise<void>;
}

export interface TabProps {
  bucket: Bucket;
  showsJson: boolean;
}

const VERSIONING = xmlFormat<{ Status?: Versioning }>("versioning", "VersioningConfiguration");

export async function unlessDenied<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (hasStatus(error, 403)) return undefined;
    throw error;
  }
}

export function setVersioning(name: string, status: "Enabled" | "Suspended"): Promise<boolean> {
  return changeDocument(name, VERSIONING, (current) => ({ ...current, Status: status }));
}

export async function loadBucket(name: string, signal: AbortSignal): Promise<Omit<Bucket, "reload">> {
  const [versioning, allowed, summary] = await Promise.all([
    readVersioning(name, signal),
    checkAccess(
      ACTIONS.map((action) => [`s3:${action}`, bucketArn(name)]),
      signal,
    ),
    loadSummary(name, signal),
  ]);
  return { name, versioning, summary, may: (action) => allowed[ACTIONS.indexOf(action)] === true };
}

/** A load that is repeated after bucket.reload(). It keeps its data meanwhile, so that open dialogs stay. */
export function useBucketLoad<T>(bucket: Bucket, loader: (signal: AbortSignal) => Promise<T>): Load<T> {
  const load = useLoad(loader, [bucket.name]);
  const first = useRef(bucket.may); // Each load of the bucket makes a new function.
  useEffect(() => {
    if (bucket.may !== first.current) load.reload();
  }, [bucket.may, load.reload]);
  return load;
}
