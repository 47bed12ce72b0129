import { conditionsOf, type Filter, filterOf, onlyIf, type Status, statusOf } from "./drafts";
import { xmlFormat } from "./formats";

type Toggle = { Status: Status };

export interface ReplicationRule {
  ID?: string;
  Priority?: number;
  Status: Status;
  Prefix?: string;
  Filter?: Filter;
  Destination: { Bucket: string; EncryptionConfiguration?: { ReplicaKmsKeyID?: string } };
  ExistingObjectReplication?: Toggle;
  DeleteMarkerReplication?: Toggle;
  DeleteReplication?: Toggle;
  SourceSelectionCriteria?: { ReplicaModifications?: Toggle; SseKmsEncryptedObjects?: Toggle };
}

export type Replication = { Role?: string; Rules?: ReplicationRule[] };
export type ReplicationDraft = ReturnType<typeof toDraft>;

export const REPLICATION = xmlFormat<Replication>("replication", "ReplicationConfiguration", { Rule: "Rules[]", "And/Tag": "Tags[]" });

function isOn(toggle: Toggle | undefined): boolean {
  return toggle?.Status === "Enabled";
}

function toDraft(rule: ReplicationRule) {
  const [remote = "", bucket = ""] = rule.Destination.Bucket.split(":").slice(-2);
  const hasImpliedMarkers = !rule.Filter && !rule.DeleteMarkerReplication;
  return {
    id: rule.ID ?? "",
    status: statusOf(isOn(rule)),
    priority: String(rule.Priority ?? 0),
    prefix: conditionsOf(rule).Prefix ?? "",
    tags: [...(conditionsOf(rule).Tags ?? [])],
    remote,
    bucket,
    kmsKey: rule.Destination.EncryptionConfiguration?.ReplicaKmsKeyID ?? "",
    existing: isOn(rule.ExistingObjectReplication),
    markers: hasImpliedMarkers || isOn(rule.DeleteMarkerReplication),
    deletes: isOn(rule.DeleteReplication),
    twoWay: isOn(rule.SourceSelectionCriteria?.ReplicaModifications),
  };
}

function fromDraft(draft: ReplicationDraft): ReplicationRule {
  const on: Toggle = { Status: "Enabled" };
  return {
    ID: draft.id || undefined,
    Priority: Number(draft.priority),
    Status: draft.status,
    Filter: filterOf(draft.prefix, draft.tags),
    Destination: {
      Bucket: `arn:cairn:replication::${draft.remote}:${draft.bucket}`,
      EncryptionConfiguration: onlyIf(draft.kmsKey, { ReplicaKmsKeyID: draft.kmsKey }),
    },
    ExistingObjectReplication: onlyIf(draft.existing, on),
    DeleteMarkerReplication: { Status: statusOf(draft.markers) },
    DeleteReplication: onlyIf(draft.deletes, on),
    SourceSelectionCriteria: onlyIf(draft.twoWay || draft.kmsKey, {
      ReplicaModifications: onlyIf(draft.twoWay, on),
      SseKmsEncryptedObjects: onlyIf(draft.kmsKey, on),
    }),
  };
}

export const replicationMapping = { toDraft, fromDraft };
