/*
 * Commands of the metadata service: the fields of each, and what stands before them.
 */
#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/checksum.h"
#include "common/base/level.h"
#include "common/base/revision.h"
#include "common/base/storage_class.h"
#include "common/messages/metadata_parts.h"

#include <string.h>

/* ---- parts ---- */

static FIELDS(conditions_values,
    BYTES(meta_conditions, if_match, BYTES_ANY),
    BYTES(meta_conditions, if_none_match, BYTES_ANY),
    UINT(meta_conditions, size),
    UINT(meta_conditions, mtime_s));

static void conditions_encode(struct enc *enc, const void *part)
{
    struct meta_conditions in = *(const struct meta_conditions *)part;
    unsigned flags = (in.if_match.len > 0 ? 1u : 0) | (in.if_none_match.len > 0 ? 2u : 0) | (in.has_size ? 4u : 0) |
                     (in.has_mtime ? 8u : 0);
    in.size = in.has_size ? in.size : 0;
    in.mtime_s = in.has_mtime ? in.mtime_s : 0;
    enc_u8(enc, (uint8_t)flags);
    if (flags != 0) {
        fields_encode(enc, &conditions_values_fields, &in);
    }
}

static void conditions_decode(struct dec *dec, void *part)
{
    struct meta_conditions *ret = part;
    unsigned flags = dec_u8(dec);
    ret->has_size = (flags & 4) != 0;
    ret->has_mtime = (flags & 8) != 0;
    if (flags != 0) {
        fields_decode_part(dec, &conditions_values_fields, ret);
    }
    dec->failed = dec->failed || flags > 15;
}

static const struct fields meta_conditions_fields = { .encode = conditions_encode, .decode = conditions_decode, .least_bytes = 1 };

static FIELDS(meta_version_ref,
    UINT(meta_version_ref, seq),
    U64(meta_version_ref, nonce),
    BOOL(meta_version_ref, null_version));

/* The service decides whether a version has attributes, and what it is to replication: older voters would not read that. */
static void new_row_encode(struct enc *enc, const void *part)
{
    struct meta_row row = *(const struct meta_row *)part;
    row.has_attributes = row.has_time_id = row.is_salvaged = row.is_imported = false;
    row.is_tiered = row.is_archived = row.is_restoring = false;
    row.replication = (struct meta_row_replication){ .alias = 0 };
    meta_row_encode(enc, &row);
}

static void new_row_decode(struct dec *dec, void *part)
{
    struct meta_row *ret = part;
    meta_row_decode(dec, ret);
    const struct meta_row_replication *replication = &ret->replication;
    dec->failed = dec->failed || ret->has_attributes || ret->is_imported || meta_row_has_alias(ret) ||
                  (replication->pending | replication->failed | replication->copied) != 0 || replication->by_rule;
    dec->failed = dec->failed || ret->is_tiered || ret->is_archived || ret->is_restoring;
}

static const struct fields new_row_fields = { .encode = new_row_encode, .decode = new_row_decode, .least_bytes = 13 };

/* The service finds out which documents a bucket has. */
static void new_bucket_encode(struct enc *enc, const void *part)
{
    struct meta_bucket bucket = *(const struct meta_bucket *)part;
    bucket.documents = 0;
    bucket.compresses = false;
    bucket.has_had_one_owner = false;
    meta_bucket_encode(enc, &bucket);
}

static void new_bucket_decode(struct dec *dec, void *part)
{
    struct meta_bucket *ret = part;
    meta_bucket_decode(dec, ret);
    dec->failed = dec->failed || ret->documents != 0 || ret->compresses || ret->has_had_one_owner;
}

static const struct fields new_bucket_fields = { .encode = new_bucket_encode, .decode = new_bucket_decode, .least_bytes = 11 };

/* ---- buckets ---- */

static FIELDS(bucket_create,
    PART_AS(meta_bucket_create, bucket, meta_bucket, new_bucket));
static FIELDS(bucket_delete,
    BYTES(meta_bucket_delete, name, BUCKET_NAME_BYTES_MAX));
static FIELDS(bucket_versioning,
    BYTES(meta_bucket_versioning, name, BUCKET_NAME_BYTES_MAX),
    U8(meta_bucket_versioning, versioning, 0, META_VERSIONING_SUSPENDED));
static FIELDS(bucket_class,
    BYTES(meta_bucket_class, name, BUCKET_NAME_BYTES_MAX),
    U8(meta_bucket_class, class_k, 0, CODE_K_MAX),
    U8(meta_bucket_class, class_m, 0, CODE_M_MAX));
static FIELDS(bucket_lock,
    UINT(meta_bucket_lock_put, bucket_id),
    PART(meta_bucket_lock_put, lock, meta_bucket_lock));
static FIELDS(document_put,
    UINT(meta_document_put, bucket_id),
    PART(meta_document_put, document, meta_document),
    BOOL(meta_document_put, remove));

static FIELDS(quota_put,
    PART(meta_quota_put, quota, meta_quota),
    BOOL(meta_quota_put, remove));
static FIELDS(limits_put, BYTES_IN(meta_limits_put, account, 1, META_ACCOUNT_ID_BYTES), PART(meta_limits_put, limits, meta_limits),
              BOOL(meta_limits_put, remove));
static FIELDS(bucket_user,
    UINT(meta_bucket_user, bucket_id),
    BYTES(meta_bucket_user, user, META_QUOTA_NAME_BYTES_MAX));
static FIELDS(usage_put, ARRAY(meta_usage_put, count, points, META_USAGE_POINTS_MAX, meta_usage_point));

/* ---- objects ---- */

static FIELDS(object_head,
    UINT(meta_object_put, bucket_id),
    BYTES(meta_object_put, key, KEY_BYTES_MAX),
    UINT(meta_object_put, session),
    PART(meta_object_put, conditions, meta_conditions),
    PART_AS(meta_object_put, row, meta_row, new_row),
    PART(meta_object_put, body, meta_body));
static FIELDS(object_put,
    SAME(object_head),
    ARRAY(meta_object_put, extent_count, extents, EXTENT_REFS_MAX, extent),
    UINT(meta_object_put, map_revision));
static FIELDS(object_adopt,
    SAME(object_head), ARRAY(meta_object_put, extent_count, extents, META_COPY_REFS_MAX, extent), UINT(meta_object_put, map_revision));
static FIELDS(adopted_part_refs,
    WHEN(meta_object_put, body.data_kind, META_DATA_PARTS, META_DATA_PARTS),
    ARRAY(meta_object_put, body.ref_count, body.refs, META_COPY_REFS_MAX, extent_ref));
static FIELDS(version_adopt, SAME(object_adopt), PART(meta_object_put, attributes, meta_attributes));
static FIELDS(object_delete,
    UINT(meta_object_delete, bucket_id),
    BYTES(meta_object_delete, key, KEY_BYTES_MAX),
    BOOL(meta_object_delete, has_version),
    PART(meta_object_delete, version, meta_version_ref),
    PART(meta_object_delete, conditions, meta_conditions),
    U64(meta_object_delete, nonce),
    UINT(meta_object_delete, mtime_ms));
