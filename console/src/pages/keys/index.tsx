import { PageHeader } from "../../ui";

export default function KeysPage() {
  return <PageHeader title="Keys" />;
}
