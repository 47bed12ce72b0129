import { can } from "../../api";
import { href, type Route } from "../../lib";
import { PageHeader, Tabs } from "../../ui";
import { Migrations } from "./migrations";
import { NewMigration } from "./start";
import { UserImport } from "./users";

export default function MigrationPage({ path, query }: Route) {
  const tabs = [
    { id: "buckets", label: "Buckets", isVisible: true },
    { id: "new", label: "New migration", isVisible: can("cairn:SiteWrite") },
    { id: "users", label: "Import users", isVisible: can("cairn:IdentityWrite") },
  ].filter((tab) => tab.isVisible);
  const current = tabs.find(({ id }) => id === path[0])?.id ?? "buckets";
  return (
    <>
      <PageHeader
        title="Migration"
        description="Move in from MinIO or another S3 store while applications keep running. The source is only read."
      />
      <Tabs label="Migration" current={current} tabs={tabs.map((tab) => ({ ...tab, href: href(["migration", tab.id]) }))} />
      {current === "buckets" && <Migrations openBucket={query.bucket} />}
      {current === "new" && <NewMigration />}
      {current === "users" && <UserImport />}
    </>
  );
}
