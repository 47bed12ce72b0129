// A call with the session's keys, which outlasts an expired sign-in and a restart of the server.
import { reconnect } from "./connection";
import { ApiError } from "./errors";
import { clockOffsetMs } from "./http";
import { areKeysObsolete, usableKeys } from "./session";
import { type Call, sendSigned } from "./signed";
import type { Keys } from "./sigv4";

const ATTEMPTS_MAX = 4;

async function shouldRepeat(call: Call, keys: Keys, error: ApiError): Promise<boolean> {
  // A remote is throttling. Nothing was changed, and the server waits before it asks there again.
  if (call.api === "admin" && error.status === 429) return true;
  if (error.status !== 0) return areKeysObsolete(keys, error);
  reconnect();
  // A change that got no response may have taken effect, so only the user can decide to send it again.
  if (!(call.isRepeatable ?? ["GET", "HEAD"].includes(call.method))) return false;
  await reconnect(call.signal);
  return true;
}

export async function request(call: Call): Promise<Response> {
  for (let attempt = 1; ; attempt++) {
    const keys = await usableKeys(call.signal);
    const signedOffsetMs = clockOffsetMs;
    try {
      return await sendSigned(call, keys);
    } catch (error) {
      if (!(error instanceof ApiError) || attempt === ATTEMPTS_MAX) throw error;
      const wasClockWrong = [400, 403].includes(error.status) && signedOffsetMs !== clockOffsetMs;
      if (!wasClockWrong && !(await shouldRepeat(call, keys, error))) throw error;
    }
  }
}
