#include "server/export/manifest_line.h"

#include "common/base/checksum.h"
#include "gateway/s3/s3_time.h"
#include "tools/cli/terminal.h"

#include <string.h>

static void member_set(json_t *line, const char *name, json_t *value)
{
    (void)json_object_set_new_nocheck(line, name, value);
}

static json_t *time_json(uint64_t wall_ms)
{
    char text[S3_TIME_ISO_BYTES];
    s3_time_iso(wall_ms, text);
    return json_string(text);
}

json_t *manifest_line_create(const struct export_name *name, const struct meta_bucket *bucket, const struct meta_row *row)
{
    json_t *line = json_object();
    member_set(line, "bucket", terminal_json_string(name->bucket));
    member_set(line, "key", terminal_json_string(name->key));
    member_set(line, "version_id", json_string(name->version_id));
    member_set(line, "is_latest", json_boolean(name->is_current));
    member_set(line, "last_modified", time_json(row->mtime_ms));
    member_set(line, "owner", terminal_json_string(row->owner.len > 0 ? row->owner : bucket->owner));
    if (row->delete_marker) {
        member_set(line, "delete_marker", json_true());
        return line;
    }
    member_set(line, "size", json_integer((json_int_t)row->size));
    member_set(line, "etag", terminal_json_string(row->etag));
    member_set(line, "storage_class", terminal_json_string(row->storage_class.len > 0 ? row->storage_class : slice_str("STANDARD")));
    return line;
}

static void pairs_set(json_t *line, const char *name, struct slice pairs)
{
    if (pairs.len == 0) {
        return;
    }
    json_t *object = json_object();
    struct meta_pair pair;
    for (size_t at = 0; meta_pairs_next(pairs, &at, &pair);) {
        json_auto_t *pair_name = terminal_json_string(pair.name);
        member_set(object, json_string_value(pair_name), terminal_json_string(pair.value));
    }
    member_set(line, name, object);
}

static void checksum_set(json_t *line, const struct meta_checksum *stored)
{
    const enum checksum_kind kind = (enum checksum_kind)stored->algorithm;
    if (kind == CHECKSUM_NONE || kind >= CHECKSUM_KIND_COUNT || stored->value.len != checksum_bytes(kind)) {
        return;
    }
    struct checksum_value value = { .kind = kind,
                                    .type = stored->type != 0 ? CHECKSUM_COMPOSITE : CHECKSUM_FULL_OBJECT,
                                    .part_count = stored->parts };
    char text[CHECKSUM_TEXT_BYTES];
    memcpy(value.bytes, stored->value.data, stored->value.len);
    (void)checksum_format(&value, text);
    member_set(line, "checksum",
               json_pack("{s:s,s:s,s:s}", "algorithm", checksum_name(kind), "type", checksum_type_name(value.type), "value", text));
}

static void lock_set(json_t *line, const struct meta_attributes *attributes)
{
    if (attributes->lock_mode != META_LOCK_NONE) {
        member_set(line, "lock_mode", json_string(attributes->lock_mode == META_LOCK_COMPLIANCE ? "COMPLIANCE" : "GOVERNANCE"));
    }
    if (attributes->retain_until_ms != 0) {
        member_set(line, "retain_until", time_json(attributes->retain_until_ms));
    }
    if (attributes->hold == META_HOLD_ON) {
        member_set(line, "legal_hold", json_true());
    }
    if (attributes->event_hold == META_HOLD_ON) {
        member_set(line, "event_hold", json_true());
    }
}

void manifest_line_complete(json_t *line, const struct meta_object_reply *reply, const struct key_wrap *wrap)
{
    pairs_set(line, "headers", reply->body.headers);
    pairs_set(line, "metadata", reply->body.user_metadata);
    pairs_set(line, "tags", reply->attributes.tags);
    checksum_set(line, &reply->body.checksum);
    lock_set(line, &reply->attributes);
    if (wrap->mode != SSE_NONE) {
        member_set(line, "encryption", json_string(sse_name(wrap->mode)));
    }
    if (wrap->arn.len > 0) {
        member_set(line, "kms_key_id", terminal_json_string(wrap->arn));
    }
}
