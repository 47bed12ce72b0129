// Waits for a rate limit, or for a server that is too busy, instead of failing.
import { delay } from "../lib/browser";
import { Store } from "../lib/store";
import { ApiError } from "./errors";

const FIRST_PAUSE_MS = 250;
const LONGEST_PAUSE_MS = 4000;
const PATIENCE_MS = 60_000;

/** How many calls are waiting. */
export const throttledCalls = new Store(0);

export function isThrottled(error: unknown): boolean {
  return error instanceof ApiError && ["Throttling", "ThrottlingException", "SlowDown"].includes(error.code);
}

/** The pause is random, so that calls that were refused together do not return together. */
async function pause(pauseMs: number): Promise<void> {
  throttledCalls.set(throttledCalls.value + 1);
  await delay(pauseMs * (0.5 + Math.random()));
  throttledCalls.set(throttledCalls.value - 1);
}

export async function whileThrottled<T>(attempt: () => Promise<T>): Promise<T> {
  const endMs = performance.now() + PATIENCE_MS;
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)) {
    try {
      return await attempt();
    } catch (error) {
      if (!isThrottled(error) || performance.now() > endMs) throw error;
    }
    await pause(pauseMs);
  }
}
