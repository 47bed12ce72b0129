import { PageHeader } from "../../ui";

export default function ClusterPage() {
  return <PageHeader title="Cluster" />;
}
