/*
 * The parts that messages and records of the metadata service are made of.
 */
#include "common/messages/metadata_messages.h"

#include "common/base/assert.h"
#include "common/messages/metadata_parts.h"

#include <string.h>

static void extent_part_encode(struct enc *enc, const void *in)
{
    extent_encode(enc, in);
}

static void extent_part_decode(struct dec *dec, void *ret)
{
    extent_decode(dec, ret);
}

/* id, matrix, k, m and eight more fields of at least a byte */
const struct fields extent_fields = { .encode = extent_part_encode, .decode = extent_part_decode, .least_bytes = 28 };

static void ref_part_encode(struct enc *enc, const void *in)
{
    extent_ref_encode(enc, in);
}

static void ref_part_decode(struct dec *dec, void *ret)
{
    extent_ref_decode(dec, ret);
}

const struct fields extent_ref_fields = { .encode = ref_part_encode, .decode = ref_part_decode, .least_bytes = 18 };

static FIELDS(checksum_value,
    U8(meta_checksum, type, 0, 2),
    UINT(meta_checksum, parts),
    BYTES(meta_checksum, value, CHECKSUM_BYTES_MAX));

FIELDS(meta_checksum,
    U8(meta_checksum, algorithm, 0, UINT8_MAX),
    WHEN(meta_checksum, algorithm, 1, UINT8_MAX),
    SAME(checksum_value));

enum row_flag {
    ROW_MARKER = 1, ROW_NULL = 2, ROW_CHECKSUM = 4, ROW_CLASS = 8, ROW_OWNER = 16, ROW_ATTRIBUTES = 32, ROW_REPLICA = 64, ROW_OWED = 128,
};

static FIELDS(row_always,
    UINT(meta_row, seq),
    U64(meta_row, nonce),
    UINT(meta_row, mtime_ms),
    UINT(meta_row, size),
    BYTES(meta_row, etag, ETAG_BYTES_MAX));
static FIELDS(row_checksum,
    U8(meta_row, checksum_algorithm, 0, UINT8_MAX),
    U8(meta_row, checksum_type, 0, 2));
static FIELDS(row_class, BYTES(meta_row, storage_class, 64));
static FIELDS(row_owner, BYTES(meta_row, owner, 128));
static FIELDS(row_replica,
    U64(meta_row, replication.alias),
    U64(meta_row, replication.origin));
static FIELDS(row_import, U64(meta_row, imported_seq), BYTES(meta_row, foreign_id, META_FOREIGN_ID_BYTES_MAX));
static FIELDS(row_owed,
    U8(meta_row, replication.pending, 0, UINT8_MAX),
    U8(meta_row, replication.failed, 0, UINT8_MAX),
    U8(meta_row, replication.copied, 0, UINT8_MAX),
    FLAGS, /* the row's own byte of flags is full */
    FLAG(meta_row, replication.by_rule),
    FLAG(meta_row, has_time_id),
    FLAG(meta_row, is_salvaged),
    FLAG(meta_row, is_imported),
    FLAG(meta_row, is_tiered),
    FLAG(meta_row, is_archived),
    FLAG(meta_row, is_restoring),
    WHEN(meta_row, is_archived, 1, 1),
    UINT(meta_row, restored_until_ms),
    WHEN(meta_row, is_imported, 1, 1),
    SAME(row_import),
    WHEN(meta_row, is_salvaged, 1, 1),
    UINT(meta_row, lost_seq));

static const struct {
    enum row_flag flag;
    const struct fields *fields;
} row_optional[] = { { ROW_CHECKSUM, &row_checksum_fields }, { ROW_CLASS, &row_class_fields }, { ROW_OWNER, &row_owner_fields },
                     { ROW_REPLICA, &row_replica_fields },   { ROW_OWED, &row_owed_fields } };
#define ROW_OPTIONAL (ROW_CHECKSUM | ROW_CLASS | ROW_OWNER | ROW_REPLICA | ROW_OWED)

