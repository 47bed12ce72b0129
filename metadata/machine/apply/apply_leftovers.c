/*
 * While the disks have leftovers of a lost history, the machine remembers what clients remove. A salvage could otherwise not tell a key
 * that was deleted after the restore from one that the backup never knew.
 */
#include "common/base/level.h"
#include "metadata/machine/machine_state.h"

#define NULL_VERSION_NONCE 0

static uint64_t restored_ms_of(struct slice value)
{
    return value.len == sizeof(uint64_t) ? load_le64(value.data) : 0;
}

enum errc machine_leftovers_load(struct machine *m, struct error *e)
{
    struct slice value = SLICE_EMPTY;
    const enum errc rc = machine_setting_load(m, META_SETTING_LEFTOVERS, &value, e);
    m->restored_ms = restored_ms_of(value);
    return rc;
}

void apply_leftovers_set(struct apply *a, struct slice value)
{
    a->m->restored_ms = restored_ms_of(value);
    if (a->m->restored_ms == 0 && machine_level(a->m) >= LEVEL_REMOVALS) {
        struct key first, end;
        key_begin(&first, TABLE_REMOVAL);
        end = first;
        key_successor(&end);
        a->m->kv->vt->batch_delete_range(a->m->batch, key_slice(&first), key_slice(&end));
    }
}

static bool remembers_removals(const struct apply *a)
{
    return a->m->restored_ms != 0 && machine_level(a->m) >= LEVEL_REMOVALS;
}

static void removal_key(const struct apply *a, struct slice object_key, uint64_t nonce, struct key *ret_key)
{
    key_object(ret_key, TABLE_REMOVAL, a->bucket->bucket.id, object_key);
    key_u64(ret_key, nonce);
}

static void removal_put(struct apply *a, struct slice object_key, uint64_t nonce)
{
    struct key key;
    uint8_t restored_ms[sizeof(uint64_t)];
    struct enc *record = machine_record(a->m);
    removal_key(a, object_key, nonce, &key);
    store_le64(restored_ms, a->m->restored_ms);
    record_bytes_encode(record, slice_of(restored_ms, sizeof(restored_ms)));
    apply_put(a, &key, record);
}

void apply_removal_note(struct apply *a, struct slice object_key, uint64_t nonce, bool is_null_version)
{
    if (!remembers_removals(a) || a->cause == META_CAUSE_SALVAGE) {
        return;
    }
    if (nonce != NULL_VERSION_NONCE) {
        removal_put(a, object_key, nonce);
    }
    /* A client means whatever the key has. A rule or a job has judged only the version that it saw. */
    if (is_null_version && a->command->type != META_CMD_VERSION_EXPIRE) {
        removal_put(a, object_key, NULL_VERSION_NONCE);
    }
}

/* *ret_restored_ms is 0 if there is no such removal. */
static enum errc removal_get(struct apply *a, struct slice object_key, uint64_t nonce, uint64_t *ret_restored_ms)
{
    struct key key;
    struct slice value;
    struct enc *record = machine_scratch(a->m);
    removal_key(a, object_key, nonce, &key);
    *ret_restored_ms = 0;
    const enum errc rc = apply_get(a, &key, record);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    if (record_bytes_decode(enc_slice(record), &value) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "a removal");
    }
    *ret_restored_ms = restored_ms_of(value);
    return ERRC_OK;
}

enum errc apply_removal_check(struct apply *a, struct slice object_key, const struct meta_row *row)
{
    uint64_t of_version = 0, of_key = 0;
    if (!remembers_removals(a)) {
        return ERRC_OK;
    }
    enum errc rc = row->nonce != NULL_VERSION_NONCE ? removal_get(a, object_key, row->nonce, &of_version) : ERRC_OK;
    if (rc == ERRC_OK) {
        rc = removal_get(a, object_key, NULL_VERSION_NONCE, &of_key);
    }
    if (of_version != 0) {
        apply_outcome(a, META_EXISTS);
    } else if (of_key == a->m->restored_ms || (of_key != 0 && row->mtime_ms <= of_key)) {
        /* After a second restore, the lost object may be newer than a removal that followed the first. */
        apply_outcome(a, META_NO_KEY);
    }
    return rc;
}
