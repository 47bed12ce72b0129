import { can } from "../../../api";
import { href, plural } from "../../../lib";
import { Button, Card, confirm, Loaded } from "../../../ui";
import { type Bucket, type TabProps, useBucketLoad } from "../bucket";
import { DocumentJson } from "../editing/document-json";
import { isSame } from "../model/drafts";
import { allowsPrincipal, grantsOf, POLICY, type Policy, statementsOf, userName } from "../model/policy";
import { ApplicationsCard } from "./applications";
import { BlockCard } from "./block";
import { openDirectory } from "./directory";
import { findGrantee } from "./grants";
import { loadPolicyState } from "./policy-state";
import { PublicCard } from "./public";
import { ReportCard } from "./report";

async function reviewPolicy(bucket: Bucket, next: Policy, current: Policy): Promise<boolean> {
  const isStored = (statement: unknown) => statementsOf(current).some((old) => isSame(old, statement));
  const directory = await openDirectory(bucket);
  for (const grant of grantsOf(statementsOf(next).filter(isStored))) {
    if (directory && !(await findGrantee(directory, grant)))
      throw new Error(
        `The statements for ${userName(grant.arn)} belong to a user that was deleted or renamed. Remove them, or another user of that name would inherit them.`,
      );
  }
  if (statementsOf(next).every((statement) => isStored(statement) || !allowsPrincipal(statement, "*"))) return true;
  return confirm({
    title: "Give everyone access?",
    loss: "A new or changed statement allows the principal *. Unless its conditions say otherwise, that includes people without keys.",
    confirmLabel: "Save policy",
  });
}

function PolicyJson({ bucket }: { bucket: Bucket }) {
  return (
    <Card
      title="Bucket policy"
      description="It is written in the policy language of AWS. A Deny overrides every Allow, including your own."
      actions={
        <Button icon="arrow-left" href={href(["buckets", bucket.name, "access"])}>
          Back to access
        </Button>
      }
    >
      <DocumentJson
        bucket={bucket.name}
        format={POLICY}
        label="Policy"
        readOnly={!bucket.may("PutBucketPolicy")}
        review={(next, current) => reviewPolicy(bucket, next, current)}
        onSaved={bucket.reload}
        loss="Applications and visitors will lose the access that the policy gives, and its restrictions will end."
      />
    </Card>
  );
}

function OtherSettings({ bucket, statementCount }: { bucket: Bucket; statementCount?: number }) {
  const link = (
    <Button small icon="code" href={href(["buckets", bucket.name, "access"], { view: "json" })}>
      {bucket.may("PutBucketPolicy") ? "Edit policy" : "Show policy"}
    </Button>
  );
  return (
    <div class="columns buckets-settings">
      {bucket.may("GetBucketPublicAccessBlock") && <BlockCard bucket={bucket} />}
      {bucket.may("GetBucketPolicy") && (
        <Card title="Bucket policy" description="It holds the grants above, and any that you write." actions={link}>
          {statementCount !== undefined && (
            <p>{statementCount > 0 ? `The policy has ${plural(statementCount, "statement")}.` : "This bucket has no policy."}</p>
          )}
        </Card>
      )}
    </div>
  );
}

function Overview({ bucket }: { bucket: Bucket }) {
  const load = useBucketLoad(bucket, async (signal) => (bucket.may("GetBucketPolicy") ? loadPolicyState(bucket, signal) : null));
  return (
    <>
      <Loaded load={load}>
        {(state) =>
          state && (
            <>
              <ApplicationsCard bucket={bucket} {...state} />
              <PublicCard bucket={bucket} {...state} />
            </>
          )
        }
      </Loaded>
      <OtherSettings bucket={bucket} statementCount={load.data?.statements.length} />
      {can("cairn:IdentityRead") && <ReportCard bucket={bucket} />}
    </>
  );
}

export function AccessTab({ bucket, showsJson }: TabProps) {
  return showsJson ? <PolicyJson bucket={bucket} /> : <Overview bucket={bucket} />;
}