static FIELDS(version_set,
    UINT(meta_version_set, bucket_id),
    BYTES(meta_version_set, key, KEY_BYTES_MAX),
    BOOL(meta_version_set, has_version),
    PART(meta_version_set, version, meta_version_ref),
    U8(meta_version_set, parts, 0, 15),
    BOOL(meta_version_set, bypass),
    PART(meta_version_set, attributes, meta_attributes));

static FIELDS(job_put,
    U8(meta_job_put, step, 0, META_JOB_BEGIN),
    PART(meta_job_put, job, meta_job));
static FIELDS(version_expire,
    UINT(meta_version_expire, bucket_id),
    BYTES(meta_version_expire, key, KEY_BYTES_MAX),
    UINT(meta_version_expire, generation),
    U8(meta_version_expire, what, 0, META_EXPIRE_LAST),
    UINT(meta_version_expire, seq),
    U64(meta_version_expire, version_nonce),
    BYTES(meta_version_expire, tags, BYTES_ANY),
    RAW(meta_version_expire, upload_id),
    UINT(meta_version_expire, successor),
    UINT(meta_version_expire, newer),
    U64(meta_version_expire, nonce),
    UINT(meta_version_expire, mtime_ms));

static FIELDS(meta_job_change,
    U8(meta_job_change, action, 0, META_ROW_CLEAR),
    PART(meta_job_change, job, meta_job),
    UINT(meta_job_change, until));
static FIELDS(job_step,
    ARRAY(meta_job_step, count, changes, META_JOB_CHANGES_MAX, meta_job_change),
    UINT(meta_job_step, bucket_id),
    BYTES(meta_job_step, command, BYTES_ANY));
static FIELDS(version_copy,
    UINT(meta_version_copy, source_bucket),
    BYTES(meta_version_copy, source_key, KEY_BYTES_MAX),
    UINT(meta_version_copy, source_seq),
    U64(meta_version_copy, source_nonce),
    UINT(meta_version_copy, bucket_id),
    BYTES(meta_version_copy, key, KEY_BYTES_MAX),
    PART(meta_version_copy, conditions, meta_conditions),
    FLAGS,
    FLAG(meta_version_copy, has_below),
    FLAG(meta_version_copy, moves),
    FLAG(meta_version_copy, keeps_time),
    FLAG(meta_version_copy, or_null),
    UINT(meta_version_copy, below_seq),
    U64(meta_version_copy, nonce),
    UINT(meta_version_copy, mtime_ms),
    BYTES(meta_version_copy, bytes, INLINE_BYTES_MAX),
    BYTES(meta_version_copy, token, META_TOKEN_BYTES));
static FIELDS(version_move,
    UINT(meta_version_move, bucket_id),
    BYTES(meta_version_move, key, KEY_BYTES_MAX),
    UINT(meta_version_move, seq),
    U64(meta_version_move, nonce),
    BYTES(meta_version_move, tags, BYTES_ANY),
    UINT(meta_version_move, offset),
    UINT(meta_version_move, session),
    UINT(meta_version_move, map_revision),
    FLAGS,
    FLAG(meta_version_move, adopted),
    FLAG(meta_version_move, sets_class),
    BYTES(meta_version_move, storage_class, 64),
    ARRAY(meta_version_move, extent_count, extents, 1, extent));
static FIELDS(version_rewrap,
    UINT(meta_version_rewrap, bucket_id),
    BYTES(meta_version_rewrap, key, KEY_BYTES_MAX),
    UINT(meta_version_rewrap, seq),
    U64(meta_version_rewrap, nonce),
    BOOL(meta_version_rewrap, keeps_key),
    BYTES_IN(meta_version_rewrap, before, 1, META_WRAP_BYTES_MAX),
    BYTES_IN(meta_version_rewrap, after, 1, META_WRAP_BYTES_MAX));

static FIELDS(packed,
    BYTES(meta_packed, key, KEY_BYTES_MAX),
    UINT(meta_packed, seq),
    UINT(meta_packed, offset),
    UINT(meta_packed, length));
static FIELDS(objects_pack,
    UINT(meta_objects_pack, bucket_id),
    UINT(meta_objects_pack, session),
    UINT(meta_objects_pack, map_revision),
    PART(meta_objects_pack, extent, extent),
    ARRAY_AS(meta_objects_pack, count, objects, PACKED_OBJECTS_MAX, struct meta_packed, packed));

/* From level 11 on, the `bytes` of each object of a PACK are its version's nonce, little-endian. */
static void pack_nonces_encode(struct enc *enc, const void *in)
{
    const struct meta_objects_pack *pack = in;
    for (uint32_t i = 0; i < pack->count; i++) {
        enc_bytes(enc, pack->objects[i].bytes.len == sizeof(uint64_t) ? pack->objects[i].bytes : SLICE_EMPTY);
    }
}

static void pack_nonces_decode(struct dec *dec, void *part)
{
    const struct meta_objects_pack *pack = part;
    struct meta_packed *objects = (struct meta_packed *)(uintptr_t)pack->objects; /* just decoded into the arena */
    for (uint32_t i = 0; objects != NULL && !dec->failed && i < pack->count; i++) {
        objects[i].bytes = dec_bytes(dec);
        dec->failed = dec->failed || (objects[i].bytes.len != 0 && objects[i].bytes.len != sizeof(uint64_t));
    }
}

static const struct fields pack_nonces_fields = { .encode = pack_nonces_encode, .decode = pack_nonces_decode };

static FIELDS(unpacked_values,
    BYTES(meta_packed, key, KEY_BYTES_MAX),
    UINT(meta_packed, seq),
    UINT(meta_packed, offset),
    BYTES(meta_packed, bytes, INLINE_BYTES_MAX));

static void unpacked_encode(struct enc *enc, const void *in)
{
    fields_encode(enc, &unpacked_values_fields, in);
}

static void unpacked_decode(struct dec *dec, void *part)
{
    struct meta_packed *ret = part;
    fields_decode_part(dec, &unpacked_values_fields, ret);
    ret->length = (uint32_t)ret->bytes.len;
}

static const struct fields unpacked_fields = { .encode = unpacked_encode, .decode = unpacked_decode, .least_bytes = 4 };

static FIELDS(objects_unpack,
    UINT(meta_objects_pack, bucket_id),
    RAW(meta_objects_pack, extent.id.bytes),
    ARRAY_AS(meta_objects_pack, count, objects, PACKED_OBJECTS_MAX, struct meta_packed, unpacked));

/* ---- uploads ---- */

