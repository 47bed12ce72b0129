import { PageHeader } from "../../ui";

export default function AccessPage() {
  return <PageHeader title="Access" />;
}
