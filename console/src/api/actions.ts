import { useLoad } from "../lib/hooks";
import { request } from "./request";
import { formCall } from "./signed";
import type { Query } from "./sigv4";

/** One of the console's own actions, such as CreateShareLink (docs/internals/console.md, "Actions"). */
export async function consoleAction<T>(action: string, parameters: Query = {}, signal?: AbortSignal): Promise<T> {
  return (await request(formCall("console", action, parameters, signal))).json();
}

export type Check = readonly [action: string, arn: string];

/** Takes up to 100 checks. */
export async function checkAccess(checks: readonly Check[], signal?: AbortSignal): Promise<boolean[]> {
  return (await consoleAction<{ allowed: boolean[] }>("CheckAccess", { Checks: JSON.stringify(checks) }, signal)).allowed;
}

/** Says which controls to show. All are false until the answer arrives, and true if it fails, since the server decides anyway. */
export function useAllowed<Name extends string>(checks: Record<Name, Check>): Record<Name, boolean> {
  const { data, error } = useLoad((signal) => checkAccess(Object.values(checks), signal), [JSON.stringify(checks)]);
  return Object.fromEntries(Object.keys(checks).map((name, index) => [name, data?.[index] ?? Boolean(error)])) as Record<Name, boolean>;
}