static FIELDS(upload_create,
    UINT(meta_upload_create, bucket_id),
    BYTES(meta_upload_create, key, KEY_BYTES_MAX),
    RAW(meta_upload_create, nonce),
    UINT(meta_upload_create, initiated_ms),
    PART_AS(meta_upload_create, row, meta_row, new_row),
    BYTES(meta_upload_create, headers, BYTES_ANY),
    BYTES(meta_upload_create, user_metadata, BYTES_ANY));
static FIELDS(upload_part,
    UINT(meta_upload_part, bucket_id),
    BYTES(meta_upload_part, key, KEY_BYTES_MAX),
    RAW(meta_upload_part, upload_id),
    UINT(meta_upload_part, session),
    RAW(meta_upload_part, part_id),
    UINT(meta_upload_part, number),
    UINT(meta_upload_part, size),
    UINT(meta_upload_part, mtime_ms),
    BYTES(meta_upload_part, etag_md5, 16),
    PART(meta_upload_part, checksum, meta_checksum),
    BYTES(meta_upload_part, inline_bytes, INLINE_BYTES_MAX),
    ARRAY(meta_upload_part, ref_count, refs, EXTENT_REFS_MAX, extent_ref),
    ARRAY(meta_upload_part, extent_count, extents, EXTENT_REFS_MAX, extent),
    UINT(meta_upload_part, map_revision));
static FIELDS(meta_complete_part,
    UINT(meta_complete_part, number),
    BYTES(meta_complete_part, etag_md5, 16),
    BYTES(meta_complete_part, checksum, CHECKSUM_BYTES_MAX));
static FIELDS(upload_complete,
    UINT(meta_upload_complete, bucket_id),
    BYTES(meta_upload_complete, key, KEY_BYTES_MAX),
    RAW(meta_upload_complete, upload_id),
    U64(meta_upload_complete, nonce),
    UINT(meta_upload_complete, mtime_ms),
    PART(meta_upload_complete, conditions, meta_conditions),
    BYTES(meta_upload_complete, etag, ETAG_BYTES_MAX),
    PART(meta_upload_complete, checksum, meta_checksum),
    UINT(meta_upload_complete, size),
    ARRAY(meta_upload_complete, part_count, parts, PARTS_MAX, meta_complete_part));
static FIELDS(upload_abort,
    UINT(meta_upload_abort, bucket_id),
    BYTES(meta_upload_abort, key, KEY_BYTES_MAX),
    RAW(meta_upload_abort, upload_id));

/* ---- journals ---- */

static FIELDS(meta_origin,
    IMPLIED(meta_origin, given),
    U8(meta_origin, way, 0, META_WAY_COPY),
    BYTES(meta_origin, principal, META_ORIGIN_BYTES_MAX),
    BYTES(meta_origin, address, META_ORIGIN_BYTES_MAX),
    BYTES(meta_origin, request_id, META_ORIGIN_BYTES_MAX),
    BYTES(meta_origin, host_id, META_ORIGIN_BYTES_MAX));
static FIELDS(reader_put,
    UINT(meta_reader_put, bucket_id),
    U8(meta_reader_put, kind, META_READER_FEED, META_READER_REPLICA),
    U8(meta_reader_put, action, 0, META_READER_REMOVE),
    BYTES_IN(meta_reader_put, name, 1, META_READER_NAME_BYTES_MAX),
    UINT(meta_reader_put, id),
    UINT(meta_reader_put, cursor),
    UINT(meta_reader_put, dropped),
    BOOL(meta_reader_put, greeted));
static FIELDS(meta_subscription,
    BYTES_IN(meta_subscription, target, 1, META_READER_NAME_BYTES_MAX),
    BYTES(meta_subscription, filter, META_FILTER_BYTES_MAX));
static FIELDS(notification_put,
    UINT(meta_notification_put, bucket_id),
    BYTES(meta_notification_put, document, META_DOCUMENT_BYTES_MAX),
    BOOL(meta_notification_put, greets),
    ARRAY(meta_notification_put, count, subscriptions, META_SUBSCRIPTIONS_MAX, meta_subscription));
static FIELDS(journal_reads,
    UINT(meta_journal_reads, bucket_id),
    ARRAY(meta_journal_reads, count, reads, META_READS_MAX, meta_change));
static FIELDS(journal_trim,
    UINT(meta_journal_trim, bucket_id),
    UINT(meta_journal_trim, keep_bytes),
    UINT(meta_journal_trim, keep_ms),
    UINT(meta_journal_trim, watch_ms));

/* ---- replication ---- */

static FIELDS(replication_put,
    UINT(meta_replication_put, bucket_id),
    U8(meta_replication_put, what, 0, META_REPLICATION_RETRY),
    U8(meta_replication_put, slots, 0, UINT8_MAX),
    BYTES(meta_replication_put, document, META_DOCUMENT_BYTES_MAX),
    ARRAY(meta_replication_put, count, destinations, META_SLOT_MIRROR, meta_destination));
static FIELDS(meta_mark,
    BYTES_IN(meta_mark, key, 1, KEY_BYTES_MAX),
    UINT(meta_mark, seq),
    U64(meta_mark, nonce),
    UINT(meta_mark, stamp),
    U8(meta_mark, state, 0, META_MARK_FAILED));
static FIELDS(replication_ack,
    UINT(meta_replication_ack, bucket_id),
    BYTES(meta_replication_ack, name, META_READER_NAME_BYTES_MAX),
    UINT(meta_replication_ack, id),
    UINT(meta_replication_ack, cursor),
    UINT(meta_replication_ack, dropped),
    UINT(meta_replication_ack, edition),
    BOOL(meta_replication_ack, walks),
    BYTES(meta_replication_ack, progress, META_PROGRESS_BYTES_MAX),
    ARRAY(meta_replication_ack, count, marks, META_MARKS_MAX, meta_mark));

/* ---- migration ---- */

static FIELDS(object_key, { .kind = FIELD_BYTES, .least = 1, .most = KEY_BYTES_MAX });
static FIELDS(migration_put,
    UINT(meta_migration_put, bucket_id),
    U8(meta_migration_put, step, 0, META_MIGRATION_FINISH_CHECKED),
    BYTES(meta_migration_put, detail, META_MIGRATION_DETAIL_BYTES_MAX),
    BYTES(meta_migration_put, if_revision, REVISION_BYTES_MAX),
    ARRAY_AS(meta_migration_put, key_count, keys, META_ARRIVALS_MAX, struct slice, object_key));
static FIELDS(imported_replica, IMPLIED(meta_replica, is_imported), BYTES(meta_replica, foreign_id, META_FOREIGN_ID_BYTES_MAX));

/* ---- tiers ---- */

static FIELDS(bundle_put,
    U8(meta_bundle_put, step, 0, META_BUNDLE_FORGET),
    RAW(meta_bundle_put, id.bytes),
    U64(meta_bundle_put, tier),
    UINT(meta_bundle_put, bucket_id),
    UINT(meta_bundle_put, bytes),
    BOOL(meta_bundle_put, is_unsure),
    UINT(meta_bundle_put, now_ms),
    UINT(meta_bundle_put, horizon));
