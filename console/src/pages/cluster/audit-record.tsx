import { type Admin, can } from "../../api";
import { formatTime, href, sentence, useLoad, visibleText } from "../../lib";
import { Button, CodeBlock, Details, Drawer, Name, Notice } from "../../ui";
import { findAdminUser } from "../access/data/admin-directory";
import { HttpStatus, resourceName } from "./parts";

type Decision = NonNullable<AuditRecord["decision"]>;

/** docs/reference/monitor.md, "Record format". Empty fields are omitted. */
export type AuditRecord = Admin["AuditRecord"];

const DECIDERS: Record<string, string> = { root: "the rights of root", "bucket-policy": "the bucket policy", acl: "an ACL" };

function explain({ effect, action, by, policy, statement, sid, reason }: Decision): string {
  const verdict = `${action || "The request"} was ${effect === "Allow" ? "allowed" : "denied"}`;
  if (reason) return sentence(`${verdict}: ${reason}`);
  const place = statement ? `statement ${statement}${sid ? ` (${sid})` : ""} of ` : "";
  return `${verdict} by ${place}${policy ? `the policy ${policy}` : (DECIDERS[by] ?? by)}.`;
}

async function simulatorUser(principal = ""): Promise<string | undefined> {
  if (principal === "anonymous") return "-";
  const [, account, name] = principal.match(/:(\d+):user\/(?:.*\/)?(.+)$/) ?? [];
  const user = account && name ? await findAdminUser(account, name) : undefined;
  return user?.arn === principal ? user.name : undefined;
}

async function simulatorLink(record: AuditRecord): Promise<string | undefined> {
  if (!record.decision || !record.bucket || !can("cairn:IdentityRead")) return undefined;
  const user = await simulatorUser(record.principal);
  return user && href(["access", "simulator"], { user, action: record.decision.action, resource: `arn:aws:s3:::${resourceName(record)}` });
}

export function RecordDrawer({ record, onClose }: { record: AuditRecord; onClose: () => void }) {
  const { decision } = record;
  const simulator = useLoad(() => simulatorLink(record), [record]).data;
  return (
    <Drawer
      title={record.operation ?? "Request"}
      description={formatTime(record.time)}
      onClose={onClose}
      footer={simulator && <Button href={simulator}>Open in the simulator</Button>}
    >
      {decision && <Notice tone={decision.effect === "Allow" ? "ok" : "warning"}>{visibleText(explain(decision))}</Notice>}
      <Details
        items={[
          ["Status", <HttpStatus key="status" status={record.status ?? 0} code={record.error} />],
          record.bucket !== undefined && ["Resource", <Name key="resource" value={resourceName(record)} wrap />],
          ["Caller", <Name key="caller" value={record.principal ?? "Not authenticated"} wrap />],
          ["Access key", record.access_key && visibleText(record.access_key)],
          ["Address", record.address],
        ]}
      />
      <h3>Complete record</h3>
      <CodeBlock value={JSON.stringify(record, null, 2).split("\n").map(visibleText).join("\n")} />
    </Drawer>
  );
}
