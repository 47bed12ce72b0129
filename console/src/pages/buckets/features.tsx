import { Badge } from "../../ui";
import type { Summary } from "./storage";

const OPEN_LABELS = { public: "Public", conditional: "Public under conditions", accounts: "Open to all accounts" };

function ExposureBadge({ bucket: { exposure, acls_can_publish } }: { bucket: Summary }) {
  if (!exposure) return null;
  if (exposure === "private")
    return (
      <span title={acls_can_publish ? "A single file can still be made public by its ACL." : undefined}>
        <Badge>Private</Badge>
      </span>
    );
  return (
    <Badge tone="warning" icon="globe">
      {OPEN_LABELS[exposure]}
    </Badge>
  );
}

export function Features({ bucket }: { bucket: Summary }) {
  return (
    <span class="row">
      <ExposureBadge bucket={bucket} />
      {bucket.versioning === "enabled" && <Badge icon="history">Versioned</Badge>}
      {bucket.object_lock && <Badge icon="lock">Object Lock</Badge>}
    </span>
  );
}
