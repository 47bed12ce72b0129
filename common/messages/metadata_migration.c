#include "common/messages/metadata_parts.h"

#define MIGRATION_VERSION 1
#define PLACES_EACH_MS    1024
#define PLACE_STRIDE      16                  /* between versions of one time: a place that is taken gives way to the next one up */
#define PLACE_FIRST       (UINT64_C(1) << 32) /* of the time 0, which leaves room for any number of versions with that time */

/* clang-format off */
static FIELDS(meta_migration,
    U8(meta_migration, phase, META_MIGRATION_PREPARING, META_MIGRATION_FINISHED),
    BYTES_IN(meta_migration, remote, 1, META_REMOTE_NAME_BYTES_MAX),
    BYTES_IN(meta_migration, source_bucket, 1, 255),
    UINT(meta_migration, started_ms),
    UINT(meta_migration, finished_ms),
    BYTES(meta_migration, detail, META_MIGRATION_DETAIL_BYTES_MAX));

FIELDS(meta_import,
    IMPLIED(meta_import, given),
    FLAGS,
    FLAG(meta_import, completes_key),
    FLAG(meta_import, id.null_version),
    U64(meta_import, id.seq),
    U64(meta_import, id.nonce),
    BYTES(meta_import, id.foreign_id, META_FOREIGN_ID_BYTES_MAX),
    UINT(meta_import, place));

FIELDS(meta_source_object,
    IMPLIED(meta_source_object, given),
    BOOL(meta_source_object, exists),
    BYTES(meta_source_object, etag, ETAG_BYTES_MAX),
    UINT(meta_source_object, size),
    UINT(meta_source_object, mtime_ms));

static FIELDS(meta_probe,
    BYTES(meta_probe, key, KEY_BYTES_MAX),
    BOOL(meta_probe, id.null_version),
    UINT(meta_probe, id.seq),
    UINT(meta_probe, id.nonce));
/* clang-format on */

void meta_migration_encode(struct enc *enc, const struct meta_migration *in)
{
    enc_u8(enc, MIGRATION_VERSION);
    fields_encode(enc, &meta_migration_fields, in);
}

enum errc meta_migration_decode(struct slice bytes, struct meta_migration *ret)
{
    if (bytes.len == 0 || bytes.data[0] == 0) {
        return ERRC_CORRUPT;
    }
    if (bytes.data[0] != MIGRATION_VERSION) {
        return ERRC_FORMAT;
    }
    return fields_decode(slice_skip(bytes, 1), NULL, &meta_migration_fields, ret, sizeof(*ret));
}

uint64_t meta_import_place(uint64_t mtime_ms, uint64_t newer_place)
{
    const uint64_t latest_ms = (META_IMPORT_PLACE_END - PLACE_FIRST) / PLACES_EACH_MS - 1; /* in the year 2109 */
    const uint64_t by_time = PLACE_FIRST + (mtime_ms < latest_ms ? mtime_ms : latest_ms) * PLACES_EACH_MS;
    if (newer_place == 0 || by_time + PLACE_STRIDE <= newer_place) {
        return by_time;
    }
    return newer_place > PLACE_STRIDE ? newer_place - PLACE_STRIDE : 1;
}

void meta_probe_append(struct enc *enc, const struct meta_probe *in)
{
    fields_encode(enc, &meta_probe_fields, in);
}

bool meta_probe_next(struct dec *dec, struct meta_probe *ret)
{
    if (dec->failed || dec_left(dec) == 0) {
        return false;
    }
    *ret = (struct meta_probe){ .key = SLICE_EMPTY };
    fields_decode_part(dec, &meta_probe_fields, ret);
    return !dec->failed;
}
