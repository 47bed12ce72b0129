import { request } from "./request";
import type { Query } from "./sigv4";

function jsonClient(api: "admin" | "console") {
  const call = async <T>(method: string, route: string, query?: Query, body?: string, signal?: AbortSignal): Promise<T> => {
    const response = await request({ api, method, path: `/${route}`, query, body, signal });
    return JSON.parse((await response.text()) || "{}");
  };
  return {
    get: <T>(route: string, query?: Query, signal?: AbortSignal) => call<T>("GET", route, query, undefined, signal),

    post: <T>(route: string, body: object = {}, query?: Query, signal?: AbortSignal) =>
      call<T>("POST", route, query, JSON.stringify(body), signal),

    /** Joins the array `field` of all pages. */
    async list<T>(route: string, field: string, query?: Query, signal?: AbortSignal): Promise<T[]> {
      const items: T[] = [];
      let after: string | undefined;
      do {
        const page = await call<Record<string, unknown>>("GET", route, { ...query, after }, undefined, signal);
        items.push(...(page[field] as T[]));
        after = (page.next ?? undefined) as string | undefined;
      } while (after !== undefined);
      return items;
    },
  };
}

/** The routes of docs/reference/admin-api.md, as in admin.get("users/show", { name }). */
export const admin = jsonClient("admin");
/** The console's own routes, which docs/internals/console.md describes. */
export const consoleApi = jsonClient("console");
