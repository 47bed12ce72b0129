/*
 * Queries of the metadata service, and all its answers.
 */
#include "common/messages/metadata_parts.h"

#define REPLY_ROWS_MAX 100000 /* rows of one reply of any kind: bounds what a decoder allocates */

static FIELDS(meta_query,
    U8(meta_query, type, 0, UINT8_MAX),
    FLAGS,
    FLAG(meta_query, has_version),
    FLAG(meta_query, version.null_version),
    FLAG(meta_query, want_body),
    FLAG(meta_query, want_data),
    FLAG(meta_query, marker_inclusive),
    FLAG(meta_query, skips_twins),
    BYTES(meta_query, bucket, BUCKET_NAME_BYTES_MAX),
    UINT(meta_query, bucket_id),
    BYTES(meta_query, key, KEY_BYTES_MAX),
    UINT(meta_query, version.seq),
    U64(meta_query, version.nonce),
    UINT(meta_query, range_first),
    UINT(meta_query, range_length),
    RAW(meta_query, upload_id),
    UINT(meta_query, part_number),
    BYTES(meta_query, prefix, KEY_BYTES_MAX),
    BYTES(meta_query, delimiter, KEY_BYTES_MAX),
    BYTES(meta_query, marker, KEY_BYTES_MAX),
    UINT(meta_query, marker_seq),
    UINT(meta_query, limit),
    RAW(meta_query, extent.bytes),
    BYTES(meta_query, ids, BYTES_ANY),
    UINT(meta_query, from),
    BYTES(meta_query, name, 256));

/* ---- the result of a command ---- */

#define RESULT_HAS_BUCKET 16u
#define RESULT_HAS_FOREIGN_ID 32u

static FIELDS(result_foreign_id, BYTES_IN(meta_result, foreign_id, 1, META_FOREIGN_ID_BYTES_MAX));
static FIELDS(result_values,
    UINT(meta_result, index),
    UINT(meta_result, seq),
    U64(meta_result, nonce),
    UINT(meta_result, mtime_ms),
    UINT(meta_result, value),
    UINT(meta_result, detail),
    RAW(meta_result, upload_id),
    BYTES(meta_result, etag, ETAG_BYTES_MAX),
    PART(meta_result, checksum, meta_checksum));

static void result_encode(struct enc *enc, const void *message)
{
    const struct meta_result *in = message;
    bool bucket = in->bucket.id != 0;
    enc_u8(enc, in->outcome);
    enc_u8(enc,
           (uint8_t)((in->null_version ? 1u : 0) | (in->versioned ? 2u : 0) | (in->delete_marker ? 4u : 0) | (in->made_marker ? 8u : 0) |
                     (bucket ? RESULT_HAS_BUCKET : 0) | (in->foreign_id.len > 0 ? RESULT_HAS_FOREIGN_ID : 0)));
    fields_encode(enc, &result_values_fields, in);
    if (bucket) {
        meta_bucket_encode(enc, &in->bucket);
    }
    if (in->foreign_id.len > 0) {
        fields_encode(enc, &result_foreign_id_fields, in);
    }
}

static void result_decode(struct dec *dec, void *message)
{
    struct meta_result *ret = message;
    ret->outcome = dec_u8(dec);
    unsigned flags = dec_u8(dec);
    ret->null_version = (flags & 1) != 0;
    ret->versioned = (flags & 2) != 0;
    ret->delete_marker = (flags & 4) != 0;
    ret->made_marker = (flags & 8) != 0;
    fields_decode_part(dec, &result_values_fields, ret);
    if ((flags & RESULT_HAS_BUCKET) != 0) {
        meta_bucket_decode(dec, &ret->bucket);
    }
    if ((flags & RESULT_HAS_FOREIGN_ID) != 0) {
        fields_decode_part(dec, &result_foreign_id_fields, ret);
    }
    dec->failed = dec->failed || ret->outcome >= META_OUTCOME_COUNT || flags >= 2 * RESULT_HAS_FOREIGN_ID;
}

static const struct fields meta_result_fields = { .encode = result_encode, .decode = result_decode };

/* ---- replies about objects ---- */

static FIELDS(data_extent_seal,
    UINT(meta_data_extent, part_number),
    UINT(meta_data_extent, part_offset),
    BOOL(meta_data_extent, key.given),
    WHEN(meta_data_extent, key.given, true, true),
    RAW(meta_data_extent, key.bytes));
