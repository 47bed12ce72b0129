/*
 * The applying half of the machine: opens the state, decides one command, writes one batch.
 *
 *   decode -> done before? -> apply_NAME() of apply_*.c -> outcome OK: extents, counters, result by name join the batch
 *                                   -> any other: the batch is emptied, memory goes back
 *          -> chain hash, position and counters join -> one kv write -> result
 *
 * Within a draft (machine_draft.h), the hash and the write are left to its later steps.
 */
#include "metadata/machine/machine.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "metadata/machine/disk_groups.h"
#include "metadata/machine/index_rows.h"
#include "metadata/machine/machine_state.h"
#include "metadata/machine/map_log.h"

void machine_view_lock(struct machine *m)
{
    spin_lock_take(&m->view); /* held for one write to memory, or while two iterators are made */
}

void machine_view_unlock(struct machine *m)
{
    spin_lock_give(&m->view);
}

struct enc *machine_scratch(struct machine *m)
{
    ASSERT(m->scratch_used < SCRATCH_MAX);
    struct enc *enc = &m->scratch[m->scratch_used++];
    enc_reset(enc);
    return enc;
}

struct enc *machine_record(struct machine *m)
{
    enc_reset(&m->record);
    return &m->record;
}

void apply_put(struct apply *a, const struct key *key, const struct enc *value)
{
    a->m->kv->vt->batch_put(a->m->batch, key_slice(key), enc_slice(value));
    map_log_stage(a->m->map_log, key_slice(key), enc_slice(value));
}

void apply_delete(struct apply *a, const struct key *key)
{
    a->m->kv->vt->batch_delete(a->m->batch, key_slice(key));
    map_log_stage(a->m->map_log, key_slice(key), SLICE_EMPTY);
}

enum errc apply_get(struct apply *a, const struct key *key, struct enc *value)
{
    enc_reset(value);
    return a->m->kv->vt->get(a->m->kv, key_slice(key), false, value, a->e);
}

enum errc record_error(struct error *e, enum errc rc, const char *what)
{
    return error_set(e, rc, "metadata record of %s: %s", what, errc_text(rc));
}

enum errc apply_body_get(struct apply *a, const struct key *key, struct enc *value, struct body_record *ret_body)
{
    enum errc rc = apply_get(a, key, value);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_body_decode(enc_slice(value), ret_body);
    return rc == ERRC_OK ? ERRC_OK : record_error(a->e, rc, "a version's body");
}

enum errc apply_manifest_get(struct apply *a, const uint8_t part_id[16], struct enc *value, struct manifest_record *ret_manifest)
{
    struct key key;
    key_table_raw(&key, TABLE_MANIFEST, part_id, 16);
    enum errc rc = apply_get(a, &key, value);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? record_error(a->e, ERRC_CORRUPT, "a part: no manifest") : rc;
    }
    rc = record_manifest_decode(enc_slice(value), ret_manifest);
    return rc == ERRC_OK ? ERRC_OK : record_error(a->e, rc, "a manifest");
}

enum errc apply_chunk_get(struct apply *a, uint64_t bucket, const uint8_t upload_id[16], uint32_t chunk, struct enc *value,
                          struct dec *ret_parts)
{
    struct key key;
    key_of_upload(&key, TABLE_PART_LIST, bucket, upload_id);
    key_u32(&key, chunk);
    enum errc rc = apply_get(a, &key, value);
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    return rc == ERRC_OK && record_walk(enc_slice(value), ret_parts) == ERRC_OK ? ERRC_OK : record_error(a->e, ERRC_CORRUPT, "a part list");
}

