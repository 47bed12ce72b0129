// KMS keys: those of all accounts through the admin API, or the account's own through the KMS API.
import { ApiError, admin, config, kms, sha256Hex } from "../../../api";
import { asError } from "../../../lib";
import { type StoredDocument, toast } from "../../../ui";
import { isKmsOperator } from "./rights";

export interface KmsKey {
  id: string;
  arn: string;
  account: string;
  aliases: string[];
  description: string;
  state: string;
  created?: string | number;
  deletion?: string | number | null;
  rotate_days?: number | null;
  next_rotation?: string | number | null;
  versions?: number;
  service?: string | null;
  remote_key?: string | null;
}

/** The admin API's word for each change, with the KMS action and its parameter for a number of days. */
const CHANGES = {
  enable: ["EnableKey"],
  disable: ["DisableKey"],
  "schedule-delete": ["ScheduleKeyDeletion", "PendingWindowInDays"],
  "cancel-delete": ["CancelKeyDeletion"],
  rotate: ["RotateKeyOnDemand"],
  "rotate-every": ["EnableKeyRotation", "RotationPeriodInDays"],
  "rotate-never": ["DisableKeyRotation"],
} as const;
export type KeyChange = keyof typeof CHANGES;

interface KeyStore {
  list(): Promise<KmsKey[]>;
  show(id: string): Promise<KmsKey>;
  create(key: { alias: string; description: string; account?: string; service?: string; remote_key?: string }): Promise<string>;
  change(id: string, change: KeyChange, days?: number): Promise<{ default_of_buckets?: string[] | null }>;
  addAlias(key: KmsKey, alias: string): Promise<unknown>;
  removeAlias(key: KmsKey, alias: string): Promise<unknown>;
  readPolicy(id: string): Promise<StoredDocument>;
  writePolicy(id: string, document: StoredDocument): Promise<unknown>;
}

export const fullAlias = (name: string) => `alias/${name.replace(/^alias\//, "")}`;
export const keyName = (key: KmsKey) => key.aliases[0]?.replace(/^alias\//, "") ?? key.id;
/** Cairn manages an account's default key itself. */
export const isDefaultKey = (key: KmsKey) => key.aliases.includes("alias/aws/s3");

const documentFrom = (text: string) => ({ text, revision: sha256Hex(text) });
const aliasTaken = () => new Error("The account already has a key with this alias. Choose a different one.");

const adminKeys: KeyStore = {
  list: () => admin.list("kms/keys", "keys"),
  show: (name) => admin.get("kms/keys/show", { name }),
  create: async (key) => (await admin.post("kms/keys", { ...key, region: config().region })).id,
  change: (key, action, days) => admin.post("kms/keys/change", { key, action, days }),

  async addAlias({ id, account }, alias) {
    // The route would take the alias away from the other key.
    if ((await this.list()).some((key) => key.account === account && key.aliases.includes(alias))) throw aliasTaken();
    await admin.post("kms/aliases", { key: id, alias, account });
  },

  removeAlias: ({ account }, alias) => admin.post("kms/aliases/remove", { alias, account }),
  readPolicy: async (name) => documentFrom((await admin.get("kms/keys/show", { name })).policy),
  writePolicy: (key, { text, revision }) => admin.post("kms/keys/change", { key, action: "policy", policy: text, if_revision: revision }),
};

type Alias = { AliasName: string; TargetKeyId: string };
type Described = {
  KeyMetadata: Record<"KeyId" | "Arn" | "AWSAccountId" | "Description" | "KeyState", string> & {
    CreationDate: number;
    DeletionDate?: number;
  };
};

async function listAll<T>(field: "Keys" | "Aliases"): Promise<T[]> {
  const items: T[] = [];
  let marker: string | undefined;
  do {
    const page = await kms<Record<typeof field, T[]> & { NextMarker?: string }>(`List${field}`, { Marker: marker });
    items.push(...page[field]);
    marker = page.NextMarker;
  } while (marker);
  return items;
}

const aliasesOf = (id: string, aliases: Alias[]) => aliases.filter((alias) => alias.TargetKeyId === id).map((alias) => alias.AliasName);

async function describe(KeyId: string, aliases: Alias[]): Promise<KmsKey> {
  const key = (await kms<Described>("DescribeKey", { KeyId })).KeyMetadata;
  return {
    id: key.KeyId,
    arn: key.Arn,
    account: key.AWSAccountId,
    aliases: aliasesOf(key.KeyId, aliases),
    description: key.Description,
    state: key.KeyState === "PendingDeletion" ? "pending-deletion" : key.KeyState.toLowerCase(),
    created: key.CreationDate * 1000,
    deletion: key.DeletionDate && key.DeletionDate * 1000,
  };
}

/** One key's policy may shut the user out, which must not hide the other keys. */
async function describeListed(id: string, arn: string, aliases: Alias[]): Promise<KmsKey> {
  try {
    return await describe(id, aliases);
  } catch (error) {
    if (!(error instanceof ApiError && error.code === "AccessDeniedException")) throw error;
    return { id, arn, account: arn.split(":")[4] ?? "", aliases: aliasesOf(id, aliases), description: "", state: "hidden" };
  }
}

const accountKeys: KeyStore = {
  async list() {
    const [keys, aliases] = await Promise.all([listAll<{ KeyId: string; KeyArn: string }>("Keys"), listAll<Alias>("Aliases")]);
    return Promise.all(keys.map((key) => describeListed(key.KeyId, key.KeyArn, aliases)));
  },

  async show(KeyId) {
    const key = await describe(KeyId, await listAll("Aliases"));
    const rotation = await kms<{ RotationPeriodInDays?: number; NextRotationDate?: number }>("GetKeyRotationStatus", { KeyId });
    return {
      ...key,
      rotate_days: rotation.RotationPeriodInDays,
      next_rotation: rotation.NextRotationDate && rotation.NextRotationDate * 1000,
    };
  },

  async create({ alias, description }) {
    // A key that was created in vain would take a week to delete.
    if ((await listAll<Alias>("Aliases")).some(({ AliasName }) => AliasName === alias)) throw aliasTaken();
    const id = (await kms<Described>("CreateKey", { Description: description })).KeyMetadata.KeyId;
    await kms("CreateAlias", { AliasName: alias, TargetKeyId: id }).catch((error) =>
      toast(`The key was created without its alias. ${asError(error).message}`, "danger"),
    );
    return id;
  },

  change(KeyId, change, days) {
    const [action, parameter] = CHANGES[change];
    return kms(action, { KeyId, ...(parameter && { [parameter]: days }) });
  },

  addAlias: ({ id }, AliasName) => kms("CreateAlias", { AliasName, TargetKeyId: id }),
  removeAlias: (_, AliasName) => kms("DeleteAlias", { AliasName }),
  readPolicy: async (KeyId) => documentFrom((await kms<{ Policy: string }>("GetKeyPolicy", { KeyId })).Policy),

  writePolicy: (KeyId, { text, revision }) =>
    kms("PutKeyPolicy", { KeyId, Policy: text, IfRevision: revision }).catch((error) => {
      // KMS reports every refusal as 400, and the editor recognizes a conflict by its status.
      throw error.code === "PreconditionFailedException" ? new ApiError(412, error.code, error.message) : error;
    }),
};

export function keyStore(): KeyStore {
  return isKmsOperator() ? adminKeys : accountKeys;
}