static void row_encode(struct enc *enc, const void *part)
{
    const struct meta_row *in = part;
    bool checksum = in->checksum_algorithm != 0 || in->checksum_type != 0;
    unsigned flags =
        (in->delete_marker ? ROW_MARKER : 0u) | (in->null_version ? ROW_NULL : 0u) | (checksum ? ROW_CHECKSUM : 0u) |
        (in->storage_class.len > 0 ? ROW_CLASS : 0u) | (in->owner.len > 0 ? ROW_OWNER : 0u) | (in->has_attributes ? ROW_ATTRIBUTES : 0u) |
        (in->replication.alias != 0 ? ROW_REPLICA : 0u) | (in->has_time_id || in->is_salvaged || in->is_imported ? ROW_OWED : 0u) |
        ((in->replication.pending | in->replication.failed | in->replication.copied) != 0 || in->replication.by_rule ? ROW_OWED : 0u);
    flags |= in->is_tiered || in->is_archived || in->is_restoring ? ROW_OWED : 0u;
    enc_u8(enc, (uint8_t)flags);
    fields_encode(enc, &row_always_fields, in);
    for (unsigned i = 0, left = flags & ROW_OPTIONAL; left != 0; left &= ~(unsigned)row_optional[i++].flag) {
        if ((left & row_optional[i].flag) != 0) {
            fields_encode(enc, row_optional[i].fields, in);
        }
    }
}

static void row_decode(struct dec *dec, void *part)
{
    struct meta_row *ret = part;
    unsigned flags = dec_u8(dec);
    ret->delete_marker = (flags & ROW_MARKER) != 0;
    ret->null_version = (flags & ROW_NULL) != 0;
    ret->has_attributes = (flags & ROW_ATTRIBUTES) != 0;
    fields_decode_part(dec, &row_always_fields, ret);
    for (unsigned i = 0, left = flags & ROW_OPTIONAL; left != 0; left &= ~(unsigned)row_optional[i++].flag) {
        if ((left & row_optional[i].flag) != 0) {
            fields_decode_part(dec, row_optional[i].fields, ret);
        }
    }
}

const struct fields meta_row_fields = { .encode = row_encode, .decode = row_decode, .least_bytes = 13 };

/* In the byte of a lock's mode: an event hold follows the rest. Without one the bytes are as level 2 writes them. */
#define LOCK_EVENT 0x80u

static FIELDS(bucket_lock_periods,
    UINT(meta_bucket_lock, days),
    UINT(meta_bucket_lock, years));
static FIELDS(bucket_lock_event,
    UINT(meta_bucket_lock, event_days),
    UINT(meta_bucket_lock, event_years));

static void bucket_lock_encode(struct enc *enc, const void *part)
{
    const struct meta_bucket_lock *in = part;
    bool event = in->event_days > 0 || in->event_years > 0;
    enc_u8(enc, in->enabled ? 1 : 0);
    enc_u8(enc, (uint8_t)(in->mode | (event ? LOCK_EVENT : 0)));
    fields_encode(enc, &bucket_lock_periods_fields, in);
    if (event) {
        fields_encode(enc, &bucket_lock_event_fields, in);
    }
}

static void bucket_lock_decode(struct dec *dec, void *part)
{
    struct meta_bucket_lock *ret = part;
    uint8_t enabled = dec_u8(dec);
    uint8_t mode = dec_u8(dec);
    ret->enabled = enabled != 0;
    ret->mode = mode & (LOCK_EVENT - 1);
    fields_decode_part(dec, &bucket_lock_periods_fields, ret);
    if ((mode & LOCK_EVENT) != 0) {
        fields_decode_part(dec, &bucket_lock_event_fields, ret);
        dec->failed = dec->failed || (ret->event_days == 0 && ret->event_years == 0);
    }
    dec->failed = dec->failed || enabled > 1 || ret->mode > META_LOCK_COMPLIANCE;
}

