// Asks the server how it would decide a request, and fetches the policies that its answer names.
import { admin, iam, s3, type XmlElement } from "../../../api";
import { readKeyPolicy } from "./admin-directory";
import type { Decision, Finding } from "./decision";
import { directory } from "./directory";
import { type Holder, type Kind, NOUN, type PolicyPlace, shortName } from "./model";
import { parseContext } from "./policy-text";
import { isOperator } from "./rights";

export interface Question {
  /** A user's name, "role/NAME", "key/KEY", "root", or "-" for an anonymous request. */
  user: string;
  action: string;
  /** An ARN, "BUCKET" or "BUCKET/KEY". */
  resource: string;
  context: string;
}

const resourceOf = ({ resource }: Question) => resource.replace(/^(s3:\/\/|arn:aws:s3:::)/, "") || "*";
export const bucketOf = (question: Question) => resourceOf(question).split("/")[0] ?? "";

function contextParameters(text: string): Record<string, string> {
  const pairs = [...parseContext(text)].flatMap(([key, values], index) => {
    const entry = `ContextEntries.member.${index + 1}`;
    return [[`${entry}.ContextKeyName`, key], ...values.map((value, at) => [`${entry}.ContextKeyValues.member.${at + 1}`, value])];
  });
  return Object.fromEntries(pairs);
}

async function sourceOf(match: XmlElement, holder: Holder, question: Question): Promise<Omit<Finding, "says">> {
  const [type, policy] = [match.text("SourcePolicyType"), match.text("SourcePolicyId")];
  if (type === "resource") return { policy, of: "bucket", name: bucketOf(question) };
  if (type in NOUN) return { policy, of: type as Kind, name: match.text("SourcePolicyHolder"), inline: true };
  // Only a policy that the account may read comes with a statement number. An operator's may have the same name as one of its own.
  const visible = match.one("StatementNumber")
    ? await directory()
        .listPolicies()
        .catch(() => [])
    : [];
  return { policy: visible.find(({ id }) => shortName(id) === policy)?.id ?? policy, of: holder.kind, name: holder.name };
}

async function simulateWithIam(question: Question): Promise<Decision> {
  const holder: Holder = { kind: question.user.startsWith("role/") ? "role" : "user", name: shortName(question.user) };
  const noun = NOUN[holder.kind];
  const answer = await iam("SimulatePrincipalPolicy", {
    PolicySourceArn: (await iam(`Get${noun}`, { [`${noun}Name`]: holder.name })).text(`${noun}/Arn`),
    "ActionNames.member.1": question.action,
    "ResourceArns.member.1": /^s3:/i.test(question.action) ? `arn:aws:s3:::${resourceOf(question)}` : resourceOf(question),
    ...contextParameters(question.context),
  });
  const result = answer.one("EvaluationResults/member") ?? answer;
  const allowed = result.text("EvalDecision") === "allowed";
  const missingKeys = result.all("MissingContextValues/member").map((key) => key.value);
  const match = result.one("MatchedStatements/member");
  if (!match)
    return {
      allowed,
      missingKeys,
      policies: [],
      why: allowed ? "an ACL allows it" : "no policy allows it, or a permissions boundary leaves it out",
    };
  const statement = Number(match.text("StatementNumber")) || undefined;
  return {
    allowed,
    missingKeys,
    policies: [{ ...(await sourceOf(match, holder, question)), says: allowed ? "allow" : "deny", statement }],
  };
}

export async function simulate(question: Question): Promise<Decision> {
  if (!isOperator()) return simulateWithIam(question);
  return admin.post("policies/simulate", {
    ...question,
    resource: resourceOf(question),
    context: Object.fromEntries(parseContext(question.context)),
  });
}

export function placeOf({ policy, of, name, inline }: Finding): PolicyPlace {
  return { id: policy, holder: inline ? { kind: of as Kind, name } : undefined };
}

export async function readFindingPolicy(finding: Finding, question: Question): Promise<string> {
  if (finding.of === "bucket") return (await s3("GET", { bucket: finding.name, query: { policy: "" } })).text();
  if (finding.of === "key") return readKeyPolicy(question.user.slice("key/".length));
  return (await directory().readPolicy(placeOf(finding))).text;
}
