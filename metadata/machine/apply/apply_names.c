#include "metadata/machine/apply/apply_names.h"

#include "common/base/level.h"

#define COUNT_SETTING "bucket-names" /* how many are recorded; it exists while the history is complete */
#define NAME_SETTINGS "bucket-name/" /* the only owner of that name; empty: it may have had several */

static void setting_key(struct key *key, const char *setting, struct slice name)
{
    key_table_raw(key, TABLE_SETTING, setting, strlen(setting));
    key_raw(key, name.data, name.len);
}

static enum errc setting_get(struct apply *a, const char *setting, struct slice name, struct slice *ret_value)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    setting_key(&key, setting, name);
    const enum errc rc = apply_get(a, &key, record);
    if (rc == ERRC_OK && record_bytes_decode(enc_slice(record), ret_value) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "the history of bucket names");
    }
    return rc;
}

static void setting_put(struct apply *a, const char *setting, struct slice name, struct slice value)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    setting_key(&key, setting, name);
    record_bytes_encode(record, value);
    apply_put(a, &key, record);
}

static void count_put(struct apply *a, uint64_t count)
{
    struct enc value = ENC_INIT;
    enc_uint(&value, count);
    setting_put(a, COUNT_SETTING, SLICE_EMPTY, enc_slice(&value));
    enc_free(&value);
}

/* NOT_FOUND: the history is not complete. The sites of a pair share root's keys, but not their deleted buckets. */
static enum errc count_get(struct apply *a, uint64_t *ret_count)
{
    struct slice value;
    if (machine_level(a->m) < LEVEL_NAMES || a->m->was_ever_paired) {
        return ERRC_NOT_FOUND;
    }
    const enum errc rc = setting_get(a, COUNT_SETTING, SLICE_EMPTY, &value);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct dec dec = dec_of(value);
    *ret_count = dec_uint(&dec);
    return dec_done(&dec) ? ERRC_OK : ERRC_NOT_FOUND;
}

void apply_names_history_lost(struct apply *a)
{
    struct key key;
    if (machine_level(a->m) >= LEVEL_NAMES) {
        setting_key(&key, COUNT_SETTING, SLICE_EMPTY);
        apply_delete(a, &key);
    }
}

enum errc apply_names_bucket_begin(struct apply *a, struct meta_bucket *bucket)
{
    uint64_t count;
    struct slice owner = SLICE_EMPTY;
    bucket->has_had_one_owner = false;
    enum errc rc = count_get(a, &count);
    if (rc == ERRC_OK) {
        rc = setting_get(a, NAME_SETTINGS, bucket->name, &owner);
        bucket->has_had_one_owner = rc == ERRC_NOT_FOUND || (owner.len > 0 && slice_equal(owner, bucket->owner));
    }
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

enum errc apply_names_bucket_end(struct apply *a, const struct meta_bucket *bucket)
{
    uint64_t count = 0;
    struct slice owner;
    enum errc rc = count_get(a, &count);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = setting_get(a, NAME_SETTINGS, bucket->name, &owner);
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    count += rc == ERRC_NOT_FOUND;
    if (count > NAMES_RECORDED_MAX) {
        apply_names_history_lost(a);
        return ERRC_OK;
    }
    count_put(a, count);
    setting_put(a, NAME_SETTINGS, bucket->name, bucket->has_had_one_owner ? bucket->owner : SLICE_EMPTY);
    return ERRC_OK;
}

/* ---- the upgrade ---- */

static enum errc first_unused_id_find(struct apply *a, uint64_t *ret_id)
{
    for (*ret_id = 1;; ++*ret_id) {
        struct key key;
        key_table_u64(&key, TABLE_BUCKET_NAME, *ret_id);
        const enum errc rc = apply_get(a, &key, machine_record(a->m));
        if (rc != ERRC_OK) {
            return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
        }
    }
}

static enum errc buckets_mark(struct apply *a, uint64_t end_id)
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    enum errc rc = ERRC_OK;
    const unsigned scratch_used = a->m->scratch_used;
    key_begin(&first, TABLE_BUCKET);
    key_begin(&end, TABLE_BUCKET + 1);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    for (kv->vt->iterator_seek(it, key_slice(&first)); rc == ERRC_OK && kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        struct meta_bucket bucket;
        if (record_bucket_decode(kv->vt->iterator_value(it), &bucket) != ERRC_OK) {
            rc = record_error(a->e, ERRC_CORRUPT, "a bucket");
        } else if (bucket.id < end_id) {
            bucket.has_had_one_owner = true;
            bucket.revision++;
            apply_bucket_put(a, &bucket);
            a->m->scratch_used = scratch_used;
        }
    }
    if (rc == ERRC_OK) {
        rc = kv->vt->iterator_error(it, a->e);
    }
    kv->vt->iterator_destroy(it);
    return rc;
}

/* Below this level, ids were given without gaps. A bucket is the first of its name if all that were created before it still exist. */
enum errc apply_names_upgrade(struct apply *a)
{
    uint64_t unused_id;
    if (a->m->was_ever_paired) {
        return ERRC_OK;
    }
    const enum errc rc = first_unused_id_find(a, &unused_id);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (unused_id == a->m->counters.next_bucket) {
        count_put(a, 0);
    }
    return buckets_mark(a, unused_id);
}