const struct fields meta_bucket_lock_fields = { .encode = bucket_lock_encode, .decode = bucket_lock_decode, .least_bytes = 4 };

FIELDS(meta_document,
    U8(meta_document, kind, 1, META_DOC_COUNT - 1),
    BYTES(meta_document, name, META_DOCUMENT_NAME_MAX),
    BYTES(meta_document, value, META_DOCUMENT_BYTES_MAX));

FIELDS(meta_job,
    U8(meta_job, kind, 1, META_JOB_KIND_COUNT - 1),
    UINT(meta_job, id),
    UINT(meta_job, generation),
    BYTES(meta_job, value, META_JOB_BYTES_MAX));

static bool journal_is_bounded(const void *journal)
{
    return ((const struct meta_journal *)journal)->readers <= META_READERS_MAX;
}

FIELDS(meta_journal,
    UINT(meta_journal, bucket_id),
    BYTES(meta_journal, bucket, BUCKET_NAME_BYTES_MAX),
    BOOL(meta_journal, records),
    UINT(meta_journal, readers),
    UINT(meta_journal, readers_made),
    UINT(meta_journal, written),
    UINT(meta_journal, trimmed),
    UINT(meta_journal, bytes),
    UINT(meta_journal, begun),
    UINT(meta_journal, begun_ms),
    UINT(meta_journal, floor),
    UINT(meta_journal, floor_ms),
    UINT(meta_journal, last),
    UINT(meta_journal, last_ms),
    CHECK(journal_is_bounded));

FIELDS(meta_reader,
    U8(meta_reader, kind, 0, META_READER_REPLICA),
    BYTES(meta_reader, name, META_READER_NAME_BYTES_MAX),
    UINT(meta_reader, id),
    FLAGS,
    FLAG(meta_reader, closed),
    FLAG(meta_reader, greets),
    FLAG(meta_reader, has_account),
    FLAG(meta_reader, is_operators),
    WHEN(meta_reader, has_account, 1, 1),
    BYTES(meta_reader, account, META_ACCOUNT_ID_BYTES),
    UINT(meta_reader, cursor),
    UINT(meta_reader, passed),
    UINT(meta_reader, until),
    UINT(meta_reader, until_number),
    UINT(meta_reader, dropped),
    UINT(meta_reader, seen_ms));

FIELDS(meta_change,
    UINT(meta_change, sequence),
    UINT(meta_change, number),
    UINT(meta_change, time_ms),
    U8(meta_change, what, 1, META_CHANGE_END - 1),
    U8(meta_change, cause, 0, META_CAUSE_END - 1),
    FLAGS,
    FLAG(meta_change, versioned),
    FLAG(meta_change, null_version),
    FLAG(meta_change, delete_marker),
    FLAG(meta_change, has_foreign_id),
    WHEN(meta_change, has_foreign_id, 1, 1),
    BYTES(meta_change, foreign_id, META_FOREIGN_ID_BYTES_MAX),
    WHEN(meta_change, what, META_CHANGE_RESTORED, META_CHANGE_RESTORED),
    UINT(meta_change, restored_until_ms),
    UINT(meta_change, part_number),
    BYTES(meta_change, key, KEY_BYTES_MAX),
    UINT(meta_change, version_seq),
    U64(meta_change, version_nonce),
    UINT(meta_change, size),
    BYTES(meta_change, etag, BYTES_ANY),
    BYTES(meta_change, detail, BYTES_ANY),
    BYTES(meta_change, principal, META_ORIGIN_BYTES_MAX),
    BYTES(meta_change, address, META_ORIGIN_BYTES_MAX),
    BYTES(meta_change, request_id, META_ORIGIN_BYTES_MAX),
    BYTES(meta_change, host_id, META_ORIGIN_BYTES_MAX));

static FIELDS(meta_amount,
    UINT(meta_amount, bytes),
    UINT(meta_amount, objects));