static enum errc state_load(struct machine *m, struct error *e)
{
    struct key key;
    struct enc *value = machine_scratch(m);
    key_begin(&key, TABLE_STATE);
    enum errc rc = m->kv->vt->get(m->kv, key_slice(&key), false, value, e);
    if (rc == ERRC_NOT_FOUND) {
        m->counters = (struct machine_counters){
            .next_bucket = 1, .next_session = 1, .next_gc = 1, .next_completed = 1, .revision = 1
        };
        return ERRC_OK;
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_state_decode(enc_slice(value), &m->position, &m->counters);
    return rc == ERRC_OK ? ERRC_OK : record_error(e, rc, "the state");
}

void machine_kv_ranges(struct kv_options *options)
{
    static const uint8_t first = TABLE_REQUEST;
    static const uint8_t end = TABLE_DOCUMENT + 1;
    _Static_assert(TABLE_DOCUMENT == TABLE_REQUEST + 1, "one range has both");
    options->ranges_first = slice_of(&first, 1);
    options->ranges_end = slice_of(&end, 1);
}

enum errc machine_open(struct kv *kv, struct machine **ret_machine, struct error *e)
{
    struct machine *m = mem_zalloc(sizeof(*m));
    m->kv = m->store = kv;
    m->batch = m->store_batch = kv->vt->batch_create(kv);
    m->drafts = machine_drafts_create(kv);
    spin_lock_init(&m->view);
    read_cache_init(&m->cache);
    arena_init(&m->arena, MACHINE_ARENA_BYTES);
    digest_init(&m->digest, DIGEST_SHA256);
    digest_init(&m->chain_digest, DIGEST_SHA256);
    enum errc rc = state_load(m, e);
    if (rc == ERRC_OK) {
        rc = machine_level_load(m, e);
    }
    if (rc == ERRC_OK) {
        rc = machine_rule_clock_load(m, e);
    }
    if (rc == ERRC_OK) {
        rc = machine_leftovers_load(m, e);
    }
    if (rc == ERRC_OK) {
        rc = machine_site_load(m, e);
    }
    if (rc == ERRC_OK) {
        rc = machine_history_load(m, e);
    }
    if (rc == ERRC_OK) {
        rc = machine_quotas_load(m, e);
    }
    if (rc == ERRC_OK) {
        rc = index_fill_get(kv, false, &m->indexed_until, e);
    }
    if (rc == ERRC_OK) {
        rc = machine_groups_load(m, e);
    }
    if (rc == ERRC_OK) {
        rc = map_log_open(kv, m->counters.revision, &m->map_log, e);
    }
    if (rc == ERRC_OK) {
        rc = machine_sessions_load(m, e);
    }
    if (rc == ERRC_OK) {
        rc = machine_clients_load(m, e);
    }
    if (rc != ERRC_OK) {
        machine_close(m);
        return rc;
    }
    m->scratch_used = 0;
    machine_bucket_caches_fit(m);
    atomic_store(&m->applied_index, m->position.index);
    m->decided = (struct machine_place){ m->position.index, m->position.sub };
    memcpy(m->chain, m->position.chain, sizeof(m->chain));
    atomic_store(&m->journals_stamp, machine_place_stamp(m->decided));
    atomic_store(&m->written_level, machine_level(m));
    *ret_machine = m;
    return ERRC_OK;
}

void machine_close(struct machine *m)
{
    if (m == NULL) {
        return;
    }
    machine_drafts_destroy(m->drafts);
    m->store->vt->batch_destroy(m->store_batch);
    enc_free(&m->state_record);
    digest_done(&m->digest);
    digest_done(&m->chain_digest);
    arena_done(&m->arena);
    for (unsigned i = 0; i < SCRATCH_MAX; i++) {
        enc_free(&m->scratch[i]);
    }
    machine_bucket_slots_free(m);
    read_cache_done(&m->cache);
    enc_free(&m->tally_changes);
    enc_free(&m->tally_cache);
    enc_free(&m->record);
    enc_free(&m->extents.value);
    mem_free(m->extents.changes);
    mem_free(m->staged.rows);
    mem_free(m->groups);
    disk_groups_free(&m->disk_groups);
    map_log_close(m->map_log);
    mem_free(m->open_sessions);
    mem_free(m->clients);
    id_table_free(&m->client_numbers);
    mem_free(m);
}

void machine_position(const struct machine *m, uint64_t *ret_index, uint32_t *ret_sub)
{
    *ret_index = m->position.index;
    *ret_sub = m->position.sub;
}

void machine_chain(const struct machine *m, uint8_t ret_chain[MACHINE_CHAIN_BYTES])
{
    memcpy(ret_chain, m->position.chain, MACHINE_CHAIN_BYTES);
}

unsigned machine_level(const struct machine *m)
{
    return atomic_load(&m->level);
}

enum errc machine_command_check(struct slice command, struct error *e)
{
    struct arena arena;
    struct meta_command cmd;
    arena_init(&arena, MACHINE_ARENA_BYTES);
    enum errc rc = meta_command_decode(command, &arena, &cmd);
    if (rc == ERRC_FORMAT) {
        rc = error_set(e, rc, "a command that this voter (cairn " CAIRN_VERSION ") does not know");
    } else if (rc != ERRC_OK) {
        rc = error_set(e, rc, "metadata command: %s", errc_text(rc));
    } else if (cmd.type == META_CMD_SETTING_PUT) {
        rc = machine_level_check(&cmd.setting_put, e);
    }
    arena_done(&arena);
    return rc;
}

/* Each command, decided by the function of its name. */
#define X(type, number, level, message, name)                                    \
    static enum errc run_##name(struct apply *a, const struct meta_command *cmd) \
    {                                                                            \
        return apply_##name(a, &cmd->name);                                      \
    }
META_COMMANDS(X)
#undef X

static enum errc (*const runs[])(struct apply *a, const struct meta_command *cmd) = {
#define X(type, number, level, message, name) [number] = run_##name,
    META_COMMANDS(X)
#undef X
};

enum errc machine_run(struct apply *a, const struct meta_command *cmd)
{
    const enum errc checked = apply_site_check(a, cmd);
    if (checked != ERRC_OK || !apply_ok(a)) {
        return checked;
    }
    if (cmd->import.given) {
        a->import = &cmd->import;
        a->cause = META_CAUSE_MIGRATION;
    }
    a->command = cmd;
    const enum errc rc = runs[cmd->type](a, cmd); /* decoded: there is one */
    a->command = NULL;                            /* the command inside a JOB_STEP does not outlive this call */
    a->import = NULL;
    return rc;
}

/* Nothing of a command that was refused may stay, in the batch or in memory. */
static void roll_back(struct apply *a)
{
    struct machine *m = a->m;
    m->kv->vt->batch_clear(m->batch);
    map_log_discard(m->map_log);
    m->counters = a->counters_before;
    if (a->bucket != NULL) {
        a->bucket->counts = a->counts_before;
    }
}

static enum errc finish_effects(struct apply *a)
{
    enum errc rc = extent_set_flush(a);
    rc = rc == ERRC_OK ? apply_journal_flush(a) : rc;
    rc = rc == ERRC_OK ? apply_lag_flush(a) : rc;
    if (rc == ERRC_OK) {
        apply_bucket_flush(a);
    }
    return rc;
}

static enum errc commit_directly(struct machine *m, struct slice counters, struct error *e)
{
    struct machine_update update = { .buckets_changed = false };
    machine_update_add(m, &update);
    machine_chain_advance(m, m->decided, m->store->vt->batch_bytes(m->store_batch), counters, &update);
    const enum errc rc = machine_update_write(m, &update, e);
    m->position = update.position;
    enc_free(&update.map_changes);
    return rc;
}

/* The command has happened: the next one sees its effects. */
static enum errc commit(struct machine *m, uint64_t index, uint32_t sub, struct error *e)
{
    enum errc rc = map_log_prepare(m->map_log, m->kv, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct enc *counters = machine_record(m);
    record_counters_append(counters, &m->counters);
    m->decided = (struct machine_place){ index, sub };
    return m->draft != NULL ? machine_draft_commit(m->draft, enc_slice(counters), e) : commit_directly(m, enc_slice(counters), e);
}

static enum errc apply_command(struct machine *m, uint64_t index, uint32_t sub, struct slice command,
                               struct enc *ret_result, struct error *e)
{
    struct meta_command cmd;
    enum errc rc = meta_command_decode(command, &m->arena, &cmd);
    if (rc != ERRC_OK) {
        return error_set(e, rc, "metadata command at %llu.%u: %s", (unsigned long long)index, sub, errc_text(rc));
    }
    struct apply a = { .m = m, .e = e, .index = index, .counters_before = m->counters, .leader_ms = cmd.leader_ms,
                       .lock_ms = machine_lock_ms(m, cmd.leader_ms), .origin = cmd.origin,
                       .replica = cmd.replica.given ? &cmd.replica : NULL,
                       .cause = cmd.replica.given ? META_CAUSE_REPLICA : META_CAUSE_CLIENT };
    struct slice done = { NULL, 0 };
    rc = cmd.request.number > 0 ? request_find(&a, &cmd.request, &done) : ERRC_OK;
    if (rc == ERRC_OK && done.len == 0 && apply_ok(&a)) {
        rc = machine_run(&a, &cmd);
        rc = rc == ERRC_OK && apply_ok(&a) ? apply_quotas_charge(&a) : rc;
        if (rc == ERRC_OK && apply_ok(&a)) {
            rc = apply_limits_charge(&a);
        }
    }
    a.result.index = index;
    if (rc == ERRC_OK && done.len == 0 && apply_ok(&a)) {
        rc = finish_effects(&a);
        if (rc == ERRC_OK && cmd.request.number > 0) {
            request_keep(&a, &cmd.request);
        }
    } else {
        roll_back(&a);
    }
    if (rc == ERRC_OK) {
        rc = commit(m, index, sub, e);
    }
    if (rc == ERRC_OK) {
        machine_check(&a);
    }
    if (rc == ERRC_OK && done.len > 0) {
        enc_raw(ret_result, done.data, done.len);
    } else if (rc == ERRC_OK) {
        meta_result_encode(ret_result, &a.result);
    }
    return rc;
}

static void command_begin(struct machine *m)
{
    ASSERT(m->draft != NULL || machine_drafts_are_closed(m->drafts));
    m->scratch_used = 0;
    m->buckets_changed = false;
    m->journals_changed = false;
    extent_set_clear(&m->extents);
    m->staged.count = 0;
    enc_reset(&m->tally_changes);
    machine_bucket_caches_fit(m);
    m->kv->vt->batch_clear(m->batch);
    arena_done(&m->arena);
}

static bool behind(const struct machine *m, uint64_t index, uint32_t sub)
{
    return index < m->decided.index || (index == m->decided.index && sub <= m->decided.sub);
}

enum errc machine_apply(struct machine *m, uint64_t index, uint32_t sub, struct slice command,
                        struct enc *ret_result, struct error *e)
{
    if (m->broken) {
        return error_set(e, ERRC_INTERNAL, "the state machine stopped at an earlier error");
    }
    if (m->decided.index > 0 && behind(m, index, sub)) {
        return ERRC_OK;
    }
    ASSERT(index > 0);
    command_begin(m);
    enum errc rc = apply_command(m, index, sub, command, ret_result, e);
    m->broken = rc != ERRC_OK;
    return rc;
}

enum errc machine_skip_to(struct machine *m, uint64_t index, uint32_t sub, struct error *e)
{
    if (m->broken) {
        return error_set(e, ERRC_INTERNAL, "the state machine stopped at an earlier error");
    }
    if (m->decided.index > 0 && behind(m, index, sub)) {
        return ERRC_OK;
    }
    ASSERT(index > 0);
    command_begin(m);
    enum errc rc = commit(m, index, sub, e);
    m->broken = rc != ERRC_OK;
    return rc;
}

enum errc machine_rebuilt(struct machine *m, uint64_t index, uint64_t wall_ms, struct error *e)
{
    if (m->broken) {
        return error_set(e, ERRC_INTERNAL, "the state machine stopped at an earlier error");
    }
    ASSERT(index > m->position.index);
    struct apply a = { .m = m, .e = e, .index = index, .counters_before = m->counters };
    command_begin(m);
    apply_jobs_rebuilt(&a);
    enum errc rc = apply_history_resume(&a, &(struct meta_history_resume){ wall_ms });
    if (rc == ERRC_OK) {
        rc = extent_set_flush(&a);
    }
    rc = rc == ERRC_OK ? commit(m, index, 0, e) : rc;
    m->broken = rc != ERRC_OK;
    return rc;
}
