import { config } from "./config";
import { type Exchange, exchange, serverNow } from "./http";
import { encodeQuery, type Keys, type Query, sha256Hex, signHeaders, UNSIGNED_PAYLOAD } from "./sigv4";

/** A proxy may change the host and add a path, so neither is part of the signature. */
const SIGNED_HOST = "cairn-console";

const APIS = {
  s3: { service: "s3", mount: "/s3", base: "" },
  iam: { service: "iam", mount: "/s3", base: "" },
  sts: { service: "sts", mount: "/s3", base: "" },
  kms: { service: "kms", mount: "/s3", base: "" },
  admin: { service: "s3", mount: "", base: "/admin/v1" },
  console: { service: "s3", mount: "", base: "/console/v1" },
};

export interface Call extends Exchange {
  api: keyof typeof APIS;
  path: string;
  query?: Query;
  /** Sending it twice does no harm. That is the default for GET and HEAD. */
  isRepeatable?: boolean;
}

export function sendSigned(call: Call, keys: Keys): Promise<Response> {
  const { service, mount, base } = APIS[call.api];
  const { method, query = {}, body = "" } = call;
  const path = base + call.path;
  const signable = { method, host: SIGNED_HOST, path, query, service, region: config().region, timeMs: serverNow() };
  const headers = signHeaders(signable, keys, call.headers ?? {}, typeof body === "string" ? sha256Hex(body) : UNSIGNED_PAYLOAD);
  const search = encodeQuery(query);
  return exchange(`.${mount}${path}${search && `?${search}`}`, { ...call, headers });
}