FIELDS(meta_quota,
    U8(meta_quota, scope, META_QUOTA_BUCKET, META_QUOTA_USER),
    BYTES_IN(meta_quota, name, 1, META_QUOTA_NAME_BYTES_MAX),
    PART(meta_quota, most, meta_amount),
    PART(meta_quota, soft, meta_amount),
    PART(meta_quota, used, meta_amount));

FIELDS(meta_usage_point,
    BYTES_IN(meta_usage_point, series, 1, META_USAGE_SERIES_BYTES_MAX),
    UINT(meta_usage_point, hour),
    PART(meta_usage_point, amount, meta_amount));

static FIELDS(attributes_texts,
    BYTES(meta_attributes, tags, BYTES_ANY),
    BYTES(meta_attributes, acl, BYTES_ANY));
static FIELDS(attributes_lock,
    U8(meta_attributes, hold, 0, META_HOLD_OFF),
    UINT(meta_attributes, retain_until_ms));
static FIELDS(attributes_event,
    U8(meta_attributes, event_hold, META_HOLD_ON, META_HOLD_OFF),
    UINT(meta_attributes, event_days),
    UINT(meta_attributes, event_years));

#define LOCK_STAMPS 0x40u /* beside LOCK_EVENT: they stand last */
static FIELDS(attributes_stamps,
    UINT(meta_attributes, stamps[META_STAMP_TAGS]),
    UINT(meta_attributes, stamps[META_STAMP_ACL]),
    UINT(meta_attributes, stamps[META_STAMP_RETENTION]),
    UINT(meta_attributes, stamps[META_STAMP_HOLD]));

static void attributes_encode(struct enc *enc, const void *part)
{
    const struct meta_attributes *in = part;
    bool event = in->event_hold != META_HOLD_UNSET, stamps = meta_attributes_stamp(in) != 0;
    fields_encode(enc, &attributes_texts_fields, in);
    enc_u8(enc, (uint8_t)(in->lock_mode | (event ? LOCK_EVENT : 0) | (stamps ? LOCK_STAMPS : 0)));
    fields_encode(enc, &attributes_lock_fields, in);
    if (event) {
        fields_encode(enc, &attributes_event_fields, in);
    }
    if (stamps) {
        fields_encode(enc, &attributes_stamps_fields, in);
    }
}

static void attributes_decode(struct dec *dec, void *part)
{
    struct meta_attributes *ret = part;
    fields_decode_part(dec, &attributes_texts_fields, ret);
    uint8_t mode = dec_u8(dec);
    ret->lock_mode = mode & (LOCK_STAMPS - 1);
    fields_decode_part(dec, &attributes_lock_fields, ret);
    if ((mode & LOCK_EVENT) != 0) {
        fields_decode_part(dec, &attributes_event_fields, ret);
    }
    if ((mode & LOCK_STAMPS) != 0) {
        fields_decode_part(dec, &attributes_stamps_fields, ret);
    }
    dec->failed = dec->failed || ret->lock_mode > META_LOCK_COMPLIANCE;
}

const struct fields meta_attributes_fields = { .encode = attributes_encode, .decode = attributes_decode, .least_bytes = 5 };

/* In the byte of the versioning: documents and lock follow the rest. Buckets without either are as level 1 writes them. */
#define BUCKET_SETTINGS 0x80u
#define BUCKET_OWN_MEDIUM 0x40u
#define BUCKET_COMPRESSES 0x20u
#define BUCKET_ONE_OWNER  0x10u

static FIELDS(bucket_names,
    UINT(meta_bucket, id),
    BYTES(meta_bucket, name, BUCKET_NAME_BYTES_MAX),
    BYTES(meta_bucket, owner, 128),
    BYTES(meta_bucket, region, 64),
    UINT(meta_bucket, created_ms));
static FIELDS(bucket_numbers,
    U8(meta_bucket, class_k, 0, CODE_K_MAX),
    U8_MEDIUM(meta_bucket, class_m, 0, CODE_M_MAX, class_medium),
    UINT(meta_bucket, objects),
    UINT(meta_bucket, bytes),
    UINT(meta_bucket, revision));