static FIELDS(backup_put,
    U8(meta_backup_put, step, 0, META_BACKUP_FORGET),
    BYTES_IN(meta_backup_put, name, 1, META_BACKUP_NAME_BYTES_MAX),
    UINT(meta_backup_put, oldest_index));
static FIELDS(version_restore,
    U8(meta_version_restore, step, 0, META_RESTORE_CANCEL),
    UINT(meta_version_restore, bucket_id),
    BYTES(meta_version_restore, key, KEY_BYTES_MAX),
    UINT(meta_version_restore, seq),
    U64(meta_version_restore, nonce),
    UINT(meta_version_restore, days),
    U8(meta_version_restore, speed, 0, UINT8_MAX),
    UINT(meta_version_restore, until_ms),
    RAW(meta_version_restore, tiered.bytes),
    UINT(meta_version_restore, session),
    UINT(meta_version_restore, map_revision),
    ARRAY(meta_version_restore, extent_count, extents, 1, extent));

/* ---- sessions, extents, garbage ---- */

static FIELDS(session_open,
    RAW(meta_session_open, node.bytes),
    UINT(meta_session_open, opened_ms));
static FIELDS(session_reserve, UINT(meta_session_reserve, session));
static FIELDS(session_close, UINT(meta_session_close, session));
static FIELDS(session_settle, SAME(session_close));
static FIELDS(history_resume, UINT(meta_history_resume, wall_ms));
static FIELDS(history_put,
    U8(meta_history_put, step, META_HISTORY_LEAD, META_HISTORY_SALVAGED),
    UINT(meta_history_put, wall_ms),
    PART(meta_history_put, mark, history_mark),
    RAW(meta_history_put, node.bytes));
static FIELDS(index_fill, UINT(meta_index_fill, limit));

static FIELDS(seq, { .kind = FIELD_UINT64 });
static FIELDS(gc_done, ARRAY_AS(meta_gc_done, count, seqs, GC_DONE_MAX, uint64_t, seq));
static FIELDS(gc_expand, UINT(meta_gc_expand, seq));

static FIELDS(extent_repaired,
    RAW(meta_extent_repaired, id.bytes),
    UINT(meta_extent_repaired, epoch),
    PART(meta_extent_repaired, after, extent),
    UINT(meta_extent_repaired, map_revision));
static FIELDS(extent_moves, PART(meta_extent_moves, after, extent));
static FIELDS(extent_missing,
    RAW(meta_extent_missing, id.bytes),
    UINT(meta_extent_missing, shards));
static FIELDS(extent_upgrade,
    RAW(meta_extent_upgrade, id.bytes),
    UINT(meta_extent_upgrade, epoch),
    U8(meta_extent_upgrade, to.k, 1, CODE_K_MAX),
    U8(meta_extent_upgrade, to.m, 1, CODE_M_MAX),
    U8(meta_extent_upgrade, to.medium, 0, MEDIUM_COUNT - 1),
    BOOL(meta_extent_upgrade, to.as_copies));

/* ---- the cluster ---- */

static FIELDS(site_put, BYTES(meta_site_put, before, 256), BYTES(meta_site_put, after, 256));
static FIELDS(certificate_put, RAW(meta_certificate_put, node.bytes), UINT(meta_certificate_put, expires_ms));
static FIELDS(disk_put, PART(meta_disk_put, disk, meta_disk));
static FIELDS(group_put, PART(meta_group_put, group, meta_group));
static FIELDS(groups_put, ARRAY(meta_groups_put, count, groups, META_GROUPS_PUT_MAX, meta_group));
static FIELDS(group_sweep,
    UINT(meta_group_sweep, group),
    U8(meta_group_sweep, position, 0, GROUP_DISKS_MAX - 1),
    RAW(meta_group_sweep, from.bytes),
    UINT(meta_group_sweep, limit));
static FIELDS(identity_put,
    BYTES(meta_identity_put, access_key, META_IDENTITY_NAME_BYTES_MAX),
    BYTES(meta_identity_put, record, BYTES_ANY),
    BOOL(meta_identity_put, remove));
static FIELDS(identity_set,
    U8(meta_identity_set, step, META_IDENTITY_PUT, META_IDENTITY_INDEXED),
    BYTES(meta_identity_set, name, META_IDENTITY_NAME_BYTES_MAX),
    BYTES(meta_identity_set, record, BYTES_ANY),
    BYTES(meta_identity_set, replaces, META_IDENTITY_NAME_BYTES_MAX),
    PACKED(meta_identity_set, term_count, terms, META_IDENTITY_TERMS_MAX, META_IDENTITY_TERM_BYTES),
    BOOL(meta_identity_set, check),
    UINT(meta_identity_set, revision));
static FIELDS(setting_put,
    BYTES(meta_setting_put, name, 256),
    BYTES(meta_setting_put, value, BYTES_ANY));
static FIELDS(node_put, PART(meta_node_put, node, meta_node));
static FIELDS(token_put, PART(meta_token_put, token, meta_token));
static FIELDS(token_use,
    RAW(meta_token_use, id),
    RAW(meta_token_use, secret_hash),
    U64(meta_token_use, now_ms),
    PART(meta_token_use, node, meta_node));

static const struct {
    const struct fields *fields;
    unsigned level;
} commands[] = {
#define X(type, number, level, message, name) [number] = { &name##_fields, level },
    META_COMMANDS(X)
#undef X
};
#define COMMANDS_END (sizeof(commands) / sizeof(commands[0]))

/* ---- what level 2 adds to commands of level 1 ---- */

/* Programs of level 1 have no name for it, and look for one (`explain`). */
static bool checksum_is_newer(uint8_t algorithm)
{
    return algorithm > CHECKSUM_MD5;
}

static FIELDS(bucket_create_more, ARRAY(meta_bucket_create, document_count, documents, META_DOC_COUNT, meta_document));
static bool bucket_create_says(const struct meta_command *in)
{
    return in->bucket_create.document_count > 0 || in->bucket_create.bucket.lock.enabled;
}

static FIELDS(bucket_delete_more, UINT(meta_bucket_delete, bucket_id));
static bool bucket_delete_says(const struct meta_command *in)
{
    return in->bucket_delete.bucket_id != 0;
}

static FIELDS(bucket_versioning_more, UINT(meta_bucket_versioning, bucket_id));
static bool bucket_versioning_says(const struct meta_command *in)
{
    return in->bucket_versioning.bucket_id != 0;
}

static FIELDS(object_put_more, PART(meta_object_put, attributes, meta_attributes));
static bool object_put_says(const struct meta_command *in)
{
    return meta_attributes_any(&in->object_put.attributes) || checksum_is_newer(in->object_put.body.checksum.algorithm);
}

