// Composes and takes apart policy documents. Nothing here calls the server.

export interface Grant {
  bucket: string;
  folder: string;
  level: "read-write" | "read" | "upload";
}

const READ = ["s3:GetObject", "s3:GetObjectVersion", "s3:GetObjectTagging", "s3:GetObjectVersionTagging", "s3:GetObjectAttributes"];
const UPLOAD = ["s3:PutObject", "s3:PutObjectTagging", "s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"];
const OBJECT_ACTIONS = { read: READ, upload: UPLOAD, "read-write": [...READ, ...UPLOAD, "s3:DeleteObject", "s3:DeleteObjectTagging"] };

export function policyText(statements: object[]): string {
  return JSON.stringify({ Version: "2012-10-17", Statement: statements }, null, 2);
}

export const OWN_KEYS_POLICY = { id: "own-keys", text: policyText([{ Effect: "Allow", Action: "cairn:OwnKeyWrite", Resource: "*" }]) };

/** The prefix of a folder that somebody typed. People write /www for www/, though keys do not begin with a slash. */
export function typedFolder(text: string): string {
  const folder = text.trim().replace(/^(\.?\/)+/, "");
  return folder === "" || folder.endsWith("/") ? folder : `${folder}/`;
}

/** A slash alone would stand for the whole bucket, which must be chosen on purpose. */
export function folderError(text: string): string | false {
  return text !== "" && typedFolder(text) === "" && "Enter the name of a folder, such as downloads/.";
}

/** Matches the keys in the folder and no others, even if its name has characters that a policy reads as wildcards or variables. */
export function folderPattern(folder: string): string {
  const literal = folder.replace(/[*?$]/g, (character) => `\${${character}}`);
  return literal === "" || literal.endsWith("/") ? `${literal}*` : `${literal}/*`;
}

export function keyUseStatement(kmsKey: string): object {
  const Condition = { StringLike: { "kms:ViaService": "s3.*" } };
  return { Sid: "Encryption", Effect: "Allow", Action: ["kms:GenerateDataKey", "kms:Decrypt"], Resource: kmsKey, Condition };
}

/** `kmsKey` is the ARN of the key that encrypts the bucket's objects. */
export function grantText({ bucket, folder, level }: Grant, kmsKey?: string): string {
  const arn = `arn:aws:s3:::${bucket}`;
  const pattern = folderPattern(typedFolder(folder));
  const statements: object[] = [];
  const allow = (Sid: string, Action: string[], Resource: string, StringLike?: object) =>
    statements.push({ Sid, Effect: "Allow", Action, Resource, Condition: StringLike && { StringLike } });
  allow("Objects", OBJECT_ACTIONS[level], `${arn}/${pattern}`);
  allow("Bucket", ["s3:GetBucketLocation", "s3:GetBucketVersioning"], arn);
  if (level !== "upload")
    allow(
      "Listing",
      ["s3:ListBucket", "s3:ListBucketVersions", "s3:ListBucketMultipartUploads"],
      arn,
      folder ? { "s3:prefix": pattern } : undefined,
    );
  if (kmsKey) statements.push(keyUseStatement(kmsKey));
  return policyText(statements);
}

/** Statements are numbered from 1, and a single one need not be in an array. */
export function statementText(policy: string, number: number): string | undefined {
  return JSON.stringify([JSON.parse(policy).Statement].flat()[number - 1], null, 2);
}

/** Reads lines of KEY=VALUE. A key that is repeated has several values. */
export function parseContext(text: string): Map<string, string[]> {
  const context = new Map<string, string[]>();
  for (const line of text.split("\n").filter((line) => line.trim())) {
    const at = line.indexOf("=");
    if (at < 1) throw new Error(`Write each condition as KEY=VALUE. “${line}” does not have that form.`);
    const key = line.slice(0, at).trim();
    context.set(key, [...(context.get(key) ?? []), line.slice(at + 1).trim()]);
  }
  return context;
}

const NAMED_FOLDER_MAX = 40;

/** Includes the folder, so that the name does not suggest the whole bucket, and a second folder gets another name. */
export function grantName({ bucket, folder, level }: Grant): string {
  const words = folder.slice(0, NAMED_FOLDER_MAX).match(/\w+/g) ?? [];
  return [bucket, ...words, level].join("-");
}
