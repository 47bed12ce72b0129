import type { ComponentType } from "preact";
import { can } from "../../api";
import { href, useLoad } from "../../lib";
import { Button, Card, EmptyState, Loaded, PageHeader, Tabs } from "../../ui";
import { AccessTab } from "./access";
import { type Bucket, type BucketAction, loadBucket, type TabProps } from "./bucket";
import { CorsTab } from "./cors";
import { EventsTab } from "./events";
import { Features } from "./features";
import { LifecycleTab } from "./lifecycle";
import { ReplicationTab } from "./replication";
import { ReportsTab } from "./reports";
import { SettingsTab } from "./settings";
import { UploadsTab } from "./uploads";
import { WebsiteTab } from "./website";

interface Tab {
  id: string;
  label: string;
  View: ComponentType<TabProps>;
  /** One of these actions, or `operatorAction`, makes the tab visible. */
  actions?: BucketAction[];
  operatorAction?: string;
}

const TABS: Tab[] = [
  { id: "settings", label: "Settings", View: SettingsTab },
  {
    id: "access",
    label: "Access",
    View: AccessTab,
    actions: ["GetBucketPolicy", "GetBucketPublicAccessBlock"],
    operatorAction: "cairn:IdentityRead",
  },
  { id: "lifecycle", label: "Lifecycle", View: LifecycleTab, actions: ["GetLifecycleConfiguration"] },
  {
    id: "replication",
    label: "Replication",
    View: ReplicationTab,
    actions: ["GetReplicationConfiguration"],
    operatorAction: "cairn:SettingRead",
  },
  { id: "events", label: "Events", View: EventsTab, actions: ["GetBucketNotification"], operatorAction: "cairn:SettingRead" },
  { id: "cors", label: "CORS", View: CorsTab, actions: ["GetBucketCORS"] },
  { id: "website", label: "Website", View: WebsiteTab, actions: ["GetBucketWebsite"] },
  { id: "reports", label: "Reports", View: ReportsTab, actions: ["GetBucketLogging", "GetInventoryConfiguration"] },
  { id: "uploads", label: "Uploads", View: UploadsTab, actions: ["ListBucketMultipartUploads"] },
];

function Content({ bucket, tabId, showsJson }: { bucket: Bucket; tabId: string; showsJson: boolean }) {
  const tabs = TABS.filter(
    ({ actions, operatorAction }) => !actions || actions.some(bucket.may) || (operatorAction && can(operatorAction)),
  );
  const View = tabs.find(({ id }) => id === tabId)?.View;
  return (
    <>
      <Tabs label="Bucket" current={tabId} tabs={tabs.map(({ id, label }) => ({ id, label, href: href(["buckets", bucket.name, id]) }))} />
      {View ? (
        <View bucket={bucket} showsJson={showsJson} />
      ) : (
        <Card flush>
          <EmptyState icon="lock" title="This tab is not available">
            You do not have permission to see it, or the link is out of date.
          </EmptyState>
        </Card>
      )}
    </>
  );
}

export function BucketTabs({ name, tabId = "settings", showsJson }: { name: string; tabId?: string; showsJson: boolean }) {
  const load = useLoad((signal) => loadBucket(name, signal), [name]);
  return (
    <>
      <PageHeader
        title={name}
        breadcrumbs={[{ label: "Buckets", href: href(["buckets"]) }, { label: name }]}
        badges={load.data?.summary && <Features bucket={load.data.summary} />}
        actions={
          load.data?.may("ListBucket") && (
            <Button icon="folder" href={href(["files", name])}>
              Browse files
            </Button>
          )
        }
      />
      <Loaded load={load}>{(bucket) => <Content bucket={{ ...bucket, reload: load.reload }} tabId={tabId} showsJson={showsJson} />}</Loaded>
    </>
  );
}
