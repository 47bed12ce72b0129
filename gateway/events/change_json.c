#include "gateway/events/change_json.h"

#include "common/base/assert.h"
#include "common/base/digest.h"
#include "common/base/hex.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"
#include "gateway/s3/version_id.h"

json_t *change_json_text(struct slice text)
{
    json_t *json = json_stringn(text.len > 0 ? (const char *)text.data : "", text.len);
    if (json == NULL) {
        struct enc encoded = ENC_INIT;
        s3_uri_encode(&encoded, text, true);
        json = json_stringn((const char *)encoded.data, encoded.len);
        enc_free(&encoded);
    }
    return json;
}

json_t *change_json_time(uint64_t wall_ms)
{
    char text[S3_TIME_ISO_BYTES];
    s3_time_iso(wall_ms, text);
    return json_string(text);
}

json_t *change_json_version(const struct meta_change *change, const struct block_cipher *cipher)
{
    char text[VERSION_ID_TEXT_BYTES];
    if (!change->versioned) {
        return NULL;
    }
    const struct meta_version_id id = { change->version_seq, change->version_nonce, change->null_version, change->foreign_id };
    version_id_format(cipher, &id, text);
    return json_string(text);
}

static bool is_part(const struct meta_change *change)
{
    return change->what == META_CHANGE_PART || change->what == META_CHANGE_PART_COPY;
}

static bool has_bytes(const struct meta_change *change)
{
    return change->what != META_CHANGE_DELETE && change->what != META_CHANGE_MARKER && change->what != META_CHANGE_ABORT &&
           change->what != META_CHANGE_REBUILT && change->what != META_CHANGE_ABSENT;
}

static json_t *hex_json(struct slice bytes)
{
    char text[2 * MD5_BYTES + 1];
    hex_encode(bytes.data, bytes.len < MD5_BYTES ? bytes.len : MD5_BYTES, text);
    return json_string(text);
}

json_t *change_json_size(const struct meta_change *change)
{
    return has_bytes(change) ? json_integer((json_int_t)change->size) : NULL;
}

json_t *change_json_etag(const struct meta_change *change)
{
    return !has_bytes(change) ? NULL : is_part(change) ? hex_json(change->etag) : change_json_text(change->etag);
}

json_t *change_json_upload(const struct meta_change *change)
{
    return is_part(change) || change->what == META_CHANGE_ABORT ? hex_json(change->detail) : NULL;
}

json_t *change_json_part(const struct meta_change *change)
{
    return is_part(change) ? json_integer(change->part_number) : NULL;
}

json_t *change_json_class(const struct meta_change *change)
{
    return change->what != META_CHANGE_CLASS ? NULL : change_json_text(change->detail.len > 0 ? change->detail : slice_str("STANDARD"));
}

static int piece_append(const char *piece, size_t len, void *out)
{
    enc_raw(out, piece, len);
    return 0;
}

void change_json_write(struct enc *out, json_t *json)
{
    int failed = json_dump_callback(json, piece_append, out, JSON_COMPACT);
    ASSERT(failed == 0); /* every text is UTF-8 */
    json_decref(json);
}
