// The form of calls on the wire: docs/internals/console.md.
import { config } from "./config";
import { type Exchange, exchange, serverNow } from "./http";
import { encodeQuery, type Keys, type Query, sha256Hex, signHeaders, UNSIGNED_PAYLOAD } from "./sigv4";

/** A proxy may change the host and add a path, so neither is part of the signature. */
export const SIGNED_HOST = "console.invalid";
const ENDPOINTS = { s3: "s3", iam: "aws", kms: "aws", admin: "admin", console: "console" };

export interface Call extends Exchange {
  api: keyof typeof ENDPOINTS;
  path: string;
  query?: Query;
  /** Sending it twice does no harm. That is the default for GET and HEAD. */
  isRepeatable?: boolean;
}

export function isReadingAction(action: string): boolean {
  return /^(Get|List|Describe|Simulate|Check)/.test(action);
}

export function formCall(api: Call["api"], action: string, parameters: Query, signal?: AbortSignal): Call {
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  const body = encodeQuery({ ...parameters, Action: action });
  return { api, method: "POST", path: "/", headers, body, signal, isRepeatable: isReadingAction(action) };
}

export function send(call: Call): Promise<Response> {
  const search = encodeQuery(call.query ?? {});
  return exchange(`api/${ENDPOINTS[call.api]}?${call.path.replaceAll("%2F", "/")}${search && `?${search}`}`, call);
}

export function sendSigned(call: Call, keys: Keys): Promise<Response> {
  const { api, method, path, query = {}, body = "" } = call;
  const service = api === "admin" ? "s3" : api;
  const signable = { method, host: SIGNED_HOST, path, query, service, region: config().region, timeMs: serverNow() };
  const headers = signHeaders(signable, keys, call.headers ?? {}, typeof body === "string" ? sha256Hex(body) : UNSIGNED_PAYLOAD);
  return send({ ...call, headers });
}
