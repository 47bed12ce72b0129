#include "metadata/machine/index_rows.h"

#include "common/base/bytes.h"
#include "metadata/machine/machine_state.h"

enum errc index_fill_decode(struct slice value, struct key *ret_indexed_until, struct error *e)
{
    struct slice bytes;
    if (record_bytes_decode(value, &bytes) != ERRC_OK || bytes.len == 0 || bytes.len > sizeof(ret_indexed_until->bytes)) {
        return record_error(e, ERRC_CORRUPT, "the progress of the indexes");
    }
    ret_indexed_until->len = 0;
    key_raw(ret_indexed_until, bytes.data, bytes.len);
    return ERRC_OK;
}

enum errc index_fill_get(struct kv *kv, bool cached_only, struct key *ret_indexed_until, struct error *e)
{
    static const uint8_t key = TABLE_INDEX_FILL;
    struct enc value = ENC_INIT;
    ret_indexed_until->len = 0;
    enum errc rc = kv->vt->get(kv, slice_of(&key, 1), cached_only, &value, e);
    if (rc == ERRC_OK) {
        rc = index_fill_decode(enc_slice(&value), ret_indexed_until, e);
    }
    enc_free(&value);
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

void tally_key_prefix(struct key *key, bool needs_repair, uint32_t group)
{
    key_begin(key, TABLE_TALLY);
    key_u8(key, needs_repair);
    key_u32(key, group);
}

struct meta_tally_amount tally_key(struct key *key, const struct extent *extent)
{
    const struct meta_tally tally = meta_tally_of(extent);
    const uint8_t code[] = { tally.matrix, tally.k, tally.m, tally.class_k, tally.class_m, tally.is_stopgap };
    tally_key_prefix(key, extent_in_repair(extent), tally.group);
    key_raw(key, code, sizeof(code));
    key_u64(key, tally.present);
    key_u64(key, tally.missing);
    return tally.amount;
}

void tally_encode(struct enc *enc, const struct meta_tally_amount *amount)
{
    enc_reset(enc);
    enc_u8(enc, RECORD_VERSION);
    enc_uint(enc, amount->extents);
    enc_uint(enc, amount->stripes);
    enc_uint(enc, amount->shard_bytes);
}

enum errc tally_decode(struct slice key, struct slice value, struct meta_tally *ret, struct error *e)
{
    struct dec dec;
    const enum errc rc = key.len == TALLY_KEY_BYTES ? record_walk(value, &dec) : ERRC_CORRUPT;
    if (rc != ERRC_OK) {
        return record_error(e, rc, "a tally");
    }
    const uint8_t *shape = key.data + TALLY_PREFIX_BYTES;
    *ret = (struct meta_tally){
        .group = load_be32(key.data + 2),
        .matrix = shape[0],
        .k = shape[1],
        .m = shape[2],
        .class_k = shape[3],
        .class_m = shape[4],
        .is_stopgap = shape[5] != 0,
        .present = load_be64(shape + 6),
        .missing = load_be64(shape + 14),
    };
    ret->amount.extents = dec_uint(&dec);
    ret->amount.stripes = dec_uint(&dec);
    ret->amount.shard_bytes = dec_uint(&dec);
    return dec_done(&dec) ? ERRC_OK : record_error(e, ERRC_CORRUPT, "a tally");
}

void class_bucket_key(struct key *key, const struct meta_bucket *bucket)
{
    key_begin(key, TABLE_CLASS_BUCKET);
    key_u8(key, bucket->class_k);
    key_u8(key, bucket->class_m);
    key_u8(key, bucket->class_medium);
    key_raw(key, bucket->name.data, bucket->name.len);
}

void user_bucket_key(struct key *key, struct slice user, uint64_t bucket)
{
    key_begin(key, TABLE_USER_BUCKET);
    key_escaped(key, user);
    key_end_mark(key);
    key_u64(key, bucket);
}
