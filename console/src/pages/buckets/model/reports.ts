// Access logs and inventories: the two settings that make the server write into another bucket.
import { type Mapping, onlyIf } from "./drafts";
import { type Format, xmlFormat } from "./formats";
import { bucketArn } from "./policy";

export interface Logging {
  LoggingEnabled?: { TargetBucket: string; TargetPrefix?: string; TargetObjectKeyFormat?: object };
}

export interface LoggingDraft {
  isOn: boolean;
  bucket: string;
  prefix: string;
  keyFormat: object | undefined;
}

export const LOGGING = xmlFormat<Logging>("logging", "BucketLoggingStatus", {}, { isDeletable: false });

export const loggingMapping: Mapping<Logging, LoggingDraft> = {
  toDraft: ({ LoggingEnabled: target }) => ({
    isOn: target !== undefined,
    bucket: target?.TargetBucket ?? "",
    prefix: target?.TargetPrefix ?? "",
    keyFormat: target?.TargetObjectKeyFormat,
  }),
  fromDraft: ({ isOn, bucket, prefix, keyFormat }) => ({
    LoggingEnabled: onlyIf(isOn, { TargetBucket: bucket, TargetPrefix: prefix, TargetObjectKeyFormat: keyFormat }),
  }),
};

export interface Inventory {
  Id: string;
  IsEnabled: boolean;
  Destination: { S3BucketDestination: { AccountId?: string; Bucket: string; Format: string; Prefix?: string; Encryption?: object } };
  Filter?: { Prefix: string };
  IncludedObjectVersions: string;
  OptionalFields?: { Fields?: string[] };
  Schedule: { Frequency: string };
}

export type InventoryDraft = ReturnType<typeof inventoryDraft>;

export const INVENTORY_NAMES = { Field: "Fields[]" };

export function inventoryFormat(id: string): Format<Partial<Inventory>> {
  return { ...xmlFormat("inventory", "InventoryConfiguration", INVENTORY_NAMES), id };
}

export function destinationOf(inventory: Inventory): string {
  return inventory.Destination.S3BucketDestination.Bucket.replace(bucketArn(""), "");
}

function inventoryDraft(inventory: Inventory) {
  const destination = inventory.Destination.S3BucketDestination;
  return {
    id: inventory.Id,
    isEnabled: inventory.IsEnabled,
    prefix: inventory.Filter?.Prefix ?? "",
    hasAllVersions: inventory.IncludedObjectVersions === "All",
    frequency: inventory.Schedule.Frequency,
    columns: inventory.OptionalFields?.Fields ?? [],
    bucket: destinationOf(inventory),
    account: destination.AccountId ?? "",
    destinationPrefix: destination.Prefix ?? "",
    format: destination.Format,
    encryption: destination.Encryption,
  };
}

export const inventoryMapping: Mapping<Inventory, InventoryDraft> = {
  toDraft: inventoryDraft,
  fromDraft: (draft) => ({
    Id: draft.id,
    IsEnabled: draft.isEnabled,
    Destination: {
      S3BucketDestination: {
        AccountId: draft.account || undefined,
        Bucket: bucketArn(draft.bucket),
        Format: draft.format,
        Prefix: draft.destinationPrefix || undefined,
        Encryption: draft.encryption,
      },
    },
    Filter: onlyIf(draft.prefix, { Prefix: draft.prefix }),
    IncludedObjectVersions: draft.hasAllVersions ? "All" : "Current",
    OptionalFields: onlyIf(draft.columns.length, { Fields: draft.columns }),
    Schedule: { Frequency: draft.frequency },
  }),
};
