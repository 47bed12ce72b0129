// Shows the result of a simulation and the statement that decided it.
import { href, sentence, useLoad } from "../../lib";
import { Badge, Button, Card, CodeBlock, Loaded, Name, Notice, Table } from "../../ui";
import { type Decision, decidingFinding, type Finding } from "./data/decision";
import { policyName } from "./data/model";
import { statementText } from "./data/policy-text";
import { isOperator } from "./data/rights";
import { bucketOf, placeOf, type Question, readFindingPolicy } from "./data/simulation";
import { NoRows } from "./parts";
import { policyHref, sectionHref } from "./sections";

function describe({ of, name, policy, inline }: Finding): string {
  if (of === "bucket") return `the policy of the bucket “${name}”`;
  if (of === "key") return "the access key's restriction";
  if (of === "boundary") return `the permissions boundary “${policy}”`;
  return inline ? `the inline policy “${policy}” of the ${of} “${name}”` : `the policy “${policyName(policy)}”`;
}

function findingHref(finding: Finding): string {
  if (finding.of === "bucket") return href(["buckets", finding.name, "access"]);
  return finding.of === "key" ? sectionHref("users", finding.name) : policyHref(placeOf(finding));
}

function reasonFor(decision: Decision, finding?: Finding): string {
  if (!finding) return sentence(decision.why ?? "no policy allows it");
  if (finding.says === "nothing") return `A policy allows this, but ${describe(finding)} does not include it.`;
  const statement = finding.statement ? `Statement ${finding.statement}` : "A statement";
  return `${statement} of ${describe(finding)} ${decision.allowed ? "allows" : "denies"} this.`;
}

function Statement({ finding, question }: { finding: Finding; question: Question }) {
  const policy = useLoad(() => readFindingPolicy(finding, question), [finding]);
  return (
    <Card
      title="The statement that decided"
      actions={
        <Button small href={findingHref(finding)}>
          Open policy
        </Button>
      }
    >
      <Loaded load={policy}>
        {(text) => <CodeBlock value={statementText(text, finding.statement ?? 0) ?? "The policy has changed. Simulate again."} />}
      </Loaded>
    </Card>
  );
}

function Effect({ finding: { says, limit } }: { finding: Finding }) {
  if (says === "deny") return <Badge tone="danger">Denies</Badge>;
  if (says === "allow") return <Badge tone="ok">{limit ? "Within the limit" : "Allows"}</Badge>;
  return limit ? <Badge tone="warning">Outside the limit</Badge> : <Badge>No match</Badge>;
}

function Findings({ findings }: { findings: Finding[] }) {
  const source = ({ of, name, limit }: Finding) => (limit ? `${of} of ${name}` : `${of} ${name}`);
  return (
    <Card flush title="What each policy says">
      <Table
        label="Evaluated policies"
        rows={findings}
        rowKey={(row) => findings.indexOf(row)}
        rowHref={findingHref}
        columns={[
          {
            header: "Policy",
            cell: (row) => (
              <>
                <Name value={row.policy} /> {row.inline && <Badge>Inline</Badge>}
              </>
            ),
          },
          { header: "From", cell: (row) => <Name value={source(row)} /> },
          { header: "Result", cell: (row) => <Effect finding={row} /> },
          { header: "Statement", align: "right", cell: (row) => row.statement ?? "–", hideOnPhone: true },
        ]}
        empty={<NoRows>No policy applies to this request.</NoRows>}
      />
    </Card>
  );
}

export function Verdict({ question, decision }: { question: Question; decision: Decision }) {
  const finding = decidingFinding(decision);
  const bucket = bucketOf(question);
  const { allowed, why, missingKeys = [] } = decision;
  return (
    <>
      <Notice tone={allowed ? "ok" : "danger"} title={allowed ? "Allowed" : "Denied"}>
        <Name wrap value={reasonFor(decision, finding)} />
      </Notice>
      {why?.startsWith("it belongs to another account") && (
        <Notice title="A user's own policy cannot open another account's bucket">
          Allow the user in <a href={href(["buckets", bucket, "access"])}>the bucket's policy</a> too, or{" "}
          <a href={href(["access", "users"], { create: 1, bucket })}>create a user in the bucket's account</a>.
        </Notice>
      )}
      {missingKeys.length > 0 && (
        <Notice title="The result may depend on conditions">
          <Name wrap value={`The policies test ${missingKeys.join(", ")}. Add the values under Conditions.`} />
        </Notice>
      )}
      {finding?.statement && <Statement finding={finding} question={question} />}
      {isOperator() ? (
        <Findings findings={decision.policies} />
      ) : (
        <p class="muted small">
          If the bucket belongs to another account, that account must allow the request too. Its rules are not simulated.
        </p>
      )}
    </>
  );
}