static FIELDS(meta_data_extent,
    PART(meta_data_extent, extent, extent),
    UINT(meta_data_extent, offset),
    UINT(meta_data_extent, length),
    UINT(meta_data_extent, object_offset),
    WHEN(meta_data_extent, extent.transform.kind, TRANSFORM_SEALED, TRANSFORM_SEALED),
    SAME(data_extent_seal));
static FIELDS(meta_object_reply,
    U8(meta_object_reply, outcome, 0, META_NOT_ARRIVED),
    UINT(meta_object_reply, index),
    PART(meta_object_reply, bucket, meta_bucket),
    PART(meta_object_reply, row, meta_row),
    PART(meta_object_reply, body, meta_body),
    UINT(meta_object_reply, parts_count),
    UINT(meta_object_reply, part_offset),
    UINT(meta_object_reply, part_size),
    PART(meta_object_reply, part_checksum, meta_checksum),
    BYTES(meta_object_reply, inline_bytes, INLINE_BYTES_MAX),
    ARRAY(meta_object_reply, extent_count, extents, EXTENT_REFS_MAX, meta_data_extent),
    UINT(meta_object_reply, extents_until),
    WHEN(meta_object_reply, row.has_attributes, true, true),
    PART(meta_object_reply, attributes, meta_attributes));

static FIELDS(meta_list_entry,
    FLAGS,
    FLAG(meta_list_entry, is_prefix),
    FLAG(meta_list_entry, latest),
    BYTES(meta_list_entry, key, KEY_BYTES_MAX),
    WHEN(meta_list_entry, is_prefix, false, false),
    PART(meta_list_entry, row, meta_row));

enum { LIST_TRUNCATED = 1, LIST_HAS_PROBES = 2 };

static void list_flags_encode(struct enc *enc, const void *message)
{
    const struct meta_list_reply *in = message;
    enc_u8(enc, (uint8_t)((in->truncated ? LIST_TRUNCATED : 0) | (in->probes.len > 0 ? LIST_HAS_PROBES : 0)));
    if (in->probes.len > 0) {
        enc_bytes(enc, in->probes);
    }
}

static void list_flags_decode(struct dec *dec, void *message)
{
    struct meta_list_reply *ret = message;
    const unsigned flags = dec_u8(dec);
    dec->failed = dec->failed || flags > (LIST_TRUNCATED | LIST_HAS_PROBES);
    ret->truncated = (flags & LIST_TRUNCATED) != 0;
    if ((flags & LIST_HAS_PROBES) != 0) {
        ret->probes = dec_bytes(dec);
        dec->failed = dec->failed || ret->probes.len == 0;
    }
}

static const struct fields list_flags_fields = { .encode = list_flags_encode, .decode = list_flags_decode };

static FIELDS(list_begin,
    U8(meta_list_reply, outcome, 0, META_MIGRATING),
    PART(meta_list_reply, bucket, meta_bucket),
    SAME(list_flags));
static FIELDS(meta_list_reply,
    SAME(list_begin),
    ARRAY(meta_list_reply, count, entries, REPLY_ROWS_MAX, meta_list_entry));

void meta_list_entry_encode(struct enc *enc, const struct meta_list_entry *in)
{
    fields_encode(enc, &meta_list_entry_fields, in);
}

void meta_list_reply_frame(struct enc *enc, const struct meta_list_reply *in, struct slice entries)
{
    fields_encode(enc, &list_begin_fields, in);
    enc_uint(enc, in->count);
    enc_raw(enc, entries.data, entries.len);
}

static FIELDS(prefix, { .kind = FIELD_BYTES, .most = KEY_BYTES_MAX });
static FIELDS(meta_uploads_reply,
    U8(meta_uploads_reply, outcome, 0, META_INVALID),
    PART(meta_uploads_reply, bucket, meta_bucket),
    ARRAY(meta_uploads_reply, count, uploads, REPLY_ROWS_MAX, meta_upload),
    ARRAY_AS(meta_uploads_reply, prefix_count, prefixes, REPLY_ROWS_MAX, struct slice, prefix),
    BOOL(meta_uploads_reply, truncated));