static bool object_adopt_says(const struct meta_command *in)
{
    return object_put_says(in) || in->object_adopt.extent_count == 0;
}

static FIELDS(object_delete_more, BOOL(meta_object_delete, bypass), IMPLIED(meta_object_delete, lock_time));
static bool object_delete_says(const struct meta_command *in)
{
    return in->object_delete.bypass || in->object_delete.lock_time;
}

static FIELDS(upload_create_more, PART(meta_upload_create, attributes, meta_attributes));
static bool upload_create_says(const struct meta_command *in)
{
    return meta_attributes_any(&in->upload_create.attributes) || checksum_is_newer(in->upload_create.row.checksum_algorithm);
}

static FIELDS(identity_put_more, UINT(meta_identity_put, revision), IMPLIED(meta_identity_put, check));
static bool identity_put_says(const struct meta_command *in)
{
    return in->identity_put.check;
}

static FIELDS(nothing, { .kind = FIELD_END });
static bool upload_part_says(const struct meta_command *in)
{
    return checksum_is_newer(in->upload_part.checksum.algorithm);
}

static bool upload_complete_says(const struct meta_command *in)
{
    return checksum_is_newer(in->upload_complete.checksum.algorithm);
}

/* Where a command says something that level 1 has no place for, or does not know, these fields stand at its end. */
static const struct {
    bool (*says)(const struct meta_command *in);
    const struct fields *fields;
} additions[COMMANDS_END] = {
    [META_CMD_BUCKET_CREATE] = { bucket_create_says, &bucket_create_more_fields },
    [META_CMD_BUCKET_DELETE] = { bucket_delete_says, &bucket_delete_more_fields },
    [META_CMD_BUCKET_VERSIONING] = { bucket_versioning_says, &bucket_versioning_more_fields },
    [META_CMD_OBJECT_PUT] = { object_put_says, &object_put_more_fields },
    [META_CMD_OBJECT_ADOPT] = { object_adopt_says, &object_put_more_fields },
    [META_CMD_OBJECT_DELETE] = { object_delete_says, &object_delete_more_fields },
    [META_CMD_UPLOAD_CREATE] = { upload_create_says, &upload_create_more_fields },
    [META_CMD_UPLOAD_PART] = { upload_part_says, &nothing_fields },
    [META_CMD_UPLOAD_COMPLETE] = { upload_complete_says, &nothing_fields },
    [META_CMD_IDENTITY_PUT] = { identity_put_says, &identity_put_more_fields },
};

/* ---- values that level 4, 6, 7, 9 or 10 was the first to know ---- */

static bool lock_is_newer(const struct meta_bucket_lock *lock)
{
    return lock->event_days > 0 || lock->event_years > 0;
}

static bool has_document(const struct meta_command *in, enum meta_document_kind kind)
{
    bool has = in->type == META_CMD_DOCUMENT_PUT && in->document_put.document.kind == kind;
    for (uint32_t i = 0; in->type == META_CMD_BUCKET_CREATE && i < in->bucket_create.document_count; i++) {
        has = has || in->bucket_create.documents[i].kind == kind;
    }
    return has;
}

static bool job_step_has_duty(const struct meta_command *in)
{
    for (uint32_t i = 0; i < in->job_step.count; i++) {
        if (in->job_step.changes[i].job.kind == META_JOB_DUTY) {
            return true;
        }
    }
    return false;
}

#define COMMAND_TEST(name, condition)                                                                                                      \
    static bool name(const struct meta_command *in)                                                                                        \
    {                                                                                                                                      \
        return (condition);                                                                                                                \
    }
COMMAND_TEST(new_bucket_has_event_lock, lock_is_newer(&in->bucket_create.bucket.lock))
COMMAND_TEST(bucket_has_event_lock, lock_is_newer(&in->bucket_lock.lock))
COMMAND_TEST(version_has_event_hold, in->version_set.attributes.event_hold != META_HOLD_UNSET)
COMMAND_TEST(upload_has_event_hold, in->upload_create.attributes.event_hold != META_HOLD_UNSET)
COMMAND_TEST(object_has_event_hold, in->object_put.attributes.event_hold != META_HOLD_UNSET)
COMMAND_TEST(job_is_duty, in->job_put.job.kind == META_JOB_DUTY)
COMMAND_TEST(upload_is_encrypted, meta_is_envelope(in->upload_create.user_metadata))
COMMAND_TEST(object_is_encrypted, meta_is_envelope(in->object_put.body.user_metadata))

/* Parts and moves need no row: they require an upload or a version that is encrypted already. */
static const struct {
    bool (*applies)(const struct meta_command *in);
    uint16_t level_bit;
} value_levels[COMMANDS_END][2] = {
    [META_CMD_BUCKET_CREATE] = { { new_bucket_has_event_lock, META_COMMAND_LEVEL_4 } },
    [META_CMD_BUCKET_LOCK] = { { bucket_has_event_lock, META_COMMAND_LEVEL_4 } },
    [META_CMD_VERSION_SET] = { { version_has_event_hold, META_COMMAND_LEVEL_4 } },
    [META_CMD_UPLOAD_CREATE] = { { upload_has_event_hold, META_COMMAND_LEVEL_4 }, { upload_is_encrypted, META_COMMAND_LEVEL_10 } },
    [META_CMD_OBJECT_PUT] = { { object_has_event_hold, META_COMMAND_LEVEL_4 }, { object_is_encrypted, META_COMMAND_LEVEL_10 } },
    [META_CMD_OBJECT_ADOPT] = { { object_has_event_hold, META_COMMAND_LEVEL_4 }, { object_is_encrypted, META_COMMAND_LEVEL_10 } },
    [META_CMD_VERSION_ADOPT] = { { object_has_event_hold, META_COMMAND_LEVEL_4 }, { object_is_encrypted, META_COMMAND_LEVEL_10 } },
    [META_CMD_JOB_PUT] = { { job_is_duty, META_COMMAND_LEVEL_7 } },
    [META_CMD_JOB_STEP] = { { job_step_has_duty, META_COMMAND_LEVEL_7 } },
};

static const struct {
    enum meta_document_kind kind;
    uint16_t level_bit;
} document_levels[] = {
    { META_DOC_DEFAULT_CLASS, META_COMMAND_LEVEL_4 }, { META_DOC_OPAQUE_ETAGS, META_COMMAND_LEVEL_6 },
    { META_DOC_NOTIFICATION, META_COMMAND_LEVEL_7 },  { META_DOC_JOURNAL, META_COMMAND_LEVEL_7 },
    { META_DOC_LOGGING, META_COMMAND_LEVEL_7 },       { META_DOC_ABAC, META_COMMAND_LEVEL_9 },
};

