// AWS Signature Version 4. It does not use crypto.subtle, which browsers withhold over plain http.
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";

/** Undefined values are left out. A subresource such as ?policy has the value "". */
export type Query = Record<string, string | number | boolean | undefined>;

export interface Keys {
  accessKey: string;
  secretKey: string;
  token?: string;
}

export interface Signable {
  method: string;
  host: string;
  /** Already encoded. The server treats %2F as a slash. */
  path: string;
  query: Query;
  service: string;
  region: string;
  timeMs: number;
}

export const UNSIGNED_PAYLOAD = "UNSIGNED-PAYLOAD";
const ALGORITHM = "AWS4-HMAC-SHA256";

function bytesOf(data: string | Uint8Array): Uint8Array {
  return typeof data === "string" ? utf8ToBytes(data) : data;
}

export function sha256Hex(data: string | Uint8Array): string {
  return bytesToHex(sha256(bytesOf(data)));
}

export function sha256Base64(data: string | Uint8Array): string {
  return btoa(String.fromCharCode(...sha256(bytesOf(data))));
}

export function uriEncode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
}

function sortedByName(pairs: [string, string][]): [string, string][] {
  return pairs.sort(([left], [right]) => (left < right ? -1 : 1));
}

export function encodeQuery(query: Query): string {
  const present = Object.entries(query).filter(([, value]) => value !== undefined);
  return sortedByName(present.map(([name, value]) => [uriEncode(name), uriEncode(String(value))]))
    .map((pair) => pair.join("="))
    .join("&");
}

/** Browsers resolve "." and ".." in a path, and proxies merge slashes. Both would reach another object, so such slashes are encoded. */
export function objectPath(bucket = "", key = ""): string {
  // The name can come from a link. With a slash, a request for the bucket would reach one of its objects.
  if (bucket.includes("/")) throw new Error("A bucket's name cannot contain a slash.");
  const segments = (key ? [bucket, ...key.split("/")] : [bucket]).map(uriEncode);
  const isFragile = segments.some((segment) => segment === "." || segment === "..") || segments.slice(0, -1).includes("");
  return `/${segments.join(isFragile ? "%2F" : "/")}`;
}

function timestamp({ timeMs }: Signable): string {
  return new Date(timeMs).toISOString().replace(/[-:]|\.\d+/g, "");
}

function scope(request: Signable): string[] {
  return [timestamp(request).slice(0, 8), request.region, request.service, "aws4_request"];
}

let lastSigningKey = { inputs: "", key: new Uint8Array() as Uint8Array };

/** Deriving it is most of a signature's work, and it stays the same for a day. */
function signingKey(request: Signable, keys: Keys): Uint8Array {
  const inputs = JSON.stringify([keys.secretKey, ...scope(request)]);
  if (inputs === lastSigningKey.inputs) return lastSigningKey.key;
  const key = scope(request).reduce((key, part) => hmac(sha256, key, bytesOf(part)), bytesOf(`AWS4${keys.secretKey}`));
  lastSigningKey = { inputs, key };
  return key;
}

function sign(request: Signable, keys: Keys, headers: Record<string, string>, payloadHash: string) {
  const pairs = sortedByName(Object.entries({ ...headers, host: request.host }).map(([name, value]) => [name.toLowerCase(), value]));
  const lines = pairs.map(([name, value]) => `${name}:${value.replace(/[ \t]+/g, " ").replace(/^ | $/g, "")}\n`).join("");
  const names = pairs.map(([name]) => name).join(";");
  const canonical = [request.method, request.path.replaceAll("%2F", "/"), encodeQuery(request.query), lines, names, payloadHash].join("\n");
  // A browser sends each character of a header as one byte.
  const digest = sha256Hex(new Uint8Array(canonical.length).map((_, at) => canonical.charCodeAt(at)));
  const text = [ALGORITHM, timestamp(request), scope(request).join("/"), digest].join("\n");
  const signature = hmac(sha256, signingKey(request, keys), bytesOf(text));
  return { names, signature: bytesToHex(signature) };
}

/** Returns the given headers together with those of the signature. */
export function signHeaders(request: Signable, keys: Keys, given: Record<string, string>, payloadHash: string): Record<string, string> {
  const headers = {
    ...given,
    "x-amz-date": timestamp(request),
    "x-amz-content-sha256": payloadHash,
    ...(keys.token && { "x-amz-security-token": keys.token }),
  };
  const { names, signature } = sign(request, keys, headers, payloadHash);
  const credential = [keys.accessKey, ...scope(request)].join("/");
  return { ...headers, authorization: `${ALGORITHM} Credential=${credential}, SignedHeaders=${names}, Signature=${signature}` };
}

/** Returns the query string of a presigned URL. */
export function signQuery(request: Signable, keys: Keys, expiresSeconds: number): string {
  const query = {
    ...request.query,
    "X-Amz-Algorithm": ALGORITHM,
    "X-Amz-Credential": [keys.accessKey, ...scope(request)].join("/"),
    "X-Amz-Date": timestamp(request),
    "X-Amz-Expires": expiresSeconds,
    "X-Amz-Security-Token": keys.token,
    "X-Amz-SignedHeaders": "host",
  };
  return `${encodeQuery(query)}&X-Amz-Signature=${sign({ ...request, query }, keys, {}, UNSIGNED_PAYLOAD).signature}`;
}
