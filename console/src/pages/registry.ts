import type { ComponentType } from "preact";
import { can, identity } from "../api/session";
import type { Route } from "../lib";
import type { IconName } from "../ui";

export interface Page {
  /** The first segment of its routes. */
  id: string;
  title: string;
  icon: IconName;
  group?: string;
  isVisible: () => boolean;
  load: () => Promise<{ default: ComponentType<Route> }>;
}

/** In the order of the navigation. The first page that a user may see is their start page. */
export const PAGES: Page[] = [
  {
    id: "overview",
    title: "Overview",
    icon: "overview",
    isVisible: () => can("cairn:StatusRead"),
    load: () => import("./overview"),
  },
  {
    id: "files",
    title: "Files",
    icon: "folder",
    group: "Storage",
    isVisible: () => true,
    load: () => import("./files"),
  },
  {
    id: "buckets",
    title: "Buckets",
    icon: "bucket",
    group: "Storage",
    isVisible: () => true,
    load: () => import("./buckets"),
  },
  {
    id: "storage",
    title: "Usage",
    icon: "chart",
    group: "Storage",
    isVisible: () => identity().may_see_usage && !can("cairn:SettingRead"),
    load: () => import("./storage"),
  },
  {
    id: "links",
    title: "My share links",
    icon: "link",
    group: "Storage",
    isVisible: () => true,
    load: () => import("./links"),
  },
  {
    id: "access",
    title: "Access",
    icon: "shield",
    group: "Security",
    isVisible: () => can("cairn:IdentityRead") || can("cairn:KmsRead") || identity().may_list_access,
    load: () => import("./access"),
  },
  {
    id: "keys",
    title: "My access keys",
    icon: "key",
    group: "Security",
    isVisible: () => true,
    load: () => import("./keys"),
  },
  {
    id: "cluster",
    title: "Cluster",
    icon: "server",
    group: "Operations",
    isVisible: () => can("cairn:StatusRead") || can("cairn:TraceRead") || can("cairn:AuditSearch"),
    load: () => import("./cluster"),
  },
  {
    id: "migration",
    title: "Migration",
    icon: "download",
    group: "Operations",
    isVisible: () => can("cairn:StatusRead"),
    load: () => import("./migration"),
  },
  {
    id: "usage",
    title: "Usage and cost",
    icon: "chart",
    group: "Operations",
    isVisible: () => can("cairn:SettingRead"),
    load: () => import("./usage"),
  },
];
