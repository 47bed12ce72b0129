// Tests whether this browser reaches the store at its S3 address (docs/internals/console.md, "Downloads and previews").
import { Store } from "../lib/store";
import { config } from "./config";

export type S3Address = "untested" | "works" | "unreachable" | "blocked-as-http" | "another-service" | "host-changed";

const TIMEOUT_MS = 10_000;

export const s3Address = new Store<S3Address>("untested");
let lastTest: Promise<S3Address> | undefined;

/** Undefined if nothing answers, or if the browser refuses the certificate: it does not say which. */
function ask(mode: RequestMode): Promise<Response | undefined> {
  const options = { mode, cache: "no-store", credentials: "omit", signal: AbortSignal.timeout(TIMEOUT_MS) } as const;
  return fetch(`${config().s3_url}/?cairn-address-check`, options).catch(() => undefined);
}

async function probe(): Promise<S3Address> {
  const { s3_url, is_s3_url_set, store } = config();
  const address = new URL(s3_url);
  if (location.protocol === "https:" && address.protocol === "http:") return "blocked-as-http";
  const [readable, opaque] = await Promise.all([ask("cors"), ask("no-cors")]);
  const [, mark, host] = /^([0-9a-f]{16}) (.*)$/.exec((await readable?.text().catch(() => "")) ?? "") ?? [];
  if (mark === store) return host?.toLowerCase() === address.host ? "works" : "host-changed";
  if (mark) return "another-service";
  if (!readable && !opaque) return "unreachable";
  // An address that the operator chose may lead to gateways that serve no console, and so do not know the test.
  return is_s3_url_set ? "works" : "another-service";
}

export function testS3Address(): Promise<S3Address> {
  lastTest = probe().then((result) => {
    s3Address.set(result);
    return result;
  });
  return lastTest;
}

export function s3AddressTested(): Promise<S3Address> {
  return lastTest ?? testS3Address();
}

/** An address that the operator chose may be meant for other networks, so this browser's failure to reach it proves nothing. */
export function isDeadForOthers(result: S3Address): boolean {
  return result === "another-service" || result === "host-changed" || (result === "unreachable" && !config().is_s3_url_set);
}