static FIELDS(bucket_settings,
    UINT(meta_bucket, documents),
    PART(meta_bucket, lock, meta_bucket_lock));

static void bucket_encode(struct enc *enc, const void *part)
{
    const struct meta_bucket *in = part;
    bool settings = in->documents != 0 || in->lock.enabled;
    fields_encode(enc, &bucket_names_fields, in);
    enc_u8(enc, (uint8_t)(in->versioning | (settings ? BUCKET_SETTINGS : 0) | (in->has_own_medium ? BUCKET_OWN_MEDIUM : 0) |
                          (in->compresses ? BUCKET_COMPRESSES : 0) | (in->has_had_one_owner ? BUCKET_ONE_OWNER : 0)));
    fields_encode(enc, &bucket_numbers_fields, in);
    if (settings) {
        fields_encode(enc, &bucket_settings_fields, in);
    }
}

static void bucket_decode(struct dec *dec, void *part)
{
    struct meta_bucket *ret = part;
    fields_decode_part(dec, &bucket_names_fields, ret);
    uint8_t versioning = dec_u8(dec);
    ret->versioning = versioning & (BUCKET_ONE_OWNER - 1);
    ret->has_had_one_owner = (versioning & BUCKET_ONE_OWNER) != 0;
    ret->compresses = (versioning & BUCKET_COMPRESSES) != 0;
    ret->has_own_medium = (versioning & BUCKET_OWN_MEDIUM) != 0;
    fields_decode_part(dec, &bucket_numbers_fields, ret);
    if ((versioning & BUCKET_SETTINGS) != 0) {
        fields_decode_part(dec, &bucket_settings_fields, ret);
    }
    dec->failed = dec->failed || ret->versioning > META_VERSIONING_SUSPENDED;
}

const struct fields meta_bucket_fields = { .encode = bucket_encode, .decode = bucket_decode, .least_bytes = 11 };

FIELDS(meta_part_ref,
    UINT(meta_part_ref, number),
    RAW(meta_part_ref, part_id),
    UINT(meta_part_ref, size),
    BYTES(meta_part_ref, etag_md5, 16),
    BYTES(meta_part_ref, checksum, CHECKSUM_BYTES_MAX));

FIELDS(meta_body,
    BYTES(meta_body, headers, BYTES_ANY),
    BYTES(meta_body, user_metadata, BYTES_ANY),
    PART(meta_body, checksum, meta_checksum),
    U8(meta_body, data_kind, 0, META_DATA_PARTS),
    WHEN(meta_body, data_kind, META_DATA_INLINE, META_DATA_INLINE),
    BYTES(meta_body, inline_bytes, INLINE_BYTES_MAX),
    WHEN(meta_body, data_kind, META_DATA_EXTENTS, META_DATA_EXTENTS),
    ARRAY(meta_body, ref_count, refs, EXTENT_REFS_MAX, extent_ref),
    WHEN(meta_body, data_kind, META_DATA_PARTS, META_DATA_PARTS),
    ARRAY(meta_body, part_count, parts, PARTS_MAX, meta_part_ref));

FIELDS(meta_disk,
    RAW(meta_disk, id.bytes),
    RAW(meta_disk, node.bytes),
    U8_MEDIUM(meta_disk, state, META_DISK_IN, META_DISK_DRAINING, medium),
    WHEN(meta_disk, medium, MEDIUM_HDD, MEDIUM_COUNT),
    U8(meta_disk, medium_source, 0, MEDIUM_FROM_COMMAND),
    UINT(meta_disk, bytes),
    BYTES(meta_disk, path, 4096),
    BYTES(meta_disk, zone, 256),
    BYTES(meta_disk, rack, 256),
    RAW(meta_disk, replaces.bytes));

