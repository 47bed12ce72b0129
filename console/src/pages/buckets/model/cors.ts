import { numberOf, wordsOf } from "./drafts";
import { xmlFormat } from "./formats";

export interface CorsRule {
  ID?: string;
  AllowedOrigins: string[];
  AllowedMethods: string[];
  AllowedHeaders?: string[];
  ExposeHeaders?: string[];
  MaxAgeSeconds?: number;
}

export type Cors = { CORSRules?: CorsRule[] };
export type CorsDraft = ReturnType<typeof toDraft>;

export const CORS = xmlFormat<Cors>("cors", "CORSConfiguration", {
  CORSRule: "CORSRules[]",
  AllowedOrigin: "AllowedOrigins[]",
  AllowedMethod: "AllowedMethods[]",
  AllowedHeader: "AllowedHeaders[]",
  ExposeHeader: "ExposeHeaders[]",
});

function toDraft(rule: CorsRule) {
  return {
    id: rule.ID ?? "",
    origins: rule.AllowedOrigins.join("\n"),
    methods: [...rule.AllowedMethods],
    headers: rule.AllowedHeaders?.join(", ") ?? "",
    exposed: rule.ExposeHeaders?.join(", ") ?? "",
    maxAge: String(rule.MaxAgeSeconds ?? ""),
  };
}

function fromDraft(draft: CorsDraft): CorsRule {
  return {
    ID: draft.id || undefined,
    AllowedOrigins: wordsOf(draft.origins),
    AllowedMethods: draft.methods,
    AllowedHeaders: wordsOf(draft.headers),
    ExposeHeaders: wordsOf(draft.exposed),
    MaxAgeSeconds: numberOf(draft.maxAge),
  };
}

export const corsMapping = { toDraft, fromDraft };