/* META_COMMAND_LEVEL_..., META_COMMAND_ORIGIN, META_COMMAND_REPLICA */
static uint16_t level_bits(const struct meta_command *in)
{
    unsigned bits = (in->origin.given ? META_COMMAND_ORIGIN : 0) | (in->replica.given ? META_COMMAND_REPLICA : 0);
    for (size_t i = 0; i < sizeof(value_levels[0]) / sizeof(value_levels[0][0]); i++) {
        if (value_levels[in->type][i].applies != NULL && value_levels[in->type][i].applies(in)) {
            bits |= value_levels[in->type][i].level_bit;
        }
    }
    for (size_t i = 0; i < sizeof(document_levels) / sizeof(document_levels[0]); i++) {
        if (has_document(in, document_levels[i].kind)) {
            bits |= document_levels[i].level_bit;
        }
    }
    return (uint16_t)bits;
}

/* ---- fields that were added to a command from level 11 on ---- */

#define LATER_FIELD(type, level, field)                                                                                                    \
    {                                                                                                                                      \
        META_CMD_##type, (level),                                                                                                          \
        {                                                                                                                                  \
            field,                                                                                                                         \
            {                                                                                                                              \
                .kind = FIELD_END                                                                                                          \
            }                                                                                                                              \
        }                                                                                                                                  \
    }

/* A command that leaves such a field zero keeps its older level and its older bytes. Append new rows at the end. */
static const struct later_field {
    uint16_t type;
    unsigned level;
    struct field table[2];
} later_fields[] = {
    LATER_FIELD(OBJECT_ADOPT, 11, UINT(meta_object_put, lost_seq)),
    LATER_FIELD(VERSION_ADOPT, 11, UINT(meta_object_put, lost_seq)),
    LATER_FIELD(VERSION_COPY, 11, BYTES(meta_version_copy, source_digest, META_VERSION_DIGEST_BYTES)),
    LATER_FIELD(READER_PUT, 11, BYTES(meta_reader_put, account, META_ACCOUNT_ID_BYTES)),
    LATER_FIELD(READER_PUT, 11, BOOL(meta_reader_put, is_operator)),
    LATER_FIELD(REPLICATION_PUT, 11, BYTES(meta_replication_put, author, META_DOCUMENT_BYTES_MAX)),
    LATER_FIELD(OBJECTS_PACK, 11, SAME(pack_nonces)),
    LATER_FIELD(DOCUMENT_PUT, 11, BYTES(meta_document_put, if_revision, REVISION_BYTES_MAX)),
    LATER_FIELD(NOTIFICATION_PUT, 11, BYTES(meta_notification_put, if_revision, REVISION_BYTES_MAX)),
    LATER_FIELD(REPLICATION_PUT, 11, BYTES(meta_replication_put, if_revision, REVISION_BYTES_MAX)),
    LATER_FIELD(BUCKET_CLASS, 11, U8(meta_bucket_class, class_medium, 0, MEDIUM_COUNT - 1)),
    LATER_FIELD(BUCKET_CLASS, 11, BOOL(meta_bucket_class, has_own_medium)),
    LATER_FIELD(VERSION_MOVE, 11, U64(meta_version_move, tier)),
    LATER_FIELD(OBJECT_ADOPT, 11, SAME(adopted_part_refs)),
    LATER_FIELD(VERSION_ADOPT, 11, SAME(adopted_part_refs)),
    LATER_FIELD(VERSION_MOVE, 12, BYTES(meta_version_move, replaced, ID_BYTES)),
    LATER_FIELD(EXTENT_REPAIRED, 13, BOOL(meta_extent_repaired, is_salvage)),
};
#define LATER_FIELD_COUNT (sizeof(later_fields) / sizeof(later_fields[0]))

static bool later_field_is_set(const struct later_field *field, const struct meta_command *in)
{
    struct enc bytes = ENC_INIT;
    bool is_set = false;
    fields_encode(&bytes, &(struct fields){ .table = field->table }, &in->bucket_create);
    for (size_t i = 0; i < bytes.len; i++) {
        is_set = is_set || bytes.data[i] != 0;
    }
    enc_free(&bytes);
    return is_set;
}

static bool is_leveled(struct slice bytes)
{
    return bytes.len > 1 + sizeof(uint64_t) && bytes.data[0] == META_COMMAND_LEVELED;
}

static bool uses_migration(const struct meta_command *in)
{
    return in->import.given || in->source.given || (in->replica.given && in->replica.is_imported) || has_document(in, META_DOC_MIGRATION) ||
           has_document(in, META_DOC_MIGRATED);
}

static bool has_tiered_extent(const struct extent *extents, uint32_t count)
{
    for (uint32_t i = 0; extents != NULL && i < count; i++) {
        if (extent_is_tiered(&extents[i])) {
            return true;
        }
    }
    return false;
}

static bool uses_tiers(const struct meta_command *in)
{
    switch (in->type) {
    case META_CMD_VERSION_MOVE:
        return has_tiered_extent(in->version_move.extents, in->version_move.extent_count);
    case META_CMD_OBJECT_ADOPT:
    case META_CMD_VERSION_ADOPT:
        return has_tiered_extent(in->object_put.extents, in->object_put.extent_count);
    case META_CMD_SETTING_PUT:
        return slice_equal_str(in->setting_put.name, STORAGE_CLASSES_SETTING) && in->setting_put.value.len > 0 &&
               in->setting_put.value.data[0] == STORAGE_CLASSES_WITH_TIERS;
    default:
        return false;
    }
}

static bool uses_media(const struct meta_command *in)
{
    switch (in->type) {
    case META_CMD_DISK_PUT:
        return in->disk_put.disk.medium != MEDIUM_ANY;
    case META_CMD_GROUP_PUT:
        return in->group_put.group.medium != MEDIUM_ANY;
    case META_CMD_BUCKET_CREATE:
        return in->bucket_create.bucket.class_medium != MEDIUM_ANY || in->bucket_create.bucket.has_own_medium;
    case META_CMD_SETTING_PUT:
        return slice_equal_str(in->setting_put.name, STORAGE_CLASSES_SETTING) && in->setting_put.value.len > 0 &&
               in->setting_put.value.data[0] == STORAGE_CLASSES_WITH_MEDIA;
    default:
        return false;
    }
}

static bool sets_compression(const struct meta_command *in)
{
    return has_document(in, META_DOC_COMPRESSION) ||
           (in->type == META_CMD_SETTING_PUT && slice_equal_str(in->setting_put.name, META_SETTING_COMPRESSION));
}

static bool has_compressed_extent(const struct extent *extents, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (extent_is_compressed(&extents[i])) {
            return true;
        }
    }
    return false;
}

/* The commands that bring a new extent. Others can only name one that is there already. */
static bool brings_compressed_extent(const struct meta_command *in)
{
    switch (in->type) {
    case META_CMD_VERSION_MOVE:
        return has_compressed_extent(in->version_move.extents, in->version_move.extent_count);
    case META_CMD_OBJECT_PUT:
    case META_CMD_OBJECT_ADOPT:
    case META_CMD_VERSION_ADOPT:
        return has_compressed_extent(in->object_put.extents, in->object_put.extent_count);
    case META_CMD_UPLOAD_PART:
        return has_compressed_extent(in->upload_part.extents, in->upload_part.extent_count);
    default:
        return false;
    }
}

