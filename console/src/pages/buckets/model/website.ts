import { type Mapping, onlyIf } from "./drafts";
import { xmlFormat } from "./formats";

export interface Website {
  IndexDocument?: { Suffix: string };
  ErrorDocument?: { Key: string };
  RedirectAllRequestsTo?: { HostName: string; Protocol?: string };
  RoutingRules?: { Rules: object[] };
}

export interface WebsiteDraft {
  mode: "off" | "files" | "redirect";
  index: string;
  errorPage: string;
  host: string;
  protocol: string;
  /** The form does not show them, but keeps them. */
  routingRules: Website["RoutingRules"];
}

export const WEBSITE = xmlFormat<Website>("website", "WebsiteConfiguration", { RoutingRule: "Rules[]" });

export function modeOf(website: Website): WebsiteDraft["mode"] {
  if (website.RedirectAllRequestsTo) return "redirect";
  return website.IndexDocument ? "files" : "off";
}

export const websiteMapping: Mapping<Website, WebsiteDraft> = {
  toDraft: (website) => ({
    mode: modeOf(website),
    index: website.IndexDocument?.Suffix ?? "index.html",
    errorPage: website.ErrorDocument?.Key ?? "",
    host: website.RedirectAllRequestsTo?.HostName ?? "",
    protocol: website.RedirectAllRequestsTo?.Protocol ?? "",
    routingRules: website.RoutingRules,
  }),
  fromDraft({ mode, index, errorPage, host, protocol, routingRules }) {
    if (mode === "off") return {};
    if (mode === "redirect") return { RedirectAllRequestsTo: { HostName: host, Protocol: protocol || undefined } };
    return { IndexDocument: { Suffix: index }, ErrorDocument: onlyIf(errorPage, { Key: errorPage }), RoutingRules: routingRules };
  },
};
