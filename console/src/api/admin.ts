// The admin API. Its types are generated from server/admin/openapi, so a call's route determines its parameters and its response.
import type { components, paths } from "admin-api";
import { request } from "./request";
import type { Query } from "./sigv4";

/** The named types of the description, as in Admin["Disk"]. */
export type Admin = components["schemas"];

/** During an upgrade, the leader may run a release that does not report these fields yet. */
export type FromAnyRelease<T, Newer extends keyof T> = Omit<T, Newer> & Partial<Pick<T, Newer>>;

type Operations<Method extends "get" | "post"> = {
  [Path in keyof paths as paths[Path] extends Record<Method, object> ? RouteOf<Path> : never]: paths[Path][Method];
};
type RouteOf<Path> = Path extends `/admin/v1/${infer Route}` ? Route : never;
type Gets = Operations<"get">;
type Posts = Operations<"post">;
type Json<Message> = Message extends { content: { "application/json": infer Content } } ? Content : never;
type QueryOf<Operation> = Operation extends { parameters: { query?: infer Fields } } ? OrNothing<Fields> : never;
type OrNothing<Fields> = [Fields] extends [undefined] ? Record<string, never> : Fields;
type ResponseOf<Operation> = Operation extends { responses: { 200: infer Response } } ? Json<Response> : never;
type BodyOf<Operation> = Operation extends { requestBody: infer Body } ? Json<Body> : Record<string, never>;

export type GetRoute = keyof Gets;
export type PostRoute = keyof Posts;
export type GetQuery<Route extends GetRoute> = QueryOf<Gets[Route]>;
export type GetResponse<Route extends GetRoute> = ResponseOf<Gets[Route]>;
export type PostBody<Route extends PostRoute> = BodyOf<Posts[Route]>;
export type PostResponse<Route extends PostRoute> = ResponseOf<Posts[Route]>;

type ListField<Page> = Page extends unknown
  ? { [Field in keyof Page]-?: Page[Field] extends unknown[] ? Field : never }[keyof Page]
  : never;
type ItemOf<Page, Field> = Page extends Record<Field & string, (infer Item)[]> ? Item : never;

async function call<T>(method: string, route: string, query: unknown, body?: string, signal?: AbortSignal): Promise<T> {
  const response = await request({ api: "admin", method, path: `/admin/v1/${route}`, query: query as Query | undefined, body, signal });
  return JSON.parse((await response.text()) || "{}");
}

function get<Route extends GetRoute>(route: Route, query?: GetQuery<Route>, signal?: AbortSignal): Promise<GetResponse<Route>> {
  return call("GET", route, query, undefined, signal);
}

function post<Route extends PostRoute>(
  route: Route,
  body?: PostBody<Route>,
  query?: QueryOf<Posts[Route]>,
  signal?: AbortSignal,
): Promise<PostResponse<Route>> {
  return call("POST", route, query, JSON.stringify(body ?? {}), signal);
}

/** Joins the array `field` of all pages. */
async function list<Route extends GetRoute, Field extends ListField<GetResponse<Route>> & string>(
  route: Route,
  field: Field,
  query?: GetQuery<Route>,
  signal?: AbortSignal,
): Promise<ItemOf<GetResponse<Route>, Field>[]> {
  const items = [];
  let after: string | undefined;
  do {
    const page = await call<Record<string, unknown>>("GET", route, { ...(query as Query), after }, undefined, signal);
    items.push(...(page[field] as ItemOf<GetResponse<Route>, Field>[]));
    after = (page.next ?? undefined) as string | undefined;
  } while (after !== undefined);
  return items;
}

/** As in admin.get("users/show", { name }). */
export const admin = { get, post, list };
