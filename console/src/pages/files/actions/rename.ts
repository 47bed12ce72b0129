// Sends renames. A browser needs several times longer for a request than the server needs for a rename, so those that wait at the same
// time travel together (docs/internals/console.md, "Renaming many files").
import { s3, uriEncode } from "../../../api";
import { randomId } from "../../../lib";
import type { HeaderValues } from "../headers";
import type { ObjectId } from "../keys";
import { withConnection, withRetries } from "../upload/transfer";

interface Rename {
  source: ObjectId;
  target: ObjectId;
  /** It makes it safe to repeat a rename whose outcome is unknown. */
  token: string;
  mayReplace: boolean;
}

type Waiting = Rename & { settle: (isRenamed: boolean) => void };

/** Enough to fill the next groups while the previous ones are under way. */
export const RENAMES_AT_ONCE = 200;
/** Proxies refuse a header of 8 KiB. */
const GROUP_MAX = { count: 100, characters: 6000 };
const REQUESTS_MAX = 3;

const waiting: Waiting[] = [];
let requestCount = 0;

const sourceOf = ({ source }: Rename) => `/${source.bucket}/${uriEncode(source.key)}`;
const entryOf = (rename: Rename) => [uriEncode(rename.target.key), sourceOf(rename), rename.token].join();

function send(rename: Rename, more?: HeaderValues): Promise<Response> {
  const condition: HeaderValues = rename.mayReplace ? {} : { "if-none-match": "*" };
  const headers = { "x-amz-rename-source": sourceOf(rename), "x-amz-client-token": rename.token, ...condition, ...more };
  return s3("PUT", { ...rename.target, query: { renameObject: "" }, headers });
}

function takeGroup(first: Waiting): Waiting[] {
  let characters = 0;
  const end = waiting.findIndex((rename, index) => {
    characters += entryOf(rename).length + 1;
    const isAlike = rename.target.bucket === first.target.bucket && rename.mayReplace === first.mayReplace;
    return index > 0 && (!isAlike || index === GROUP_MAX.count || characters > GROUP_MAX.characters);
  });
  return waiting.splice(0, end < 0 ? waiting.length : end);
}

/** Whatever goes wrong here, each rename is then sent alone, which reports its cause. */
async function sendGroup(first: Rename, group: Rename[]): Promise<boolean[]> {
  if (group.length === 1) return [];
  try {
    return await (await send(first, { "x-amz-cairn-renames": group.map(entryOf).join() })).json();
  } catch {
    return [];
  }
}

async function sendWaiting(): Promise<void> {
  if (requestCount === REQUESTS_MAX) return;
  requestCount++;
  // Tasks that ended together must all get to add their next rename. Unlike a timer, a message is not slowed in a hidden tab.
  const { port1, port2 } = new MessageChannel();
  await new Promise((resolve) => {
    port1.onmessage = resolve;
    port2.postMessage(null);
  });
  port1.close();
  const [first] = waiting;
  const group = first ? takeGroup(first) : [];
  const outcomes = first ? await sendGroup(first, group) : [];
  requestCount--;
  for (const [index, { settle }] of group.entries()) settle(outcomes[index] === true);
  if (waiting.length > 0) sendWaiting();
}

/** The signal is not heeded once the rename has been sent with others, because their request may have done it. */
export async function renameObject(source: ObjectId, target: ObjectId, mayReplace: boolean, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  const rename = { source, target, mayReplace, token: randomId() };
  const isRenamed = await new Promise<boolean>((settle) => {
    waiting.push({ ...rename, settle });
    sendWaiting();
  });
  if (!isRenamed) await withConnection(() => withRetries(() => send(rename)));
}
