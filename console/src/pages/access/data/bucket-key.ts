// Finds the KMS key that a bucket's users need.
import { hasStatus, s3Xml } from "../../../api";
import { toast } from "../../../ui";
import { fullAlias, keyStore } from "./kms";
import { ROOT_ACCOUNT } from "./model";

async function bucketKeyName(bucket: string): Promise<string> {
  try {
    return (await s3Xml("GET", { bucket, query: { encryption: "" } })).text("Rule/ApplyServerSideEncryptionByDefault/KMSMasterKeyID");
  } catch (error) {
    if (hasStatus(error, 403, 404)) return "";
    throw error;
  }
}

/** A policy must name a key by its ARN, but a bucket may name it by an alias of its own account or of root's. */
export async function bucketKeyArn(bucket: string, owner: string | undefined): Promise<string | undefined> {
  const name = await bucketKeyName(bucket);
  if (!name || name.endsWith("aws/s3")) return undefined;
  if (name.includes(":key/")) return name;
  const alias = fullAlias(name.slice(name.lastIndexOf(":") + 1));
  const keys = (
    await keyStore()
      .list()
      .catch(() => [])
  ).filter((key) => key.id === name || key.aliases.includes(alias));
  const key = keys.find(({ account }) => account === owner) ?? keys.find(({ account }) => account === ROOT_ACCOUNT);
  if (!key) toast(`The bucket uses the KMS key ${name}, which you cannot look up. Its use must be allowed separately.`, "danger");
  return key?.arn;
}
