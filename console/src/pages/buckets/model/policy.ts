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
  Condition?: Record<string, Record<string, string | string[]>>;
}

export type Policy = { Version?: string; Statement?: Statement | Statement[] };
export type Right = "read" | "write";

export interface Grantee {
  id: string;
  arn: string;
}

/** `rights` hold in the whole bucket. */
export type Grant = Grantee & { rights: Right[]; folders: Map<string, Set<Right>> };

export const POLICY: Format<Policy> = {
  subresource: "policy",
  parse: parseObject,
  // Only a conditional save keeps a deleted user's grant from a new user of that name. The forms check their own grants themselves.
  needsRevision: (policy) => statementsOf(policy).some((statement) => statement.Principal !== "*" && !grantOf(statement)),
  print: (policy) => (isSame(policy, {}) || isSame(policy.Statement, []) ? undefined : JSON.stringify(policy)),
};

export const RIGHTS: Right[] = ["read", "write"];
const SID_PREFIX = { read: "CairnAllowRead", write: "CairnAllowWrite" };
const GRANT_SID = /^CairnAllow(?:(Read|Write)|Folder(Read|List|Write)[0-9a-f]{16})(AIDA.*)$/;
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

/** The folder that a statement of `cairn bucket allow --prefix` applies to. */
function grantedFolder({ Resource, Condition }: Statement): string {
  const listed = listOf(Condition?.StringLike?.["s3:prefix"])[0];
  const pattern = listed ?? (listOf(Resource).at(-1) ?? "").replace(/^[^/]*\//, "");
  return pattern.replace(/\*$/, "");
}

/**
 * Undefined for a statement that was written by hand, or that someone has extended to further users. The forms show and remove the grants
 * for a folder, but do not write them.
 */
export function grantOf(statement: Statement): (Grantee & { right: Right; folder?: string }) | undefined {
  const [, kind, folderKind, id] = GRANT_SID.exec(statement.Sid ?? "") ?? [];
  const [arn, other] = allowedPrincipals(statement);
  if (!id || !arn || other) return undefined;
  return { id, arn, right: (kind ?? folderKind) === "Write" ? "write" : "read", folder: folderKind && grantedFolder(statement) };
}

export function grantsOf(statements: Statement[]): Grant[] {
  const grants = new Map<string, Grant>();
  for (const { id, arn, right, folder } of statements.flatMap((statement) => grantOf(statement) ?? [])) {
    const grant: Grant = grants.get(id) ?? { id, arn, rights: [], folders: new Map() };
    if (folder === undefined) grant.rights.push(right);
    else grant.folders.set(folder, new Set(grant.folders.get(folder)).add(right));
    grants.set(id, grant);
  }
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
    const grant = grantOf(statement);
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
