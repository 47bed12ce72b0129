import { request } from "./request";
import type { Query } from "./sigv4";

async function call<T>(method: string, route: string, query?: Query, body?: string, signal?: AbortSignal): Promise<T> {
  const response = await request({ api: "admin", method, path: `/admin/v1/${route}`, query, body, signal });
  return JSON.parse((await response.text()) || "{}");
}

/** The routes of docs/reference/admin-api.md, as in admin.get("users/show", { name }). */
export const admin = {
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
