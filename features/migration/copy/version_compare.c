#include "features/migration/copy/version_compare.h"

#include "common/base/hex.h"

#define MD5_DIGITS (2 * MD5_BYTES)

/* Cairn's opaque ETags, and those of files that an old MinIO found on its disk, end in eight zero bytes. */
static bool etag_is_digest(const struct source_object *source)
{
    static const uint8_t zeros[MD5_BYTES / 2];
    uint8_t bytes[MD5_BYTES];
    const struct slice etag = source->etag;
    const bool has_form = etag.len == MD5_DIGITS || (etag.len > MD5_DIGITS && etag.data[MD5_DIGITS] == '-' && source->part_count > 0);
    return has_form && !sse_hides_md5(source->encryption) && hex_decode((const char *)etag.data, MD5_DIGITS, bytes) &&
           memcmp(bytes + sizeof(zeros), zeros, sizeof(zeros)) != 0;
}

/*
 * A source may keep an ETag across a copy that changes the parts or the encryption, so a checksum overrules it. The ETag of a plain object
 * must match in any case, because replication and `cairn batch verify` take it for the MD5.
 */
const char *version_compare_sums(const struct source_object *source, struct slice etag, const struct checksum_value *checksum)
{
    const bool has_checksum = source->checksum.kind == checksum->kind && source->checksum.type == checksum->type;
    const bool is_plain = source->part_count == 0 && source->encryption == SSE_NONE;
    if (has_checksum && !checksum_equal(&source->checksum, checksum)) {
        return "the bytes that the source sent do not match its checksum";
    }
    if ((is_plain || !has_checksum) && etag.len > 0 && etag_is_digest(source) && !s3_names_equal(source->etag, etag)) {
        return "the bytes that the source sent do not match its ETag";
    }
    return NULL;
}

bool version_compare_has_sum(const struct source_object *source, bool has_same_parts)
{
    const bool has_checksum = source->checksum.kind != CHECKSUM_NONE;
    if (has_same_parts) {
        return has_checksum || etag_is_digest(source);
    }
    return has_checksum && source->checksum.type == CHECKSUM_FULL_OBJECT && checksum_combines(source->checksum.kind);
}

const char *version_compare_row(const struct remote_entry *source, const struct meta_row *copy)
{
    if (source->is_marker != copy->delete_marker) {
        return "only one side is a delete marker";
    }
    if (source->size != copy->size) {
        return "the size differs";
    }
    if (source->etag.len > 0 && !slice_equal(source->etag, copy->etag)) {
        return "the ETag differs";
    }
    return source->mtime_ms != copy->mtime_ms ? "the modification time differs" : NULL;
}

const char *version_compare_record(const struct source_object *source, const struct meta_object_reply *copy, bool is_encrypted)
{
    const struct checksum_value *sum = &source->checksum;
    if (source->encryption != SSE_NONE && !is_encrypted) {
        return "it is encrypted only at the source";
    }
    if (!slice_equal(source->headers, copy->body.headers)) {
        return "the content headers differ";
    }
    if (!slice_equal(source->user_metadata, copy->body.user_metadata)) {
        return "the user metadata differs";
    }
    if (sum->kind != CHECKSUM_NONE && (sum->kind != copy->body.checksum.algorithm ||
                                       !slice_equal(slice_of(sum->bytes, checksum_bytes(sum->kind)), copy->body.checksum.value))) {
        return "the checksum differs";
    }
    return NULL;
}

/* While an event hold is on, the date that the source shows moves with its clock. */
static bool retention_is_equal(const struct meta_attributes *a, const struct meta_attributes *b)
{
    return a->lock_mode == b->lock_mode && a->event_hold == b->event_hold && a->event_days == b->event_days &&
           a->event_years == b->event_years && (a->event_hold == META_HOLD_ON || a->retain_until_ms == b->retain_until_ms);
}

unsigned version_compare_attributes(const struct meta_attributes *source, const struct meta_attributes *copy)
{
    unsigned parts = 0;
    parts |= slice_equal(source->tags, copy->tags) ? 0 : META_SET_TAGS;
    parts |= retention_is_equal(source, copy) ? 0 : META_SET_RETENTION;
    parts |= (source->hold == META_HOLD_ON) == (copy->hold == META_HOLD_ON) ? 0 : META_SET_HOLD;
    return parts;
}