static FIELDS(meta_parts_reply,
    U8(meta_parts_reply, outcome, 0, META_INVALID),
    PART(meta_parts_reply, upload, meta_upload),
    ARRAY(meta_parts_reply, count, parts, REPLY_ROWS_MAX, meta_part),
    BOOL(meta_parts_reply, truncated));

static FIELDS(meta_inline_object,
    UINT(meta_inline_object, seq),
    BYTES(meta_inline_object, record, BYTES_ANY));
static FIELDS(meta_inline_reply,
    UINT(meta_inline_reply, bucket_id),
    BYTES(meta_inline_reply, key, KEY_BYTES_MAX),
    UINT(meta_inline_reply, seq),
    FLAGS,
    FLAG(meta_inline_reply, more),
    FLAG(meta_inline_reply, is_from_queue),
    WHEN(meta_inline_reply, is_from_queue, 1, 1),
    UINT(meta_inline_reply, queued_bytes),
    U8(meta_inline_reply, class_k, 0, CODE_K_MAX),
    U8_MEDIUM(meta_inline_reply, class_m, 0, CODE_M_MAX, class_medium),
    ARRAY(meta_inline_reply, count, objects, REPLY_ROWS_MAX, meta_inline_object));

/* ---- about buckets ---- */

static FIELDS(meta_buckets_reply,
    ARRAY(meta_buckets_reply, count, buckets, REPLY_ROWS_MAX, meta_bucket),
    BOOL(meta_buckets_reply, truncated));
static FIELDS(meta_documents_reply,
    U8(meta_documents_reply, outcome, 0, META_INVALID),
    PART(meta_documents_reply, bucket, meta_bucket),
    ARRAY(meta_documents_reply, count, documents, REPLY_ROWS_MAX, meta_document),
    BOOL(meta_documents_reply, truncated));

static FIELDS(meta_jobs_reply,
    ARRAY(meta_jobs_reply, count, jobs, REPLY_ROWS_MAX, meta_job),
    BOOL(meta_jobs_reply, truncated));

static FIELDS(meta_quotas_reply,
    U8(meta_quotas_reply, outcome, 0, META_INVALID),
    BYTES(meta_quotas_reply, user, META_QUOTA_NAME_BYTES_MAX),
    ARRAY(meta_quotas_reply, count, quotas, REPLY_ROWS_MAX, meta_quota),
    BOOL(meta_quotas_reply, truncated));
static FIELDS(meta_usage_reply,
    ARRAY(meta_usage_reply, count, points, REPLY_ROWS_MAX, meta_usage_point),
    BOOL(meta_usage_reply, truncated));

/* ---- about extents ---- */

static FIELDS(meta_extent_reply,
    U8(meta_extent_reply, outcome, 0, META_INVALID),
    WHEN(meta_extent_reply, outcome, META_OK, META_OK),
    PART(meta_extent_reply, extent, extent));
static FIELDS(meta_exist_reply, BYTES(meta_exist_reply, bitmap, BYTES_ANY));
static FIELDS(meta_gc_item,
    UINT(meta_gc_item, seq),
    UINT(meta_gc_item, index),
    U8(meta_gc_item, kind, 1, META_GC_KEPT),
    WHEN(meta_gc_item, kind, 1, 1),
    PART(meta_gc_item, extent, extent),
    WHEN(meta_gc_item, kind, 2, 2),
    RAW(meta_gc_item, part_id),
    WHEN(meta_gc_item, kind, META_GC_KEPT, META_GC_KEPT),
    PART(meta_gc_item, extent, extent));
static FIELDS(meta_gc_reply, ARRAY(meta_gc_reply, count, items, REPLY_ROWS_MAX, meta_gc_item));
static FIELDS(meta_repair_reply, ARRAY(meta_repair_reply, count, extents, REPLY_ROWS_MAX, extent));

static FIELDS(meta_tally,
    UINT(meta_tally, group),
    UINT(meta_tally, present),
    UINT(meta_tally, missing),
    U8(meta_tally, matrix, MATRIX_COPIES, MATRIX_CAUCHY),
    U8(meta_tally, k, 1, CODE_K_MAX),
    U8(meta_tally, m, 0, CODE_M_MAX),
    U8(meta_tally, class_k, 0, CODE_K_MAX),
    U8(meta_tally, class_m, 0, CODE_M_MAX),
    BOOL(meta_tally, is_stopgap),
    UINT(meta_tally, amount.extents),
    UINT(meta_tally, amount.stripes),
    UINT(meta_tally, amount.shard_bytes));
