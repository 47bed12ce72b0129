// The statements that the forms write. Grants must match those of tools/cli/objects/grant_statement.c.
import { folderPattern } from "../../access/data/policy-text";
import { isSame } from "./drafts";
import { type Format, parseObject } from "./formats";

export interface Statement {
  Sid?: string;
  Effect: string;
  Principal?: "*" | { AWS?: string | string[] };
  NotPrincipal?: Statement["Principal"];
  Action?: string | string[];
  Resource?: string | string[];
  Condition?: object;
}

export type Policy = { Version?: string; Statement?: Statement | Statement[] };
export type Right = "read" | "write";

export interface Grantee {
  id: string;
  arn: string;
}

export type Grant = Grantee & { rights: Right[] };

export const POLICY: Format<Policy> = {
  subresource: "policy",
  parse: parseObject,
  // Only a conditional save keeps a deleted user's grant from a new user of that name. The forms check their own grants themselves.
  needsRevision: (policy) => statementsOf(policy).some((statement) => statement.Principal !== "*" && !grantOf(statement)),
  print: (policy) => (isSame(policy, {}) || isSame(policy.Statement, []) ? undefined : JSON.stringify(policy)),
};

export const RIGHTS: Right[] = ["read", "write"];
const SID_PREFIX = { read: "CairnAllowRead", write: "CairnAllowWrite" };
const ACTIONS = {
  read: [
    "s3:GetObject",
    "s3:GetObjectVersion",
    "s3:GetObjectTagging",
    "s3:GetObjectVersionTagging",
    "s3:GetObjectAttributes",
    "s3:ListBucket",
    "s3:ListBucketVersions",
    "s3:GetBucketLocation",
    "s3:GetBucketVersioning",
  ],
  write: [
    "s3:PutObject",
    "s3:DeleteObject",
    "s3:PutObjectTagging",
    "s3:DeleteObjectTagging",
    "s3:AbortMultipartUpload",
    "s3:ListMultipartUploadParts",
    "s3:ListBucketMultipartUploads",
    "s3:GetBucketLocation",
  ],
};

function listOf<T>(value: T | T[] | undefined): T[] {
  if (value === undefined) return [];
  return Array.isArray(value) ? value : [value];
}

export function bucketArn(bucket: string): string {
  return `arn:aws:s3:::${bucket}`;
}

export function userName(arn: string): string {
  return arn.slice(arn.lastIndexOf("/") + 1);
}

export function statementsOf(policy: Policy): Statement[] {
  return listOf(policy.Statement);
}

/** An existing policy keeps its Version, or the lack of one, because that decides whether variables are expanded. */
export function withStatements(policy: Policy, statements: Statement[]): Policy {
  return { ...(policy.Statement ? policy : { Version: "2012-10-17" }), Statement: statements };
}

function allowedPrincipals({ Effect, Principal }: Statement): string[] {
  return Effect === "Allow" ? listOf(Principal === "*" ? Principal : Principal?.AWS) : [];
}

export function allowsPrincipal(statement: Statement, arn: string): boolean {
  return allowedPrincipals(statement).some((named) => named.toLowerCase() === arn.toLowerCase());
}

/** Undefined for a statement that was written by hand, or that someone has extended to further users. */
export function grantOf(statement: Statement): (Grantee & { right: Right }) | undefined {
  const sid = statement.Sid ?? "";
  const right = RIGHTS.find((name) => sid.startsWith(`${SID_PREFIX[name]}AIDA`));
  const [arn, other] = allowedPrincipals(statement);
  return right && arn && !other ? { id: sid.slice(SID_PREFIX[right].length), arn, right } : undefined;
}

/** Also recognizes the statements of `cairn bucket allow --prefix`, which the forms remove but do not write. */
export function anyGrantOf(statement: Statement): ReturnType<typeof grantOf> {
  const [, kind, id] = /^CairnAllowFolder(Read|List|Write)[0-9a-f]{16}(AIDA.*)$/.exec(statement.Sid ?? "") ?? [];
  return grantOf(id ? { ...statement, Sid: SID_PREFIX[kind === "Write" ? "write" : "read"] + id } : statement);
}

export function grantsOf(statements: Statement[], recognize = grantOf): Grant[] {
  const grants = new Map<string, Grant>();
  for (const { id, arn, right } of statements.flatMap((statement) => recognize(statement) ?? []))
    grants.set(id, { id, arn, rights: [...(grants.get(id)?.rights ?? []), right] });
  return [...grants.values()];
}

export function withRights(statements: Statement[], bucket: string, user: Grantee, rights: Right[]): Statement[] {
  const wanted = rights.map((right) => ({
    Sid: SID_PREFIX[right] + user.id,
    Effect: "Allow",
    Principal: { AWS: user.arn },
    Action: ACTIONS[right],
    Resource: [bucketArn(bucket), `${bucketArn(bucket)}/*`],
  }));
  return [...statements, ...wanted.filter(({ Sid }) => !statements.some((old) => old.Sid === Sid && old.Effect === "Allow"))];
}

export function withoutRights(statements: Statement[], user: Grantee, rights: Right[]): Statement[] {
  return statements.filter((statement) => {
    const grant = anyGrantOf(statement);
    return grant?.id !== user.id || !rights.includes(grant.right);
  });
}

/** Wildcards in the prefix are escaped, or they would publish more than was asked for. */
export function publicStatement(bucket: string, prefix: string): Statement {
  return { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: `${bucketArn(bucket)}/${folderPattern(prefix)}` };
}

export function describeStatement(statement: Statement): { actions: string; resources: string[] } {
  const actions = listOf(statement.Action).map((action) => (action === "s3:GetObject" ? "Download" : action));
  const resources = listOf(statement.Resource).map((arn) => arn.replace(bucketArn(""), ""));
  return {
    actions: `${actions.join(", ") || "Everything, with exceptions"}${statement.Condition ? " (under conditions)" : ""}`,
    resources: resources.length > 0 ? resources : ["Everything, with exceptions"],
  };
}