/* The highest level among the table rows that the command uses. From level 11 on, that includes the command inside a job step. */
static unsigned level_of_rows(const struct meta_command *in)
{
    unsigned level = has_document(in, META_DOC_SNAPSHOT) ? LEVEL_TENANTS : commands[in->type].level;
    if (level < META_MIGRATION_LEVEL && uses_migration(in)) {
        level = META_MIGRATION_LEVEL;
    }
    if (in->type == META_CMD_MIGRATION_PUT && in->migration_put.step >= META_MIGRATION_EXPECT) {
        level = META_MIGRATION_PROOF_LEVEL;
    }
    if (level < META_TIER_LEVEL && uses_tiers(in)) {
        level = META_TIER_LEVEL;
    }
    if (level < LEVEL_MEDIA && uses_media(in)) {
        level = LEVEL_MEDIA;
    }
    for (int kind = META_DOC_IGNORES_ACLS; kind <= META_DOC_UPLOAD_EXPIRY; kind++) {
        if (level < LEVEL_MINIO_EXACT && has_document(in, (enum meta_document_kind)kind)) {
            level = LEVEL_MINIO_EXACT;
        }
    }
    if (level < LEVEL_COMPRESSION && (sets_compression(in) || brings_compressed_extent(in))) {
        level = LEVEL_COMPRESSION;
    }
    if (in->type == META_CMD_JOB_STEP && is_leveled(in->job_step.command)) {
        const unsigned nested = meta_command_level(in->job_step.command);
        if (nested >= META_COMMAND_LEVELED_FROM && nested <= level_ours()) { /* other bytes are no command, and apply refuses them */
            level = nested;
        }
    }
    for (size_t i = 0; i < LATER_FIELD_COUNT; i++) {
        if (later_fields[i].type == in->type && later_fields[i].level > level && later_field_is_set(&later_fields[i], in)) {
            level = later_fields[i].level;
        }
    }
    return level;
}

/* ---- the encoding from level 11 on (docs/formats/metadata.md) ---- */

enum leveled_part {
    LEVELED_NAME = 1,
    LEVELED_ORIGIN = 2,
    LEVELED_REPLICA = 4,
    LEVELED_ADDITIONS = 8,
    LEVELED_IMPORT = 16,
    LEVELED_SOURCE = 32,
    LEVELED_IMPORTED_REPLICA = 64,
};

static uint64_t leveled_parts(const struct meta_command *in)
{
    bool adds = additions[in->type].says != NULL && additions[in->type].says(in);
    return (in->request.number > 0 ? LEVELED_NAME : 0u) | (in->origin.given ? LEVELED_ORIGIN : 0u) |
           (in->replica.given ? LEVELED_REPLICA : 0u) | (adds ? LEVELED_ADDITIONS : 0u) | (in->import.given ? LEVELED_IMPORT : 0u) |
           (in->source.given ? LEVELED_SOURCE : 0u) | (in->replica.given && in->replica.is_imported ? LEVELED_IMPORTED_REPLICA : 0u);
}

static FIELDS(meta_request, RAW(meta_request, client), UINT(meta_request, number));

/* The parts that precede the command's own fields, in this order. */
static const struct {
    enum leveled_part part;
    const struct fields *fields;
    size_t at;
} leading_parts[] = {
    { LEVELED_NAME, &meta_request_fields, offsetof(struct meta_command, request) },
    { LEVELED_ORIGIN, &meta_origin_fields, offsetof(struct meta_command, origin) },
    { LEVELED_REPLICA, &meta_replica_fields, offsetof(struct meta_command, replica) },
    { LEVELED_IMPORT, &meta_import_fields, offsetof(struct meta_command, import) },
    { LEVELED_SOURCE, &meta_source_object_fields, offsetof(struct meta_command, source) },
    { LEVELED_IMPORTED_REPLICA, &imported_replica_fields, offsetof(struct meta_command, replica) },
};
#define LEADING_PART_COUNT (sizeof(leading_parts) / sizeof(leading_parts[0]))

static void leveled_encode(struct enc *enc, const struct meta_command *in, unsigned level)
{
    uint64_t parts = leveled_parts(in);
    enc_u8(enc, META_COMMAND_LEVELED);
    enc_u64(enc, in->leader_ms);
    enc_uint(enc, level);
    enc_uint(enc, in->type);
    enc_uint(enc, parts);
    for (size_t i = 0; i < LEADING_PART_COUNT; i++) {
        if ((parts & leading_parts[i].part) != 0) {
            fields_encode(enc, leading_parts[i].fields, (const uint8_t *)in + leading_parts[i].at);
        }
    }
    fields_encode(enc, commands[in->type].fields, &in->bucket_create);
    if ((parts & LEVELED_ADDITIONS) != 0) {
        fields_encode(enc, additions[in->type].fields, &in->bucket_create);
    }
    for (size_t i = 0; i < LATER_FIELD_COUNT; i++) {
        if (later_fields[i].type == in->type && later_fields[i].level <= level) {
            fields_encode(enc, &(struct fields){ .table = later_fields[i].table }, &in->bucket_create);
        }
    }
}

static enum errc leveled_decode(struct fields_input *in, struct meta_command *ret)
{
    (void)dec_u8(&in->dec); /* META_COMMAND_LEVELED */
    ret->leader_ms = dec_u64(&in->dec);
    uint32_t level = dec_uint32(&in->dec);
    uint64_t type = dec_uint(&in->dec);
    uint64_t parts = dec_uint(&in->dec);
    if (in->dec.failed || level < META_COMMAND_LEVELED_FROM) {
        return ERRC_CORRUPT;
    }
    if (level > level_ours() || type >= COMMANDS_END || commands[type].fields == NULL) {
        return ERRC_FORMAT;
    }
    ret->type = (uint16_t)type;
    for (size_t i = 0; i < LEADING_PART_COUNT; i++) {
        if ((parts & leading_parts[i].part) != 0) {
            fields_decode_step(in, leading_parts[i].fields, (uint8_t *)ret + leading_parts[i].at);
        }
    }
    fields_decode_step(in, commands[type].fields, &ret->bucket_create);
    if ((parts & LEVELED_ADDITIONS) != 0 && additions[type].fields != NULL) {
        fields_decode_step(in, additions[type].fields, &ret->bucket_create);
    }
    for (size_t i = 0; i < LATER_FIELD_COUNT; i++) {
        if (later_fields[i].type == type && later_fields[i].level <= level) {
            fields_decode_step(in, &(struct fields){ .table = later_fields[i].table }, &ret->bucket_create);
        }
    }
    enum errc rc = fields_decode_end(in);
    /* The leader admits a command by the level in its head, so that level must be the true one. */
    return rc == ERRC_OK && (level != level_of_rows(ret) || parts != leveled_parts(ret)) ? ERRC_CORRUPT : rc;
}

