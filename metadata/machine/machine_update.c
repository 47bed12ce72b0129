/* How decided commands become state: their chain hash, their write, and what queries learn with it. Also used by drafts. */
#include "common/base/bytes.h"
#include "metadata/machine/machine_state.h"
#include "metadata/machine/map_log.h"

uint64_t machine_place_stamp(struct machine_place place)
{
    return (place.index << 20) + place.sub + 1; /* an entry has fewer than 2^20 commands */
}

void machine_update_add(struct machine *m, struct machine_update *update)
{
    update->counters = m->counters;
    update->level = machine_level(m);
    update->buckets_changed |= m->buckets_changed;
    if (m->journals_changed) {
        update->journals_stamp = machine_place_stamp(m->decided);
    }
    map_log_take(m->map_log, m->counters.revision, &update->map_changes);
}

void machine_chain_advance(struct machine *m, struct machine_place place, struct slice batch, struct slice counters,
                           struct machine_update *update)
{
    uint8_t at[12];
    uint8_t hash[SHA256_BYTES];
    store_le64(at, place.index);
    store_le32(at + 8, place.sub);
    digest_update(&m->chain_digest, m->chain, sizeof(m->chain));
    digest_update(&m->chain_digest, at, sizeof(at));
    digest_update(&m->chain_digest, batch.data, batch.len);
    digest_update(&m->chain_digest, counters.data, counters.len);
    digest_final(&m->chain_digest, hash);
    memcpy(m->chain, hash, sizeof(m->chain));
    update->position = (struct position_record){ .index = place.index, .sub = place.sub };
    memcpy(update->position.chain, hash, sizeof(update->position.chain));
}

static void update_publish(struct machine *m, const struct machine_update *update)
{
    map_log_publish(m->map_log, enc_slice(&update->map_changes));
    if (update->journals_stamp != 0) {
        atomic_store(&m->journals_stamp, update->journals_stamp);
    }
    atomic_store(&m->applied_index, update->position.index);
}

enum errc machine_update_write(struct machine *m, const struct machine_update *update, struct error *e)
{
    struct key key;
    key_begin(&key, TABLE_STATE);
    record_state_encode(&m->state_record, update->level, &update->position, &update->counters);
    m->store->vt->batch_put(m->store_batch, key_slice(&key), enc_slice(&m->state_record));
    if (update->buckets_changed) {
        read_cache_clear(&m->cache);
    }
    machine_view_lock(m);
    atomic_fetch_add(&m->writes, 1);
    atomic_store(&m->written_level, update->level); /* first, so that nobody sees rows of a level above it */
    const enum errc rc = m->store->vt->write(m->store, m->store_batch, e);
    if (update->buckets_changed) { /* what was read before the write must be gone before any query is told the new index */
        read_cache_clear(&m->cache);
    }
    if (rc == ERRC_OK) {
        update_publish(m, update);
    }
    atomic_fetch_add(&m->writes, 1);
    machine_view_unlock(m);
    return rc;
}

unsigned machine_written_level(const struct machine *m)
{
    return atomic_load(&m->written_level);
}
