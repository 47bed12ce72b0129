// Checks and formats JSON that a user has typed.
import { sentence, visibleText } from "./format";
import { asError } from "./hooks";

/** The text must be valid JSON. */
function repeatedName(text: string): string | undefined {
  const objects: Set<string>[] = [];
  for (const [token, quoted, colon] of text.matchAll(/("(?:[^"\\]|\\.)*")(\s*:)?|[{}]/g)) {
    if (token === "{") objects.push(new Set());
    if (token === "}") objects.pop();
    if (!quoted || !colon) continue;
    const name: string = JSON.parse(quoted);
    if (objects.at(-1)?.has(name)) return name;
    objects.at(-1)?.add(name);
  }
  return undefined;
}

export function jsonProblem(text: string): string | undefined {
  try {
    JSON.parse(text);
  } catch (thrown) {
    return `This is not valid JSON. ${sentence(asError(thrown).message)}`;
  }
  // JSON.parse() keeps only the last of them, which could silently drop a policy's condition or a rule's filter.
  const name = repeatedName(text);
  return name === undefined ? undefined : `“${visibleText(name)}” appears twice in the same object. Combine the two, or remove one.`;
}

/** Text that has a problem is returned as it is. */
export function prettyJson(text: string): string {
  return jsonProblem(text) ? text : JSON.stringify(JSON.parse(text), null, 2);
}
