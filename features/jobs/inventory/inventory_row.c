#include "features/jobs/inventory/inventory_row.h"

#include "common/base/assert.h"
#include "common/base/base64.h"
#include "common/base/checksum.h"
#include "gateway/access/acl.h"
#include "gateway/s3/s3_etag.h"

#define ACL_ARENA_BYTES (64u << 10)
#define TIME_MS_MAX UINT64_C(253402300799999) /* the end of the year 9999: rules may count further, a file's reader does not */

static bool has(const struct inventory_source *source, enum inventory_column column)
{
    return (source->columns & INVENTORY_BIT(column)) != 0;
}

bool inventory_wants_attributes(const struct inventory_source *source)
{
    return has(source, INVENTORY_RETAINED) || has(source, INVENTORY_LOCK_MODE) || has(source, INVENTORY_HOLD) ||
           has(source, INVENTORY_ACL) || (has(source, INVENTORY_EXPIRES) && source->rules.ask_tags);
}

bool inventory_wants_wraps(const struct inventory_source *source)
{
    return has(source, INVENTORY_ENCRYPTION) || has(source, INVENTORY_BUCKET_KEY);
}

static struct parquet_value text_of(struct slice text)
{
    return (struct parquet_value){ .is_there = text.len > 0, .text = text };
}

static struct parquet_value word_of(const char *word)
{
    return text_of(slice_str(word));
}

static struct parquet_value number_of(uint64_t number)
{
    return (struct parquet_value){ .is_there = true, .number = number };
}

/* JSON in base64. Ids and addresses of groups need no escapes. */
static struct parquet_value acl_of(struct inventory_row *row, struct slice stored, struct slice owner)
{
    struct arena arena;
    struct s3_acl acl;
    arena_init(&arena, ACL_ARENA_BYTES);
    bool fits = acl_describe(stored, owner, false, &(struct account_directory){ .data = NULL }, &arena, &acl);
    ASSERT(fits);
    enc_reset(&row->acl);
    enc_format(&row->acl, "{\"version\":\"2022-11-10\",\"status\":\"AVAILABLE\",\"grants\":[");
    for (const struct s3_grant *grant = acl.grants; grant < acl.grants + acl.grant_count; grant++) {
        bool is_group = grant->grantee == S3_GRANTEE_GROUP;
        enc_format(&row->acl, "%s{\"%s\":\"%.*s\",\"type\":\"%s\",\"permission\":\"%s\"}", grant > acl.grants ? "," : "",
                   is_group ? "uri" : "canonicalId", (int)grant->value.len, (const char *)grant->value.data,
                   is_group ? "Group" : "CanonicalUser", s3_permission_name(grant->permission));
    }
    enc_format(&row->acl, "]}");
    arena_done(&arena);
    enc_reset(&row->acl_text);
    char *text = (char *)enc_reserve(&row->acl_text, base64_len(row->acl.len) + 1);
    return text_of(slice_of(text, base64_encode(row->acl.data, row->acl.len, text)));
}

static void lock_fill(struct parquet_value *values, const struct meta_attributes *attributes, uint64_t now_ms)
{
    if (attributes->lock_mode != META_LOCK_NONE) {
        values[INVENTORY_RETAINED] = number_of(meta_retained_until(attributes, now_ms));
        values[INVENTORY_LOCK_MODE] = word_of(attributes->lock_mode == META_LOCK_COMPLIANCE ? "COMPLIANCE" : "GOVERNANCE");
    }
    if (attributes->hold != META_HOLD_UNSET) {
        values[INVENTORY_HOLD] = word_of(attributes->hold == META_HOLD_ON ? "ON" : "OFF");
    }
}

static struct parquet_value expiry_of(const struct inventory_source *source, struct lifecycle_version version, struct slice pairs)
{
    struct s3_tag tags[S3_OBJECT_TAGS_MAX];
    lifecycle_walk_tags(&version, pairs, tags);
    struct lifecycle_end end = lifecycle_of_version(&source->rules, &version, source->day_ms);
    bool goes = end.act == LIFECYCLE_EXPIRE || end.act == LIFECYCLE_DROP;
    return (struct parquet_value){ .is_there = goes && end.due_ms <= TIME_MS_MAX, .number = end.due_ms };
}

static void object_fill(struct inventory_row *row, const struct inventory_source *source, const struct meta_row *version,
                        const struct meta_attributes *attributes)
{
    struct parquet_value *values = row->values;
    struct slice owner = source->owns_all || version->owner.len == 0 ? source->owner : version->owner;
    values[INVENTORY_SIZE] = number_of(version->size);
    values[INVENTORY_ETAG] = text_of(version->etag);
    values[INVENTORY_CLASS] = version->storage_class.len > 0 ? text_of(version->storage_class) : word_of("STANDARD");
    values[INVENTORY_IS_MULTIPART] = number_of(s3_etag_is_of_parts(version->etag));
    if (meta_row_replication_status(version) != NULL) {
        values[INVENTORY_REPLICATION] = word_of(meta_row_replication_status(version));
    }
    values[INVENTORY_OWNER] = text_of(owner);
    lock_fill(values, attributes, source->now_ms);
    if (version->checksum_algorithm != CHECKSUM_NONE && version->checksum_algorithm < CHECKSUM_KIND_COUNT) {
        values[INVENTORY_CHECKSUM] = word_of(checksum_name(version->checksum_algorithm));
    }
    if (has(source, INVENTORY_ACL)) {
        values[INVENTORY_ACL] = acl_of(row, source->owns_all ? SLICE_EMPTY : attributes->acl, owner);
    }
}

void inventory_row_fill(struct inventory_row *row, const struct inventory_source *source, const struct meta_list_entry *entry,
                        const struct meta_attributes *attributes, const struct key_wrap *wrap, const struct lifecycle_above *above,
                        bool is_last)
{
    struct parquet_value *values = row->values;
    memset(row->values, 0, sizeof(row->values));
    values[INVENTORY_BUCKET] = text_of(source->bucket);
    values[INVENTORY_KEY] = text_of(entry->key);
    values[INVENTORY_IS_LATEST] = number_of(entry->latest);
    values[INVENTORY_IS_MARKER] = number_of(entry->row.delete_marker);
    values[INVENTORY_MODIFIED] = number_of(entry->row.mtime_ms / 1000 * 1000); /* as a listing has it */
    if (has(source, INVENTORY_VERSION) && !entry->row.null_version) {
        version_id_of_row(source->cipher, &entry->row, row->version);
        values[INVENTORY_VERSION] = word_of(row->version);
    }
    if (!entry->row.delete_marker) {
        object_fill(row, source, &entry->row, attributes);
    }
    if (!entry->row.delete_marker && wrap != NULL) {
        values[INVENTORY_ENCRYPTION] = word_of(sse_name(wrap->mode));
        values[INVENTORY_BUCKET_KEY] = word_of(wrap->bucket_key ? "ENABLED" : "DISABLED");
    }
    if (!entry->row.delete_marker && has(source, INVENTORY_EXPIRES)) {
        values[INVENTORY_EXPIRES] = expiry_of(source, lifecycle_walk_look(above, entry, is_last), attributes->tags);
    }
}

void inventory_row_done(struct inventory_row *row)
{
    enc_free(&row->acl);
    enc_free(&row->acl_text);
}
