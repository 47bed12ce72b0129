import { plural } from "../../../lib/format";
import { conditionsOf, type Filter, filterOf, numberOf, onlyIf, type Status, statusOf } from "./drafts";
import { xmlFormat } from "./formats";

type When = { Days?: number; Date?: string };
type WhenOld = { NoncurrentDays?: number; NewerNoncurrentVersions?: number };

export interface LifecycleRule {
  ID?: string;
  Status: Status;
  Prefix?: string;
  Filter?: Filter;
  Expiration?: When & { ExpiredObjectDeleteMarker?: boolean; ExpiredObjectAllVersions?: boolean };
  Transitions?: (When & { StorageClass: string })[];
  NoncurrentVersionExpiration?: WhenOld;
  NoncurrentVersionTransitions?: (WhenOld & { StorageClass: string })[];
  AbortIncompleteMultipartUpload?: { DaysAfterInitiation: number };
}

export type Lifecycle = { Rules?: LifecycleRule[] };
export type LifecycleDraft = ReturnType<typeof toDraft>;

export const LIFECYCLE = xmlFormat<Lifecycle>("lifecycle", "LifecycleConfiguration", {
  Rule: "Rules[]",
  Transition: "Transitions[]",
  NoncurrentVersionTransition: "NoncurrentVersionTransitions[]",
  "And/Tag": "Tags[]",
});

function toDraft(rule: LifecycleRule) {
  const old = rule.NoncurrentVersionExpiration;
  const transition = rule.Transitions?.[0];
  return {
    id: rule.ID ?? "",
    status: statusOf(rule.Status === "Enabled"),
    prefix: conditionsOf(rule).Prefix ?? "",
    tags: [...(conditionsOf(rule).Tags ?? [])],
    expires: rule.Expiration?.Days !== undefined,
    expireDays: String(rule.Expiration?.Days ?? 30),
    expiresOld: old !== undefined,
    oldDays: String(old?.NoncurrentDays ?? 30),
    keptVersions: String(old?.NewerNoncurrentVersions ?? ""),
    removesMarkers: rule.Expiration?.ExpiredObjectDeleteMarker === true,
    moves: transition !== undefined,
    moveDays: String(transition?.Days ?? 30),
    storageClass: transition?.StorageClass ?? "",
    aborts: rule.AbortIncompleteMultipartUpload !== undefined,
    abortDays: String(rule.AbortIncompleteMultipartUpload?.DaysAfterInitiation ?? 7),
  };
}

function fromDraft(draft: LifecycleDraft): LifecycleRule {
  return {
    ID: draft.id,
    Status: draft.status,
    Filter: filterOf(draft.prefix, draft.tags),
    Expiration: draft.expires ? { Days: Number(draft.expireDays) } : onlyIf(draft.removesMarkers, { ExpiredObjectDeleteMarker: true }),
    Transitions: onlyIf(draft.moves, [{ Days: Number(draft.moveDays), StorageClass: draft.storageClass }]),
    NoncurrentVersionExpiration: onlyIf(draft.expiresOld, {
      NoncurrentDays: Number(draft.oldDays),
      NewerNoncurrentVersions: numberOf(draft.keptVersions),
    }),
    AbortIncompleteMultipartUpload: onlyIf(draft.aborts, { DaysAfterInitiation: Number(draft.abortDays) }),
  };
}

export const lifecycleMapping = { toDraft, fromDraft };

function describeWhen(when: When): string {
  return when.Date ? `from ${when.Date.slice(0, 10)}` : `after ${plural(when.Days ?? 0, "day")}`;
}

function describeWhenOld({ NoncurrentDays: days, NewerNoncurrentVersions: kept }: WhenOld): string {
  return `${days ? ` after ${plural(days, "day")}` : ""}${kept ? `, except the newest ${kept}` : ""}`;
}

export function describeActions(rule: LifecycleRule): string[] {
  const { Expiration: expiration = {}, NoncurrentVersionExpiration: old, AbortIncompleteMultipartUpload: abort } = rule;
  const objects = expiration.ExpiredObjectAllVersions ? "objects with all their versions" : "objects";
  return [
    ...(rule.Transitions ?? []).map((move) => `Move to ${move.StorageClass} ${describeWhen(move)}`),
    onlyIf(expiration.Days ?? expiration.Date, `Delete ${objects} ${describeWhen(expiration)}`),
    ...(rule.NoncurrentVersionTransitions ?? []).map((move) => `Move old versions to ${move.StorageClass}${describeWhenOld(move)}`),
    old && `Delete old versions${describeWhenOld(old)}`,
    onlyIf(expiration.ExpiredObjectDeleteMarker, "Remove leftover delete markers"),
    abort && `Abort unfinished uploads after ${plural(abort.DaysAfterInitiation, "day")}`,
  ].filter((line) => line !== undefined);
}