FIELDS(meta_node,
    RAW(meta_node, id.bytes),
    U8(meta_node, role, 0, UINT8_MAX),
    U8(meta_node, state, META_NODE_IN, META_NODE_REMOVED_FOR_EVER),
    RAW(meta_node, key_hash),
    BYTES(meta_node, address, META_ADDRESS_BYTES_MAX),
    BYTES(meta_node, name, META_LABEL_BYTES_MAX),
    BYTES(meta_node, zone, META_LABEL_BYTES_MAX),
    BYTES(meta_node, rack, META_LABEL_BYTES_MAX));

FIELDS(meta_token,
    RAW(meta_token, id),
    U8(meta_token, role, 0, UINT8_MAX),
    RAW(meta_token, secret_hash),
    U64(meta_token, expires_ms));

/* The last byte of a group; what has no class is encoded as before there were classes. */
#define GROUP_WRITABLE 1u
#define GROUP_HAS_CLASS 2u

static FIELDS(group_begin,
    UINT(meta_group, id),
    UINT(meta_group, epoch),
    U8(meta_group, disk_count, 0, GROUP_DISKS_MAX));
static FIELDS(group_class,
    U8(meta_group, class_k, 1, CODE_K_MAX),
    U8_MEDIUM(meta_group, class_m, 0, CODE_M_MAX, medium),
    U64(meta_group, primary));

static void group_encode(struct enc *enc, const void *part)
{
    const struct meta_group *in = part;
    ASSERT(in->disk_count <= GROUP_DISKS_MAX);
    fields_encode(enc, &group_begin_fields, in);
    enc_raw(enc, in->disks, in->disk_count * sizeof(in->disks[0]));
    enc_u8(enc, (uint8_t)((in->writable ? GROUP_WRITABLE : 0) | (in->class_k > 0 ? GROUP_HAS_CLASS : 0)));
    if (in->class_k > 0) {
        fields_encode(enc, &group_class_fields, in);
    }
}

static void group_decode(struct dec *dec, void *part)
{
    struct meta_group *ret = part;
    fields_decode_part(dec, &group_begin_fields, ret);
    if (dec->failed) {
        return;
    }
    dec_copy(dec, ret->disks, ret->disk_count * sizeof(ret->disks[0]));
    unsigned flags = dec_u8(dec);
    ret->writable = (flags & GROUP_WRITABLE) != 0;
    if ((flags & GROUP_HAS_CLASS) != 0) {
        fields_decode_part(dec, &group_class_fields, ret);
    }
    dec->failed = dec->failed || flags > (GROUP_WRITABLE | GROUP_HAS_CLASS);
}

const struct fields meta_group_fields = { .encode = group_encode, .decode = group_decode, .least_bytes = 4 };

FIELDS(meta_upload,
    BYTES(meta_upload, key, KEY_BYTES_MAX),
    RAW(meta_upload, upload_id),
    UINT(meta_upload, initiated_ms),
    PART(meta_upload, row, meta_row),
    BYTES(meta_upload, headers, BYTES_ANY),
    BYTES(meta_upload, user_metadata, BYTES_ANY),
    WHEN(meta_upload, row.has_attributes, true, true),
    PART(meta_upload, attributes, meta_attributes));

FIELDS(meta_part,
    UINT(meta_part, number),
    UINT(meta_part, size),
    UINT(meta_part, mtime_ms),
    BYTES(meta_part, etag_md5, 16),
    PART(meta_part, checksum, meta_checksum));

FIELDS(meta_bundle,
    RAW(meta_bundle, id.bytes),
    U64(meta_bundle, tier),
    UINT(meta_bundle, bucket_id),
    U8(meta_bundle, state, META_BUNDLE_OPEN, META_BUNDLE_CONDEMNED),
    BOOL(meta_bundle, is_unsure),
    BOOL(meta_bundle, awaits_salvage),
    UINT(meta_bundle, bytes),
    UINT(meta_bundle, live_extents),
    UINT(meta_bundle, live_bytes),
    UINT(meta_bundle, dead_index),
    UINT(meta_bundle, dead_ms));

