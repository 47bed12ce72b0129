import { PageHeader } from "../../ui";

export default function FilesPage() {
  return <PageHeader title="Files" />;
}
