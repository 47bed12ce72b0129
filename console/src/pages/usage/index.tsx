import { PageHeader } from "../../ui";

export default function UsagePage() {
  return <PageHeader title="Usage" />;
}
