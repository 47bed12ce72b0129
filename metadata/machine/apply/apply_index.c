#include "metadata/machine/apply/apply_index.h"

#include "common/base/crc32c.h"

#include <stdlib.h>

#define CACHE_SLOTS_MIN       256U
#define CACHE_SLOTS_MAX       (1U << 18)
#define CACHE_SLOTS_PER_GROUP 32U

struct tally_row {
    uint8_t key[TALLY_KEY_BYTES];
    struct meta_tally_amount amount; /* or a change of it, modulo 2^64 */
};

void apply_tally_count(struct apply *a, const struct extent *extent, bool is_added)
{
    struct key key;
    key_table_raw(&key, TABLE_EXTENT, extent->id.bytes, ID_BYTES);
    if (!index_fill_covers(&a->m->indexed_until, &key)) {
        return;
    }
    const struct meta_tally_amount amount = tally_key(&key, extent);
    struct tally_row change = { .amount = amount };
    if (!is_added) {
        change.amount = (struct meta_tally_amount){ 0 - amount.extents, 0 - amount.stripes, 0 - amount.shard_bytes };
    }
    memcpy(change.key, key.bytes, TALLY_KEY_BYTES);
    enc_raw(&a->m->tally_changes, &change, sizeof(change));
}

static void amount_add(struct meta_tally_amount *sum, const struct meta_tally_amount *amount)
{
    sum->extents += amount->extents;
    sum->stripes += amount->stripes;
    sum->shard_bytes += amount->shard_bytes;
}

static bool amount_is_zero(const struct meta_tally_amount *amount)
{
    return (amount->extents | amount->stripes | amount->shard_bytes) == 0;
}

/* The cache saves a PUT the look-up. It needs no rollback, since tallies are written only once a command has succeeded. */
static struct tally_row *cache_slot(struct machine *m, const uint8_t key[TALLY_KEY_BYTES])
{
    size_t count = CACHE_SLOTS_MIN;
    while (count < CACHE_SLOTS_MAX && count / CACHE_SLOTS_PER_GROUP < m->group_count) {
        count *= 2;
    }
    const size_t bytes = count * sizeof(struct tally_row);
    if (m->tally_cache.len != bytes) {
        enc_reset(&m->tally_cache);
        memset(enc_reserve(&m->tally_cache, bytes), 0, bytes);
    }
    struct tally_row *slots = (void *)m->tally_cache.data;
    return &slots[crc32c_update(0, key, TALLY_KEY_BYTES) & (count - 1)];
}

static enum errc slot_fill(struct apply *a, const struct key *key, struct tally_row *slot)
{
    struct meta_tally tally = { .group = 0 };
    struct enc *record = machine_record(a->m);
    enum errc rc = apply_get(a, key, record);
    if (rc == ERRC_OK) {
        rc = tally_decode(key_slice(key), enc_slice(record), &tally, a->e);
    }
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    memcpy(slot->key, key->bytes, TALLY_KEY_BYTES);
    slot->amount = tally.amount;
    return ERRC_OK;
}

static enum errc change_write(struct apply *a, const struct tally_row *change)
{
    struct key key;
    struct tally_row *row = cache_slot(a->m, change->key);
    key_table_raw(&key, TABLE_TALLY, change->key + 1, TALLY_KEY_BYTES - 1);
    const enum errc rc = memcmp(row->key, change->key, TALLY_KEY_BYTES) == 0 ? ERRC_OK : slot_fill(a, &key, row);
    if (rc != ERRC_OK) {
        return rc;
    }
    amount_add(&row->amount, &change->amount);
    if (amount_is_zero(&row->amount)) {
        apply_delete(a, &key);
    } else {
        struct enc *record = machine_record(a->m);
        tally_encode(record, &row->amount);
        apply_put(a, &key, record);
    }
    return ERRC_OK;
}

static int change_order(const void *left, const void *right)
{
    return memcmp(left, right, TALLY_KEY_BYTES);
}

enum errc apply_tallies_flush(struct apply *a)
{
    struct tally_row *changes = (void *)a->m->tally_changes.data;
    const size_t count = a->m->tally_changes.len / sizeof(*changes);
    enum errc rc = ERRC_OK;
    if (count > 1) {
        qsort(changes, count, sizeof(*changes), change_order);
    }
    for (size_t i = 0; rc == ERRC_OK && i < count; i++) {
        if (i + 1 < count && change_order(&changes[i], &changes[i + 1]) == 0) {
            amount_add(&changes[i + 1].amount, &changes[i].amount);
        } else if (!amount_is_zero(&changes[i].amount)) {
            rc = change_write(a, &changes[i]);
        }
    }
    return rc;
}

static void mark_set(struct apply *a, const struct key *key, bool is_added)
{
    if (!is_added) {
        apply_delete(a, key);
        return;
    }
    struct enc *record = machine_record(a->m);
    record_bytes_encode(record, SLICE_EMPTY);
    apply_put(a, key, record);
}

void apply_class_index(struct apply *a, const struct meta_bucket *bucket, bool is_added)
{
    struct key key;
    key_table_raw(&key, TABLE_BUCKET, bucket->name.data, bucket->name.len);
    if (index_fill_covers(&a->m->indexed_until, &key)) {
        class_bucket_key(&key, bucket);
        mark_set(a, &key, is_added);
    }
}

void apply_user_index(struct apply *a, struct slice user, uint64_t bucket, bool is_added)
{
    struct key key;
    key_table_u64(&key, TABLE_BUCKET_USER, bucket);
    if (user.len > 0 && index_fill_covers(&a->m->indexed_until, &key)) {
        user_bucket_key(&key, user, bucket);
        mark_set(a, &key, is_added);
    }
}