/* ---- the whole ---- */

void meta_command_encode(struct enc *enc, const struct meta_command *in)
{
    ASSERT(in->type < COMMANDS_END && commands[in->type].fields != NULL);
    unsigned level = level_of_rows(in);
    if (level >= META_COMMAND_LEVELED_FROM) {
        leveled_encode(enc, in, level);
        return;
    }
    bool adds = additions[in->type].says != NULL && additions[in->type].says(in);
    bool more = adds || commands[in->type].level > LEVEL_FIRST;
    enc_u8(enc, in->request.number > 0 ? META_COMMAND_NAMED : META_COMMAND_VERSION);
    if (in->request.number > 0) {
        enc_raw(enc, in->request.client, META_CLIENT_BYTES);
        enc_uint(enc, in->request.number);
    }
    enc_u16(enc, (uint16_t)(in->type | (more ? META_COMMAND_MORE : 0) | level_bits(in)));
    if (more || in->origin.given || in->replica.given) {
        enc_u64(enc, in->leader_ms);
    }
    if (in->origin.given) {
        fields_encode(enc, &meta_origin_fields, &in->origin);
    }
    if (in->replica.given) {
        fields_encode(enc, &meta_replica_fields, &in->replica);
    }
    fields_encode(enc, commands[in->type].fields, &in->bucket_create); /* where every member of the union is */
    if (adds) {
        fields_encode(enc, additions[in->type].fields, &in->bucket_create);
    }
}

/* What stands before the fields of a command. */
struct command_head {
    uint8_t version;
    struct meta_request request;
    uint16_t type;
    bool more, has_time;
    uint16_t level_bits;
};

static struct command_head head_decode(struct dec *dec)
{
    struct command_head head = { .version = dec_u8(dec) };
    if (head.version == META_COMMAND_NAMED) {
        dec_copy(dec, head.request.client, META_CLIENT_BYTES);
        head.request.number = dec_uint(dec);
        dec->failed = dec->failed || head.request.number == 0;
    }
    uint16_t type = dec_u16(dec);
    head.more = (type & META_COMMAND_MORE) != 0;
    head.level_bits = type & (META_COMMAND_LEVEL_4 | META_COMMAND_LEVEL_6 | META_COMMAND_LEVEL_7 | META_COMMAND_LEVEL_9 |
                              META_COMMAND_LEVEL_10 | META_COMMAND_ORIGIN | META_COMMAND_REPLICA);
    head.has_time = head.more || (type & (META_COMMAND_ORIGIN | META_COMMAND_REPLICA)) != 0;
    head.type = type & (uint16_t)~(META_COMMAND_MORE | head.level_bits);
    return head;
}

unsigned meta_command_level(struct slice bytes)
{
    struct dec dec = dec_of(bytes);
    if (is_leveled(bytes)) {
        (void)dec_raw(&dec, 1 + sizeof(uint64_t)); /* the encoding and the leader's time */
        return dec_uint32(&dec);
    }
    struct command_head head = head_decode(&dec);
    unsigned level = head.type < COMMANDS_END ? commands[head.type].level : LEVEL_FIRST;
    unsigned said = (head.level_bits & META_COMMAND_LEVEL_6) != 0 ? 6 : head.level_bits != 0 ? 4 : head.more ? 2 : LEVEL_FIRST;
    said = (head.level_bits & (META_COMMAND_LEVEL_7 | META_COMMAND_ORIGIN)) != 0 ? META_JOURNAL_LEVEL : said;
    said = (head.level_bits & META_COMMAND_REPLICA) != 0 ? META_REPLICATION_LEVEL : said;
    said = (head.level_bits & META_COMMAND_LEVEL_9) != 0 ? META_IDENTITY_LEVEL : said;
    said = (head.level_bits & META_COMMAND_LEVEL_10) != 0 ? META_SEAL_LEVEL : said;
    return said > level ? said : level;
}

void meta_command_stamp(uint8_t *command, size_t len, uint64_t leader_ms)
{
    if (is_leveled(slice_of(command, len))) {
        store_le64(command + 1, leader_ms);
        return;
    }
    struct dec dec = dec_of(slice_of(command, len));
    struct command_head head = head_decode(&dec);
    if (!dec.failed && head.has_time && dec_left(&dec) >= sizeof(leader_ms)) {
        store_le64(command + (len - dec_left(&dec)), leader_ms);
    }
}

enum errc meta_command_decode(struct slice bytes, struct arena *arena, struct meta_command *ret)
{
    struct fields_input in = { dec_of(bytes), arena, false };
    memset(ret, 0, sizeof(*ret));
    if (bytes.len > 0 && bytes.data[0] == META_COMMAND_LEVELED) { /* also if it is cut short */
        return leveled_decode(&in, ret);
    }
    struct command_head head = head_decode(&in.dec);
    ret->request = head.request;
    ret->type = head.type;
    ret->leader_ms = head.has_time ? dec_u64(&in.dec) : 0;
    if ((head.level_bits & META_COMMAND_ORIGIN) != 0) {
        fields_decode_step(&in, &meta_origin_fields, &ret->origin);
    }
    if ((head.level_bits & META_COMMAND_REPLICA) != 0) {
        fields_decode_step(&in, &meta_replica_fields, &ret->replica);
    }
    if (in.dec.failed) {
        return ERRC_CORRUPT;
    }
    if ((head.version != META_COMMAND_VERSION && head.version != META_COMMAND_NAMED) || ret->type >= COMMANDS_END ||
        commands[ret->type].fields == NULL || commands[ret->type].level >= META_COMMAND_LEVELED_FROM) {
        return ERRC_FORMAT;
    }
    bool newer = commands[ret->type].level > LEVEL_FIRST;
    fields_decode_step(&in, commands[ret->type].fields, &ret->bucket_create);
    if (head.more && !newer && additions[ret->type].fields != NULL) {
        fields_decode_step(&in, additions[ret->type].fields, &ret->bucket_create);
    } else if (head.more != newer || (ret->type == META_CMD_BUCKET_CREATE && ret->bucket_create.bucket.lock.enabled)) {
        return ERRC_CORRUPT; /* it says that it is of level 1, whose voters could not read it; or of level 2, which adds nothing to it */
    }
    enum errc rc = fields_decode_end(&in);
    if (rc == ERRC_OK && ret->type == META_CMD_JOB_STEP && level_of_rows(ret) >= META_COMMAND_LEVELED_FROM) {
        return ERRC_CORRUPT; /* its head hides the level of the command inside */
    }
    return rc == ERRC_OK && (head.level_bits != level_bits(ret) || uses_tiers(ret)) ? ERRC_CORRUPT : rc;
}
