// One HTTP exchange with the console's own origin.
import { ApiError, errorFromResponse, unreachableError } from "./errors";
import { whileThrottled } from "./throttle";

export interface Exchange {
  method: string;
  headers?: Record<string, string>;
  body?: string | Blob;
  signal?: AbortSignal;
  /** It is not repeated when it is throttled. */
  isSentOnce?: boolean;
  onProgress?: (sentBytes: number) => void;
}

const CLOCK_TOLERANCE_MS = 5000;
export let clockOffsetMs = 0;

/** The time at the server. Signatures and expiry use it, so a wrong clock on the user's computer does no harm. */
export function serverNow(): number {
  return Date.now() + clockOffsetMs;
}

function followClock(response: Response): void {
  const differenceMs = Date.parse(response.headers.get("date") ?? "") - serverNow();
  if (Math.abs(differenceMs) > CLOCK_TOLERANCE_MS) clockOffsetMs += differenceMs;
}

function responseOf(request: XMLHttpRequest): Response {
  const lines = [...request.getAllResponseHeaders().matchAll(/^(.+?): (.*)$/gm)];
  const headers = lines.map(([, name = "", value = ""]): [string, string] => [name, value]);
  return new Response(request.responseText || null, { status: request.status, headers });
}

/** fetch() cannot report the progress of an upload. */
function upload(url: string, { method, headers, body, signal, onProgress }: Exchange): Promise<Response> {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    const abort = () => request.abort();
    request.open(method, url);
    for (const [name, value] of Object.entries(asSent(headers))) request.setRequestHeader(name, value);
    request.upload.onprogress = (event) => onProgress?.(event.loaded);
    request.onloadend = () => {
      signal?.removeEventListener("abort", abort);
      if (request.status === 0) reject(unreachableError());
      else resolve(responseOf(request));
    };
    signal?.addEventListener("abort", abort);
    request.send(body);
  });
}

/** Browsers add or change Cache-Control, so the server takes it from another header (docs/internals/console.md, "Signing"). */
function asSent({ "cache-control": cacheControl, ...others }: Record<string, string> = {}): Record<string, string> {
  return cacheControl === undefined ? others : { ...others, "x-cairn-cache-control": cacheControl };
}

async function failureOf(response: Response): Promise<ApiError> {
  const body = await response.text();
  const isHeadSlowedDown = !body && response.status === 503 && response.headers.has("retry-after");
  if (isHeadSlowedDown) return new ApiError(503, "SlowDown", "The server is busy, or a rate limit was reached. Try again in a moment.");
  return errorFromResponse(response.status, body);
}

async function exchangeOnce(url: string, options: Exchange): Promise<Response> {
  options.signal?.throwIfAborted();
  const headers = new Headers(asSent(options.headers)); // An invalid header throws here, and is not mistaken for a network failure.
  const sending = options.onProgress ? upload(url, options) : fetch(url, { ...options, headers, cache: "no-store" });
  const response = await sending.catch(() => {
    options.signal?.throwIfAborted();
    throw unreachableError();
  });
  followClock(response);
  if (!response.ok) throw await failureOf(response);
  return response;
}

/** The URL is relative to the page, which may be under a proxy's path. Any status but success throws an ApiError. */
export function exchange(url: string, options: Exchange): Promise<Response> {
  return options.isSentOnce ? exchangeOnce(url, options) : whileThrottled(() => exchangeOnce(url, options));
}
