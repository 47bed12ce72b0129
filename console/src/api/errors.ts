import { sentence } from "../lib/format";
import { parseXml } from "./xml";

/** Its message is a sentence for the user. The status is 0 if no response arrived. */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

export function hasStatus(error: unknown, ...statuses: number[]): error is ApiError {
  return error instanceof ApiError && statuses.includes(error.status);
}

const DENIED = "You do not have permission to do this.";

/** For the codes whose standard message does not help a person. Other messages come from the server, which knows the cause. */
const BY_CODE: Record<string, string> = {
  BucketAlreadyExists: "Another account already has a bucket with this name. Choose a different name.",
  BucketAlreadyOwnedByYou: "You already have a bucket with this name.",
  NoSuchBucket: "This bucket does not exist. It may have been deleted.",
  NoSuchKey: "This object does not exist. It may have been deleted.",
  PreconditionFailed: "Someone else changed this in the meantime, so nothing was saved.",
};

const BY_STATUS: Record<number, string> = {
  403: DENIED,
  404: "This does not exist. It may have been deleted.",
  413: "The request is larger than the server or a proxy in front of it allows.",
  503: "The server is busy or restarting. Try again in a moment.",
};

function readBody(body: string): { code?: string; message?: string } {
  try {
    if (body.startsWith("{")) {
      const json = JSON.parse(body);
      return { code: json.code ?? json.__type, message: json.error ?? json.message ?? json.Message };
    }
    const root = parseXml(body);
    const error = root.one("Error") ?? root;
    return { code: error.text("Code"), message: error.text("Message") };
  } catch {
    return {}; // A response to HEAD has no body, and a proxy sends its own pages.
  }
}

/** Understands the errors of S3, IAM, STS, KMS and the admin API. */
export function errorFromResponse(status: number, body: string): ApiError {
  const { code = "", message = "" } = readBody(body);
  if (!message && status >= 502 && status <= 504) return unreachableError();
  const text = BY_CODE[code] ?? message.replace(/^Access Denied\.?$/, DENIED);
  return new ApiError(status, code, sentence(text || BY_STATUS[status] || `The server responded with status ${status}.`));
}

export function unreachableError(): ApiError {
  return new ApiError(
    0,
    "Unreachable",
    "The server did not respond. If you were making a change, check whether it took effect before you try again.",
  );
}

/** Turns "not found" into undefined, for a document that is optional. A missing bucket is still an error. */
export async function optional<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof ApiError && error.status === 404 && error.code !== "NoSuchBucket") return undefined;
    throw error;
  }
}