static FIELDS(meta_tallies_reply,
    BOOL(meta_tallies_reply, is_counted),
    UINT(meta_tallies_reply, next_group),
    ARRAY(meta_tallies_reply, count, tallies, META_TALLIES_MAX, meta_tally));

static FIELDS(meta_space_sum,
    U8(meta_space_sum, kind.class_k, 0, CODE_K_MAX),
    U8(meta_space_sum, kind.class_m, 0, CODE_M_MAX),
    BOOL(meta_space_sum, kind.is_small),
    BOOL(meta_space_sum, kind.has_own_class),
    UINT(meta_space_sum, data_bytes),
    UINT(meta_space_sum, parity_bytes),
    UINT(meta_space_sum, dead_bytes),
    UINT(meta_space_sum, shared_bytes),
    UINT(meta_space_sum, foreign_bytes),
    UINT(meta_space_sum, compressed_bytes),
    UINT(meta_space_sum, saved_bytes));
static FIELDS(meta_space_unused,
    UINT(meta_space_unused, data_bytes),
    UINT(meta_space_unused, parity_bytes));
static FIELDS(meta_space_reply,
    BYTES(meta_space_reply, next, BYTES_ANY),
    UINT(meta_space_reply, rows),
    FLAGS,
    FLAG(meta_space_reply, is_sampled),
    FLAG(meta_space_reply, has_unused),
    WHEN(meta_space_reply, has_unused, 1, 1),
    PART(meta_space_reply, unused, meta_space_unused),
    ARRAY(meta_space_reply, count, sums, META_SPACE_SUMS_MAX, meta_space_sum));

/* ---- about tiers ---- */

static FIELDS(meta_tiers_reply,
    BYTES(meta_tiers_reply, classes, BYTES_ANY),
    BOOL(meta_tiers_reply, awaits_salvage),
    ARRAY(meta_tiers_reply, total_count, totals, REPLY_ROWS_MAX, meta_tier_total),
    ARRAY(meta_tiers_reply, usage_count, usages, REPLY_ROWS_MAX, meta_tier_usage),
    ARRAY(meta_tiers_reply, backup_count, backups, META_BACKUPS_MAX, meta_backup));
static FIELDS(meta_tier_usage_reply,
    ARRAY(meta_tier_usage_reply, count, usages, REPLY_ROWS_MAX, meta_tier_usage),
    BOOL(meta_tier_usage_reply, truncated));
static FIELDS(meta_bundles_reply,
    ARRAY(meta_bundles_reply, count, bundles, REPLY_ROWS_MAX, meta_bundle),
    BOOL(meta_bundles_reply, truncated));
static FIELDS(meta_restores_reply,
    ARRAY(meta_restores_reply, count, restores, REPLY_ROWS_MAX, meta_restore),
    BOOL(meta_restores_reply, truncated));

/* ---- about the cluster ---- */

static FIELDS(meta_session,
    UINT(meta_session, id),
    RAW(meta_session, node.bytes),
    BOOL(meta_session, open),
    UINT(meta_session, next_counter));
static FIELDS(meta_sessions_reply, ARRAY(meta_sessions_reply, count, sessions, REPLY_ROWS_MAX, meta_session));

FIELDS(meta_sweep,
    UINT(meta_sweep, group),
    U8(meta_sweep, position, 0, UINT8_MAX),
    RAW(meta_sweep, from.bytes));
static FIELDS(meta_cluster_reply,
    UINT(meta_cluster_reply, revision),
    ARRAY(meta_cluster_reply, disk_count, disks, REPLY_ROWS_MAX, meta_disk),
    ARRAY(meta_cluster_reply, group_count, groups, REPLY_ROWS_MAX, meta_group),
    ARRAY(meta_cluster_reply, sweep_count, sweeps, REPLY_ROWS_MAX, meta_sweep),
    ARRAY(meta_cluster_reply, node_count, nodes, REPLY_ROWS_MAX, meta_node));

static FIELDS(meta_identity,
    BYTES(meta_identity, access_key, BYTES_ANY),
    BYTES(meta_identity, record, BYTES_ANY));
