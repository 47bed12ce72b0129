// Notices that the server is offline, that it is back, and that it has been upgraded.
import { delay } from "../lib/browser";
import { Store } from "../lib/store";
import { exchange } from "./http";

const PROBE_INTERVAL_MS = 1000;
const PROBE_TIMEOUT_MS = 10_000;

export const isReachable = new Store(true);
/** The server now has another build of the console than the one in this tab. */
export const isOutdated = new Store(false);
const isProbing = new Store(false);

async function probe(): Promise<boolean> {
  try {
    const response = await exchange("./", { method: "GET", signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
    const script = document.querySelector("script[type=module]")?.getAttribute("src") ?? "";
    isOutdated.set(!(await response.text()).includes(script));
    return true;
  } catch {
    return false;
  }
}

async function probeUntilReachable(): Promise<void> {
  isProbing.set(true);
  while (!(await probe())) {
    isReachable.set(false);
    await delay(PROBE_INTERVAL_MS);
  }
  isReachable.set(true);
  isProbing.set(false);
}

/** Call it after a request got no response. It resolves when the server responds again. */
export function reconnect(signal?: AbortSignal): Promise<void> {
  if (!isProbing.value) probeUntilReachable();
  return isProbing.until((probing) => !probing, signal);
}

/** Wrap every import() in this. The tab is never reloaded automatically, because it may hold uploads or unsaved text. */
export async function loadChunk<T>(load: () => Promise<T>): Promise<T> {
  await isReachable.until(Boolean);
  try {
    return await load();
  } catch (cause) {
    await reconnect();
    // Some browsers remember a failed import until the page is reloaded.
    return load().catch(() => {
      const reason = isOutdated.value ? "Cairn was upgraded after this tab was opened." : "A part of the console did not arrive.";
      throw new Error(`${reason} Reload the page to continue. You will stay signed in.`, { cause });
    });
  }
}
