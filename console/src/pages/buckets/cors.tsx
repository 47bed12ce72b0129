import { formatDuration, visibleText } from "../../lib";
import { EmptyState, TextArea, TextField } from "../../ui";
import type { TabProps } from "./bucket";
import { Lines } from "./editing/cells";
import { Choices, type Fields } from "./editing/fields";
import { type RuleKind, RulesCard } from "./editing/rules-card";
import { CORS, type Cors, type CorsDraft, type CorsRule, corsMapping } from "./model/cors";
import { wordsOf } from "./model/drafts";

const METHODS = ["GET", "HEAD", "PUT", "POST", "DELETE"].map((value) => ({ value, label: value }));

const KIND: RuleKind<Cors, CorsRule, CorsDraft> = {
  tab: "cors",
  title: "CORS rules",
  description: "Let scripts on other websites call this bucket. Their requests still need permission.",
  loss: "Browsers will block the requests of websites that no other rule allows.",
  writeAction: "PutBucketCORS",
  format: CORS,
  mapping: corsMapping,
  rulesOf: (document) => document.CORSRules ?? [],
  withRules: (document, CORSRules) => ({ ...document, CORSRules }),
  newRule: (ID) => ({
    ID,
    AllowedOrigins: [],
    AllowedMethods: ["GET", "HEAD"],
    AllowedHeaders: ["*"],
    ExposeHeaders: ["ETag"],
    MaxAgeSeconds: 3600,
  }),
};

/** The server accepts any text, but a browser never sends an origin with a path or without a scheme. */
function originProblem(text: string): string | undefined {
  const wrong = wordsOf(text).find((origin) => !/^(null|[^/]*\*[^/]*|[^/]+:\/\/[^/]+)$/.test(origin));
  return wrong && `“${visibleText(wrong)}” would never match. Write it like https://app.example.com, without a final slash.`;
}

function corsFields({ draft, field }: Fields<CorsDraft>) {
  return (
    <>
      <TextField label="Rule name" {...field("id")} />
      <TextArea
        label="Allowed origins"
        rows={3}
        required
        placeholder="https://app.example.com"
        hint="Write one on each line, or * for every website."
        error={originProblem(draft.origins)}
        {...field("origins")}
      />
      <Choices label="Allowed methods" inline options={METHODS} {...field("methods")} />
      <TextField label="Allowed request headers" hint="Separate them with commas, or write * for all." {...field("headers")} />
      <TextField label="Exposed response headers" hint="Multipart uploads from a browser need ETag." {...field("exposed")} />
      <TextField label="Browsers may cache this for" type="number" min={0} suffix="seconds" {...field("maxAge")} />
    </>
  );
}

export function CorsTab(props: TabProps) {
  return (
    <RulesCard
      {...props}
      kind={KIND}
      fields={corsFields}
      columns={[
        { header: "Origins", cell: (rule) => <Lines lines={rule.AllowedOrigins} /> },
        { header: "Methods", cell: (rule) => rule.AllowedMethods.join(", ") },
        { header: "Request headers", cell: (rule) => <Lines lines={rule.AllowedHeaders ?? []} /> },
        { header: "Cached for", cell: (rule) => formatDuration(rule.MaxAgeSeconds) },
      ]}
      empty={
        <EmptyState icon="globe" title="This bucket has no CORS rules">
          Add one if your web application uploads or reads files straight from the browser. This console needs none.
        </EmptyState>
      }
    />
  );
}
