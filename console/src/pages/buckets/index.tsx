import { PageHeader } from "../../ui";

export default function BucketsPage() {
  return <PageHeader title="Buckets" />;
}