FIELDS(meta_backup,
    BYTES(meta_backup, name, META_BACKUP_NAME_BYTES_MAX),
    UINT(meta_backup, oldest_index),
    UINT(meta_backup, noted_ms));

FIELDS(meta_tier_total,
    U64(meta_tier_total, tier),
    UINT(meta_tier_total, bundles),
    UINT(meta_tier_total, bytes),
    UINT(meta_tier_total, live_extents),
    UINT(meta_tier_total, live_bytes),
    UINT(meta_tier_total, open_bundles),
    UINT(meta_tier_total, dead_bundles),
    UINT(meta_tier_total, dead_bytes));

FIELDS(meta_tier_usage,
    UINT(meta_tier_usage, bucket_id),
    BYTES(meta_tier_usage, storage_class, 64),
    UINT(meta_tier_usage, versions),
    UINT(meta_tier_usage, bytes),
    UINT(meta_tier_usage, restoring),
    UINT(meta_tier_usage, restoring_bytes),
    UINT(meta_tier_usage, restored),
    UINT(meta_tier_usage, restored_bytes));

FIELDS(meta_restore,
    UINT(meta_restore, id),
    UINT(meta_restore, bucket_id),
    BYTES(meta_restore, key, KEY_BYTES_MAX),
    UINT(meta_restore, seq),
    U64(meta_restore, nonce),
    UINT(meta_restore, size),
    BYTES(meta_restore, storage_class, 64),
    UINT(meta_restore, days),
    U8(meta_restore, speed, 0, UINT8_MAX),
    UINT(meta_restore, requested_ms),
    UINT(meta_restore, offset),
    UINT(meta_restore, until_ms));

#define X(part)                                                \
    void part##_encode(struct enc *enc, const struct part *in) \
    {                                                          \
        fields_encode(enc, &part##_fields, in);                \
    }                                                          \
    void part##_decode(struct dec *dec, struct part *ret)      \
    {                                                          \
        memset(ret, 0, sizeof(*ret));                          \
        fields_decode_part(dec, &part##_fields, ret);          \
    }
META_PARTS(X)
#undef X

uint64_t meta_period_ms(uint32_t days, uint32_t years)
{
    return (days + (uint64_t)years * 365) * 24 * 60 * 60 * 1000;
}

uint64_t meta_retained_until(const struct meta_attributes *in, uint64_t now_ms)
{
    uint64_t released = in->event_hold == META_HOLD_ON ? now_ms + meta_period_ms(in->event_days, in->event_years) : 0;
    return released > in->retain_until_ms ? released : in->retain_until_ms;
}

uint8_t meta_repair_rank(const struct extent *extent)
{
    unsigned gone = (unsigned)__builtin_popcount(extent->missing);
    return gone > extent->code.m ? 255 : (uint8_t)(extent->code.m - gone);
}

bool meta_extent_smaller(const struct extent *extent)
{
    const struct extent_code *code = &extent->code;
    return code->m < extent->class_m ||
           ((code->matrix != MATRIX_COPIES || extent->is_stopgap) && code->k + code->m < extent->class_k + extent->class_m);
}

uint64_t meta_extent_stripes(const struct extent *extent)
{
    uint64_t stripe_bytes = (uint64_t)extent->code.k * extent->code.cell_bytes;
    return extent_is_tiered(extent) ? 0 : (extent->stored_bytes + stripe_bytes - 1) / stripe_bytes;
}

void meta_pairs_append(struct enc *enc, struct slice name, struct slice value)
{
    enc_bytes(enc, name);
    enc_bytes(enc, value);
}

bool meta_pairs_next(struct slice pairs, size_t *at, struct meta_pair *ret)
{
    if (*at >= pairs.len) {
        return false;
    }
    struct dec dec = dec_of(slice_skip(pairs, *at));
    struct meta_pair pair = { dec_bytes(&dec), SLICE_EMPTY };
    pair.value = dec_bytes(&dec);
    if (dec.failed) {
        return false;
    }
    *at += dec.at;
    *ret = pair;
    return true;
}
