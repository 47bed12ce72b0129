import { PageHeader } from "../../ui";

export default function OverviewPage() {
  return <PageHeader title="Overview" />;
}
