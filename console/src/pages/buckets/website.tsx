import { href, plural } from "../../lib";
import { Button, Card, Details, Name, Notice, RadioGroup, Select, TextField } from "../../ui";
import type { Bucket, TabProps } from "./bucket";
import { StatusBadge } from "./editing/cells";
import { DocumentJson } from "./editing/document-json";
import type { Fields } from "./editing/fields";
import { SettingCard, useSetting } from "./editing/setting-card";
import { modeOf, WEBSITE, type Website, type WebsiteDraft, websiteMapping } from "./model/website";

const DESCRIPTION = "Serve the bucket's public files to browsers as a static website.";
const MODES = [
  { value: "off", label: "Off" },
  { value: "files", label: "Serve this bucket's files" },
  { value: "redirect", label: "Redirect every request to another host" },
] as const;
const PROTOCOLS = [
  { value: "", label: "The visitor's" },
  { value: "https", label: "https" },
  { value: "http", label: "http" },
];

function websiteFields({ draft, field }: Fields<WebsiteDraft>) {
  return (
    <>
      <RadioGroup label="Website" options={MODES} {...field("mode")} />
      {draft.mode === "files" && (
        <>
          <TextField label="Index page" required hint="This file is served for the address of each folder." {...field("index")} />
          <TextField label="Error page" hint="For example, 404.html. Leave it empty for a plain message." {...field("errorPage")} />
        </>
      )}
      {draft.mode === "redirect" && (
        <div class="columns narrow">
          <TextField label="Host name" required placeholder="www.example.org" {...field("host")} />
          <Select label="Protocol" options={PROTOCOLS} {...field("protocol")} />
        </div>
      )}
      {draft.mode !== "files" && draft.routingRules && (
        <Notice tone="warning">This also deletes the website's {plural(draft.routingRules.Rules.length, "redirection rule")}.</Notice>
      )}
    </>
  );
}

function summary(website: Website) {
  const { IndexDocument: index, ErrorDocument: errorPage, RedirectAllRequestsTo: redirect, RoutingRules: rules } = website;
  if (modeOf(website) === "off")
    return (
      <p class="row">
        <StatusBadge status="Off" />
        This bucket is not a website.
      </p>
    );
  return (
    <>
      <Details
        items={[
          ["Status", <StatusBadge status="Enabled" />],
          index !== undefined && ["Index page", <Name wrap value={index.Suffix} />],
          index !== undefined && ["Error page", <Name wrap value={errorPage?.Key ?? "None"} />],
          redirect !== undefined && [
            "Redirects to",
            <Name wrap value={[redirect.Protocol, redirect.HostName].filter(Boolean).join("://")} />,
          ],
          rules !== undefined && ["Redirection rules", rules.Rules.length],
        ]}
      />
      <p class="muted small">
        The operator must open a port for websites with <code>--website-listen</code>, and can tell you its address. The site's host name is
        the bucket's name, alone or followed by the operator's domain.
      </p>
    </>
  );
}

function WebsiteForm({ bucket }: { bucket: Bucket }) {
  const setting = useSetting(bucket, WEBSITE, "PutBucketWebsite");
  const exposure = bucket.summary?.exposure;
  const isClosed = setting.load.data?.IndexDocument && (exposure === "private" || exposure === "accounts");
  const publish = (
    <Button small href={href(["buckets", bucket.name, "access"])}>
      Set up access
    </Button>
  );
  return (
    <>
      {isClosed && (
        <Notice tone="warning" title="Visitors cannot read this bucket" action={publish}>
          A website serves only public files. Allow public downloads for the bucket or a folder.
        </Notice>
      )}
      <SettingCard title="Website" description={DESCRIPTION} setting={setting} mapping={websiteMapping} fields={websiteFields}>
        {summary}
      </SettingCard>
      <p class="muted small">
        To redirect single paths, <a href={href(["buckets", bucket.name, "website"], { view: "json" })}>open the settings as JSON</a>.
      </p>
    </>
  );
}

export function WebsiteTab({ bucket, showsJson }: TabProps) {
  if (!showsJson) return <WebsiteForm bucket={bucket} />;
  const back = (
    <Button icon="arrow-left" href={href(["buckets", bucket.name, "website"])}>
      Back to the form
    </Button>
  );
  return (
    <Card title="Website" description={DESCRIPTION} actions={back}>
      <DocumentJson
        bucket={bucket.name}
        format={WEBSITE}
        label="Website settings"
        readOnly={!bucket.may("PutBucketWebsite")}
        onSaved={bucket.reload}
        loss="The bucket will no longer be served as a website. Its files stay."
      />
    </Card>
  );
}