static FIELDS(meta_identities_reply, ARRAY(meta_identities_reply, count, identities, REPLY_ROWS_MAX, meta_identity));
static FIELDS(meta_identity_find_reply,
    UINT(meta_identity_find_reply, revision),
    BOOL(meta_identity_find_reply, is_indexed),
    BOOL(meta_identity_find_reply, all_changed),
    PACKED(meta_identity_find_reply, changed_count, changed, REPLY_ROWS_MAX, META_IDENTITY_TERM_BYTES),
    UINT(meta_identity_find_reply, answered),
    PART(meta_identity_find_reply, found, meta_identities_reply));

static FIELDS(meta_changes_reply,
    U8(meta_changes_reply, outcome, 0, META_NO_KEY),
    PART(meta_changes_reply, journal, meta_journal),
    PART(meta_changes_reply, reader, meta_reader),
    BYTES(meta_changes_reply, filter, META_FILTER_BYTES_MAX),
    BOOL(meta_changes_reply, has_gap),
    UINT(meta_changes_reply, through),
    ARRAY(meta_changes_reply, count, changes, META_CHANGES_MAX, meta_change),
    WHEN(meta_changes_reply, reader.kind, META_READER_REPLICA, META_READER_REPLICA),
    PART(meta_changes_reply, destination, meta_destination),
    WHEN(meta_changes_reply, reader.kind, META_READER_REPLICA, META_READER_REPLICA),
    PART(meta_changes_reply, lag, meta_lag));

static FIELDS(meta_reader_row,
    PART(meta_reader_row, journal, meta_journal),
    PART(meta_reader_row, reader, meta_reader),
    UINT(meta_reader_row, oldest_ms));
static FIELDS(meta_journals_reply,
    UINT(meta_journals_reply, stamp),
    FLAGS,
    FLAG(meta_journals_reply, unchanged),
    FLAG(meta_journals_reply, truncated),
    ARRAY(meta_journals_reply, count, rows, REPLY_ROWS_MAX, meta_reader_row));

static FIELDS(meta_leader,
    RAW(meta_leader, node.bytes),
    U64(meta_leader, term),
    BYTES(meta_leader, address, META_ADDRESS_BYTES_MAX));

static FIELDS(meta_token_use_state,
    PART(meta_token_use_state, token, meta_token),
    BOOL(meta_token_use_state, used),
    RAW(meta_token_use_state, used_by));
static FIELDS(meta_tokens_reply, ARRAY(meta_tokens_reply, count, tokens, REPLY_ROWS_MAX, meta_token_use_state));

static FIELDS(meta_setting_reply,
    U8(meta_setting_reply, outcome, 0, META_INVALID),
    BYTES(meta_setting_reply, value, BYTES_ANY));

static FIELDS(meta_status,
    UINT(meta_status, index),
    UINT(meta_status, buckets),
    UINT(meta_status, objects),
    UINT(meta_status, versions),
    UINT(meta_status, bytes),
    UINT(meta_status, uploads),
    UINT(meta_status, extents),
    UINT(meta_status, extents_full),
    UINT(meta_status, extents_smaller),
    UINT(meta_status, extents_unreadable),
    UINT(meta_status, stripes),
    UINT(meta_status, stripes_degraded),
    UINT(meta_status, gc_items),
    UINT(meta_status, sessions_open),
    UINT(meta_status, extents_missing[0]),
    UINT(meta_status, extents_missing[1]),
    UINT(meta_status, extents_missing[2]),
    UINT(meta_status, extents_missing[3]),
    UINT(meta_status, extents_missing[4]),
    UINT(meta_status, extents_missing[5]),
    UINT(meta_status, extents_missing[6]));
_Static_assert(CODE_M_MAX == 6, "a row for each of extents_missing");

#define X(message)                                                                           \
    void message##_encode(struct enc *enc, const struct message *in)                         \
    {                                                                                        \
        fields_encode(enc, &message##_fields, in);                                           \
    }                                                                                        \
    enum errc message##_decode(struct slice bytes, struct arena *arena, struct message *ret) \
    {                                                                                        \
        return fields_decode(bytes, arena, &message##_fields, ret, sizeof(*ret));            \
    }
META_TABLES(X)
#undef X
