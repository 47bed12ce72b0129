#include "gateway/request/object/replica_manifest.h"

#include "gateway/s3/s3_etag.h"
#include "gateway/s3/s3_tags.h"
#include "gateway/s3/s3_uri.h"

#define MANIFEST_VERSION 1
#define TIME_MS_MAX UINT64_C(253402300799999) /* the end of the year 9999 */

enum { FLAG_MIRROR = 1, FLAG_NULL = 2, FLAG_SEALS_TAGS = 4, FLAG_IMPORTED = 8 };

void replica_manifest_encode(struct enc *out, const struct replica_manifest *in)
{
    enc_u8(out, MANIFEST_VERSION);
    enc_u8(out, (uint8_t)((in->is_mirror ? FLAG_MIRROR : 0) | (in->null_version ? FLAG_NULL : 0) | (in->seals_tags ? FLAG_SEALS_TAGS : 0) |
                          (in->is_imported ? FLAG_IMPORTED : 0)));
    if (in->is_imported) {
        enc_bytes(out, slice_str(in->id));
    } else {
        enc_raw(out, in->id, VERSION_ID_DIGITS);
    }
    enc_uint(out, in->mtime_ms);
    enc_u64(out, in->origin);
    enc_bytes(out, in->etag);
    enc_bytes(out, in->owner);
    meta_attributes_encode(out, &in->attributes);
}

static bool is_made_of(struct slice text, size_t most, const char *letters)
{
    bool fits = text.len <= most;
    for (size_t i = 0; fits && i < text.len; i++) {
        fits = text.data[i] != '\0' && strchr(letters, text.data[i]) != NULL;
    }
    return fits;
}

static bool tags_valid(struct slice pairs)
{
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    struct s3_tag tags[S3_OBJECT_TAGS_MAX];
    struct meta_pair pair;
    size_t at = 0, count = 0;
    bool is_text = true;
    while (count < S3_OBJECT_TAGS_MAX && meta_pairs_next(pairs, &at, &pair)) {
        tags[count++] = (struct s3_tag){ pair.name, pair.value };
        is_text = is_text && s3_utf8_valid(pair.name) && s3_utf8_valid(pair.value);
    }
    return at == pairs.len && is_text && s3_tags_check(tags, count, S3_OBJECT_TAGS_MAX, S3_ERROR_BAD_REQUEST, &err) == S3_ERROR_NONE;
}

/* It can stand in a header, between quotes. */
static bool is_quotable(struct slice text, size_t most)
{
    bool fits = text.len <= most;
    for (size_t i = 0; fits && i < text.len; i++) {
        fits = text.data[i] > ' ' && text.data[i] <= '~' && text.data[i] != '"';
    }
    return fits;
}

static void id_decode(struct dec *dec, struct replica_manifest *manifest)
{
    if (!manifest->is_imported) {
        dec_copy(dec, manifest->id, VERSION_ID_DIGITS);
        return;
    }
    const struct slice id = dec_bytes(dec);
    dec->failed = dec->failed || id.len == 0 || !is_quotable(id, META_FOREIGN_ID_BYTES_MAX);
    if (!dec->failed) {
        memcpy(manifest->id, id.data, id.len);
    }
}

static bool etag_valid(const struct replica_manifest *manifest)
{
    return manifest->is_imported ? is_quotable(manifest->etag, ETAG_BYTES_MAX)
                                 : is_made_of(manifest->etag, S3_ETAG_BYTES - 1, "0123456789abcdef-");
}

bool replica_manifest_decode(struct slice bytes, struct replica_manifest *ret)
{
    struct dec dec = dec_of(bytes);
    uint8_t version = dec_u8(&dec), flags = dec_u8(&dec);
    *ret = (struct replica_manifest){ .is_mirror = (flags & FLAG_MIRROR) != 0, .null_version = (flags & FLAG_NULL) != 0,
                                      .seals_tags = (flags & FLAG_SEALS_TAGS) != 0 };
    ret->is_imported = (flags & FLAG_IMPORTED) != 0;
    id_decode(&dec, ret);
    ret->mtime_ms = dec_uint(&dec);
    ret->origin = dec_u64(&dec);
    ret->etag = dec_bytes(&dec);
    ret->owner = dec_bytes(&dec);
    meta_attributes_decode(&dec, &ret->attributes);
    bool is_timely = ret->mtime_ms <= TIME_MS_MAX && ret->attributes.retain_until_ms <= TIME_MS_MAX;
    for (unsigned part = 0; part < META_STAMP_COUNT; part++) {
        is_timely = is_timely && ret->attributes.stamps[part] <= TIME_MS_MAX;
    }
    bool says_more = ret->null_version || ret->seals_tags || ret->owner.len > 0 ||
                     ret->attributes.acl.len > 0 || ret->attributes.stamps[META_STAMP_ACL] != 0;
    return dec_done(&dec) && version == MANIFEST_VERSION && flags <= (FLAG_MIRROR | FLAG_NULL | FLAG_SEALS_TAGS | FLAG_IMPORTED) &&
           is_timely && (ret->is_mirror || !says_more) && etag_valid(ret) && is_made_of(ret->owner, 64, "0123456789abcdef") &&
           tags_valid(ret->attributes.tags);
}
