import { config, s3Endpoint } from "./config";
import { errorFromResponse, hasStatus } from "./errors";
import { type Exchange, serverNow } from "./http";
import { request } from "./request";
import { s3Address } from "./s3-address";
import { currentSession } from "./session";
import { SIGNED_HOST } from "./signed";
import { objectPath, type Query, sha256Base64, signQuery } from "./sigv4";
import { parseXml, type XmlElement } from "./xml";

export interface S3Target {
  bucket?: string;
  key?: string;
  query?: Query;
}

export type Tag = { Key: string; Value: string };

export type S3Options = S3Target & Omit<Exchange, "method">;

/** A Blob is streamed and not hashed. A string is signed, and gets the checksum that S3 demands for documents. */
export function s3(method: string, { bucket, key, ...options }: S3Options = {}): Promise<Response> {
  const headers = { ...options.headers };
  // When an upload is completed, this header would describe the object instead of the request.
  if (typeof options.body === "string" && !options.query?.uploadId) headers["x-amz-checksum-sha256"] = sha256Base64(options.body);
  return request({ ...options, api: "s3", method, path: objectPath(bucket, key), headers });
}

/** Returns the root element of the response. */
export async function s3Xml(method: string, options: S3Options = {}): Promise<XmlElement> {
  const text = await (await s3(method, options)).text();
  const root = parseXml(text);
  if (root.name === "Error") throw errorFromResponse(500, text); // A long copy can fail after its status was sent.
  return root;
}

/**
 * A URL for a download or a preview. It stops working when the session's keys do, so it is not a share link.
 * Await s3AddressTested() first. If that address does not work, the URL leads through the console's own, which shows no documents.
 */
export function presign({ bucket, key, query = {} }: S3Target, { method = "GET", expiresSeconds = 3600 } = {}): string {
  const direct = new URL(s3Endpoint());
  const path = objectPath(bucket, key);
  const [start, host] =
    s3Address.value === "works" ? [direct.origin + path, direct.host] : [`api/download?${path.replaceAll("%2F", "/")}`, SIGNED_HOST];
  const signable = { method, host, path, query, service: "s3", region: config().region, timeMs: serverNow() };
  return `${start}?${signQuery(signable, currentSession().keys, expiresSeconds)}`;
}

export async function listBuckets(signal?: AbortSignal): Promise<{ name: string; created: string }[]> {
  const buckets: XmlElement[] = [];
  let token: string | undefined;
  do {
    const page = await s3Xml("GET", { query: { "max-buckets": 1000, "continuation-token": token }, signal });
    buckets.push(...page.all("Buckets/Bucket"));
    token = page.text("ContinuationToken");
  } while (token);
  return buckets.map((bucket) => ({ name: bucket.text("Name"), created: bucket.text("CreationDate") }));
}

/** "Unknown" means that the user may not read the setting. */
export type Versioning = "Enabled" | "Suspended" | "Off" | "Unknown";

/** Throws NoSuchBucket even for a user who may not read the setting. */
export async function readVersioning(bucket: string, signal?: AbortSignal): Promise<Versioning> {
  try {
    return ((await s3Xml("GET", { bucket, query: { versioning: "" }, signal })).text("Status") || "Off") as Versioning;
  } catch (error) {
    if (hasStatus(error, 403)) return "Unknown";
    throw error;
  }
}
