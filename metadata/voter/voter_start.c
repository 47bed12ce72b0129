/* Which log of the DIRs is the newest, the generation of this run, raft over it, and the door that opens a voter. */
#include "metadata/voter/voter_start.h"
#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"

#include <stdio.h>
#include <string.h>

#define KV_CACHE_BYTES (128u << 20)
#define KV_MEMTABLE_BYTES (32u << 20)
#define KV_BLOB_BYTES_MIN 1024
#define NS_PER_MS 1000000u
#define CHECKPOINT_LOG_BYTES (64u << 20)
#define ELECTION_MS 1000
#define GENERATION_STEP_FORCED 1000000u
#define FIRST_VOTER 1 /* raft's id of the voter that a data set or a cluster began with */

STATIC_ASSERT(MIRROR_PATH_BYTES == VOTER_PATH_BYTES, "paths are copied whole");

void start_free(struct start *start)
{
    for (unsigned i = 0; i < VOTER_DIRS_MAX; i++) {
        if (start->loaded[i]) {
            log_contents_free(&start->logs[i]);
        }
    }
    mem_free(start->states);
    mem_free(start);
}

/* ---- which log counts ---- */

/* Every acknowledged entry is on every current mirror, so the longest log has them all; what it has more was never
 * acknowledged and may as well be kept. */
enum errc start_logs_load(struct start *start, struct error *e)
{
    struct voter *voter = start->voter;
    start->base = -1;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct error why = ERROR_INIT;
        if (!start_is_current(start, i)) {
            continue;
        }
        if (mirror_log_load(&voter->dirs.mirrors[i].mirror, &start->logs[i], &why) != ERRC_OK) {
            voter_event(voter, "metadata_log_unusable", voter->dirs.mirrors[i].path, why.text);
            start->last = why;
            continue;
        }
        start->loaded[i] = true;
        if (start->base < 0 || start_log_last(&start->logs[i]) > start_log_last(&start->logs[start->base])) {
            start->base = (int)i;
        }
    }
    if (start->base < 0) {
        return error_set(e, start->last.code != ERRC_OK ? start->last.code : ERRC_NOT_FOUND,
                         "no current mirror of the metadata can be read: %s",
                         start->last.code != ERRC_OK ? start->last.text : "none was found");
    }
    return ERRC_OK;
}

/* Appends what the base has more: at most the records of one write that was under way. Nothing is taken away, so that
 * the mirror stays as good as it was if the base dies now. */
static enum errc tail_append(struct mirror *mirror, const struct log_contents *own, const struct log_contents *base,
                             struct error *e)
{
    uint32_t chain = own->chain;
    if (start_log_last(own) + 1 < base->first_index ||
        (start_log_last(own) >= base->first_index && base->entries[start_log_last(own) - base->first_index].chain != chain)) {
        return error_set(e, ERRC_CONFLICT, "the log of '%s' diverges from the newest log", mirror->dir);
    }
    enum errc rc = ERRC_OK;
    for (uint64_t index = start_log_last(own) + 1; index <= start_log_last(base) && rc == ERRC_OK; index++) {
        const struct log_entry *entry = &base->entries[index - base->first_index];
        struct enc record = ENC_INIT;
        uint32_t next =
            log_record_encode(&record, mirror->cluster, index, entry->term, entry->type, entry->batch_first, chain, entry->data);
        rc = next == entry->chain ? mirror_append(mirror, enc_slice(&record), index, chain, e)
                                  : error_set(e, ERRC_CONFLICT, "the newest log does not continue that of '%s'", mirror->dir);
        enc_free(&record);
        chain = next;
    }
    return rc;
}

/* A corrupt mirror, or one that can't be brought up, joins later, from nothing. */
void start_mirror_settle(struct start *start, unsigned i)
{
    struct voter *voter = start->voter;
    struct voter_mirror *mirror = &voter->dirs.mirrors[i];
    struct checkpoint_info info;
    struct error why = ERROR_INIT;
    if (!start->loaded[i]) {
        return;
    }
    const struct log_contents *own = &start->logs[i];
    if (tail_append(&mirror->mirror, own, &start->logs[start->base], &why) != ERRC_OK) {
        voter_event(voter, "metadata_mirror_lost", mirror->path, why.text);
        voter_mirror_become(voter, i, why.code == ERRC_CONFLICT ? MIRROR_OUT : MIRROR_FAILED);
        return;
    }
    voter_mirror_become(voter, i, MIRROR_LIVE);
    if (own->first_index > 1 &&
        (checkpoint_newest(voter->env, mirror->mirror.dir, start_log_last(own), &info, NULL) != ERRC_OK ||
         info.index + 1 < own->first_index)) {
        voter_event(voter, "metadata_checkpoint_unusable", mirror->path, "creating a new checkpoint");
        voter_checkpoint_now(voter); /* on all mirrors */
    }
}

/* ---- bootstrap ---- */

/* What a first start that did not come to its end left behind. */
enum errc start_mirror_clear(struct voter *voter, struct mirror *mirror, struct error *e)
{
    char *store = mem_format("%s/store", mirror->dir);
    enum errc rc = mirror_create(mirror, e);
    rc = rc == ERRC_OK ? checkpoint_folder_remove(voter->env, store, e) : rc;
    rc = rc == ERRC_OK ? checkpoint_prune(voter->env, mirror->dir, 0, e) : rc;
    rc = rc == ERRC_OK ? mirror_log_wipe(mirror, e) : rc;
    mem_free(store);
    return rc;
}

static enum errc bootstrap(struct start *start, struct error *e)
{
    struct voter *voter = start->voter;
    struct mirror_state *state = &start->states[0];
    struct enc data = ENC_INIT;
    struct enc record = ENC_INIT;
    unsigned wanted = start->mirrors_wanted < voter->dirs.count ? start->mirrors_wanted : voter->dirs.count;
    ASSERT(wanted > 0);
    *state = (struct mirror_state){
        .cluster = start->cluster, .generation = 1, .term = 1, .wanted = start->mirrors_wanted, .dir_count = voter->dirs.count
    };
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        state->dirs[i].disk = voter->dirs.mirrors[i].mirror.disk;
        state->dirs[i].is_mirror = i < wanted;
        state->dirs[i].is_counted = true;
        (void)snprintf(state->dirs[i].path, MIRROR_PATH_BYTES, "%s", voter->dirs.mirrors[i].path);
    }
    env_random(voter->env, &state->nonce, sizeof(state->nonce));
    state->raft_id = FIRST_VOTER;
    state->members = (struct raft_core_members){ .index = 1, .count = 1, .list[0] = { .id = FIRST_VOTER, .votes = true } };
    (void)snprintf(state->members.list[0].node, RAFT_NODE_TEXT_BYTES, "%s", start->node != NULL ? start->node : "");
    enum errc rc = raft_core_change(&state->members, &data, e);
    if (rc == ERRC_OK) {
        (void)log_record_encode(&record, start->cluster, 1, 1, RAFT_CORE_CHANGE, 1, 0, enc_slice(&data));
    }
    for (unsigned i = 0; i < voter->dirs.count && rc == ERRC_OK; i++) {
        struct mirror *mirror = &voter->dirs.mirrors[i].mirror;
        rc = start_mirror_clear(voter, mirror, e);
        rc = rc == ERRC_OK && i < wanted ? mirror_append(mirror, enc_slice(&record), 1, 0, e) : rc;
        rc = rc == ERRC_OK ? mirror_state_write(mirror, state, e) : rc;
        mirror_close(mirror); /* the normal start opens it again */
    }
    enc_free(&record);
    enc_free(&data);
    return rc;
}

/* ---- generation of this run ---- */

/* The known DIRs of the last generation, and those given now under their new paths. */
void start_state_compose(struct start *start)
{
    struct voter *voter = start->voter;
    struct mirror_state *state = &start->states[start->best];
    bool reads[VOTER_DIRS_MAX];
    for (uint32_t d = 0; d < state->dir_count && start->forced; d++) {
        if (start_dir(voter, state->dirs[d].disk) < 0 &&
            (start_given_up(start, &state->dirs[d]) || !state->dirs[d].is_counted)) {
            state->dirs[d--] = state->dirs[--state->dir_count]; /* known no more: its return is that of a new DIR */
        }
    }
    if (start->forced) { /* whatever number the given-up DIRs have come to, they must not win when they return */
        state->generation += GENERATION_STEP_FORCED;
    }
    for (unsigned i = 0; i < VOTER_DIRS_MAX; i++) {
        reads[i] = start->state_rc[i] == ERRC_OK;
    }
    voter_generation_open(voter, state, reads, start->mirrors_wanted);
}

static bool generation_write(struct start *start)
{
    struct voter *voter = start->voter;
    bool whole = true;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        struct error why = ERROR_INIT;
        if (!voter_mirror_counted(mirror)) {
            continue;
        }
        enum errc rc = mirror->state == MIRROR_LIVE ? ERRC_OK : mirror_create(&mirror->mirror, &why);
        rc = rc == ERRC_OK ? mirror_state_write(&mirror->mirror, &voter->dirs.state, &why) : rc;
        if (rc != ERRC_OK) {
            voter_mirror_drop(voter, i, why.text);
            start->last = why;
            whole = false;
        }
    }
    return whole;
}

/* Durable on every DIR in service before anything is answered. One that fails leaves, which needs another generation. */
enum errc start_generation_publish(struct start *start, struct error *e)
{
    struct voter *voter = start->voter;
    for (;;) {
        if (voter_live_count(voter) == 0 || !voter_quorum(voter)) {
            return error_set(e, ERRC_IO, "too few directories can be written: %s", start->last.text);
        }
        voter_generation_next(voter);
        if (generation_write(start)) {
            voter_generation_done(voter);
            return ERRC_OK;
        }
    }
}

/* ---- raft ---- */

/* What a checkpoint covers is raft's snapshot; without a usable one, what was cut off the log is. */
static enum errc snapshot_find(struct start *start, struct raft_core_start *core, struct error *e)
{
    struct voter *voter = start->voter;
    const struct log_contents *log = &start->logs[start->base];
    enum errc rc = voter_checkpoint_find(voter, (unsigned)start->base, start_log_last(log), e);
    uint64_t index = voter->checkpoints.newest.index;
    if (rc == ERRC_OK && index >= log->first_index) {
        core->snapshot_index = index;
        core->snapshot_term = log->entries[index - log->first_index].term;
    } else if (rc == ERRC_OK && log->first_index > 1) {
        core->snapshot_index = log->first_index - 1;
        core->snapshot_term = log->entries[0].term;
    }
    return rc;
}

static enum errc core_create(struct start *start, struct error *e)
{
    struct voter *voter = start->voter;
    const struct log_contents *log = &start->logs[start->base];
    unsigned seed = 0;
    env_random(voter->env, &seed, sizeof(seed));
    struct raft_core_start core = {
        .now_ms = env_now_ns(voter->env) / NS_PER_MS,
        .id = voter->dirs.state.raft_id,
        .members = &voter->dirs.state.members,
        .seed = seed,
        .election_ms = (unsigned)voter->election_ms,
        .heartbeat_ms = (unsigned)voter->election_ms / 10,
        .term = voter->dirs.state.term,
        .vote = voter->dirs.state.vote,
        .first_index = log->first_index,
        .count = log->count,
    };
    enum errc rc = snapshot_find(start, &core, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct raft_core_entry *entries = mem_alloc(log->count * sizeof(*entries));
    for (size_t i = 0; i < log->count; i++) {
        const struct log_entry *entry = &log->entries[i];
        entries[i] = (struct raft_core_entry){ entry->term, entry->type, entry->data };
    }
    core.entries = entries;
    rc = voter_raft_open(voter, &core, e);
    mem_free(entries);
    return rc;
}

/* The only one that votes leads from its start on, without an election that would begin a term; and after a power cut its
 * stand-bys may have entries that it lost. In a term of its own no new entry passes for one of those. Whether it votes alone raft
 * itself is asked. The term is durable with the generation of this run. */
static enum errc lone_term_begin(struct start *start, struct error *e)
{
    struct voter *voter = start->voter;
    if (voter->peers == NULL) {
        return ERRC_OK;
    }
    enum errc rc = core_create(start, e);
    if (rc == ERRC_OK && voter->raft.first_update.leader) {
        const struct mirror_state *state = &voter->dirs.state;
        voter_generation_raft(voter, state->term + 1, state->raft_id, &state->members, state->install_index);
    }
    voter_raft_close(voter);
    return rc;
}

static enum errc core_open(struct start *start, struct error *e)
{
    struct voter *voter = start->voter;
    const struct log_contents *log = &start->logs[start->base];
    const struct raft_core_update *update = &voter->raft.first_update;
    enum errc rc = core_create(start, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    /* Without peers, now and later, it leads at once in its old term, and all that its log holds is committed. */
    if (update->append_index != 0 ||
        (voter->peers == NULL && (!update->leader || update->hard_state || update->commit_index != start_log_last(log)))) {
        return error_set(e, ERRC_INTERNAL,
                         voter->peers == NULL ? "the single voter did not become leader: was this data part of a cluster?"
                                              : "raft began with an entry of its own");
    }
    voter_log_open(voter, log);
    voter_checkpoint_entry_find(voter);
    voter_retention_open(voter, voter->dirs.mirrors[start->base].mirror.dir);
    return ERRC_OK;
}

/*
 * The state is made from a checkpoint, on whichever mirror that is, and the log behind it; but the base may begin later than another live
 * mirror's log, where a folder was being removed when the power was cut. So the oldest entries that any has stand before the base's.
 * The entries alone are the caller's to free: their bytes belong to `start`.
 */
struct log_contents start_log_whole(const struct start *start)
{
    const struct log_contents *base = &start->logs[start->base];
    const struct log_contents *oldest = base;
    for (unsigned i = 0; i < start->voter->dirs.count; i++) {
        bool live = start->loaded[i] && start->voter->dirs.mirrors[i].state == MIRROR_LIVE; /* so it is the base's beginning */
        oldest = live && start->logs[i].first_index < oldest->first_index ? &start->logs[i] : oldest;
    }
    struct log_contents whole = *base;
    size_t before = (size_t)(base->first_index - oldest->first_index);
    ASSERT(before <= oldest->count);
    whole.bytes = (struct enc)ENC_INIT;
    whole.first_index = oldest->first_index;
    whole.count = before + base->count;
    whole.entries = mem_alloc((whole.count + 1) * sizeof(*whole.entries));
    memcpy(whole.entries, oldest->entries, before * sizeof(*whole.entries));
    memcpy(whole.entries + before, base->entries, base->count * sizeof(*whole.entries));
    return whole;
}

static enum errc store_open(struct start *start, struct error *e)
{
    struct log_contents log = start_log_whole(start);
    const uint64_t noted_index = voter_log_noted_commit(&log), commit_index = start->voter->raft.commit_index;
    enum errc rc = voter_store_open(start->voter, &log, noted_index > commit_index ? noted_index : commit_index, e);
    mem_free(log.entries);
    return rc;
}

/* ---- the rest of it ---- */

/* Everything from the newest generation on; the states are read and enough of them are there. */
enum errc start_finish(struct start *start, struct error *e)
{
    struct voter *voter = start->voter;
    enum errc rc = start_install_finish(start, e);
    rc = rc == ERRC_OK ? start_logs_load(start, e) : rc;
    for (unsigned i = 0; i < voter->dirs.count && rc == ERRC_OK; i++) {
        start_mirror_settle(start, i);
    }
    if (rc == ERRC_OK) {
        start_state_compose(start);
        rc = lone_term_begin(start, e);
    }
    rc = rc == ERRC_OK ? start_generation_publish(start, e) : rc;
    rc = rc == ERRC_OK ? core_open(start, e) : rc;
    rc = rc == ERRC_OK ? store_open(start, e) : rc;
    rc = rc == ERRC_OK ? voter_applied_find(voter, e) : rc;
    if (rc == ERRC_OK) {
        voter_mirrors_ready(voter);
    }
    return rc;
}

struct start *start_create(struct voter *voter, struct cluster_id cluster)
{
    struct start *start = mem_zalloc(sizeof(*start));
    start->voter = voter;
    start->cluster = cluster;
    start->states = mem_zalloc(VOTER_DIRS_MAX * sizeof(*start->states));
    for (unsigned i = 0; i < VOTER_DIRS_MAX; i++) {
        start->state_rc[i] = ERRC_NOT_FOUND;
    }
    return start;
}

/* ---- the door ---- */

static void options_default(struct kv_options *options)
{
    options->cache_bytes = options->cache_bytes > 0 ? options->cache_bytes : KV_CACHE_BYTES;
    options->memtable_bytes = options->memtable_bytes > 0 ? options->memtable_bytes : memory_share(KV_MEMTABLE_BYTES, 64);
    options->blob_min_bytes = options->blob_min_bytes > 0 ? options->blob_min_bytes : KV_BLOB_BYTES_MIN;
    options->background_threads = options->background_threads > 0 ? options->background_threads : 2;
}

struct voter *start_voter_create(const struct voter_config *config)
{
    struct voter *voter = mem_zalloc(sizeof(*voter));
    voter_channel_init(&voter->channel);
    voter->env = config->env;
    voter->kv_factory = config->kv_factory;
    voter->kv_options = config->kv;
    options_default(&voter->kv_options);
    voter->executor = config->executor;
    voter->query_pool = config->query_pool;
    voter->copier = config->env->vt->executor_create(config->env, "meta-copy", 1);
    voter->on_event = config->on_event;
    voter->event_data = config->data;
    voter->checkpoint_log_bytes = config->checkpoint_log_bytes > 0 ? config->checkpoint_log_bytes : CHECKPOINT_LOG_BYTES;
    voter->log_segment_bytes = config->log_segment_bytes > 0 ? config->log_segment_bytes : LOG_SEGMENT_BYTES;
    ASSERT(voter->log_segment_bytes <= LOG_SEGMENT_BYTES);
    voter->retention_bytes = config->retention_bytes;
    voter->awaits_site_check = config->awaits_site_check;
    voter->peers = config->peers;
    voter->peers_data = config->peers_data;
    voter->election_ms = config->election_ms > 0 ? config->election_ms : ELECTION_MS;
    (void)snprintf(voter->node, sizeof(voter->node), "%s", config->node != NULL ? config->node : "");
    voter_pipeline_open(voter);
    voter_join_open(voter);
    voter_dirs_open(voter, config);
    return voter;
}

/* Replay ran on the caller's thread; from here on the voter belongs to its executor. */
static void on_started(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, start_task);
    if (voter->peers != NULL) {
        voter_raft_begin(voter);
    }
    voter_advance(voter);
}

bool voter_has_enough_dirs(const struct voter_config *config)
{
    struct voter *voter = start_voter_create(config);
    struct start *start = start_create(voter, config->cluster);
    start->start_without_count = config->start_without_count;
    start->start_without = config->start_without;
    bool is_enough = start_states_read(start, NULL) != ERRC_OK;
    if (!is_enough && start_majority_check(start, NULL) == ERRC_OK) {
        for (unsigned i = 0; i < voter->dirs.count; i++) {
            is_enough = is_enough || start_is_current(start, i);
        }
    }
    start_free(start);
    voter_free(voter);
    return is_enough;
}

enum errc voter_open(const struct voter_config *config, struct voter **ret_voter, struct error *e)
{
    ASSERT(config->dir_count > 0 && config->dir_count <= VOTER_DIRS_MAX);
    struct voter *voter = start_voter_create(config);
    struct start *start = start_create(voter, config->cluster);
    start->mirrors_wanted = config->mirrors_wanted;
    start->start_without_count = config->start_without_count;
    start->start_without = config->start_without;
    start->node = config->node;
    enum errc rc = config->bootstrap ? bootstrap(start, e) : ERRC_OK;
    if (rc == ERRC_OK && config->has_exhausted_dir) {
        rc = start_rescue(voter, config->cluster, e);
    }
    rc = rc == ERRC_OK ? start_states_read(start, e) : rc;
    rc = rc == ERRC_OK ? start_majority_check(start, e) : rc;
    rc = rc == ERRC_OK ? start_finish(start, e) : rc;
    start_free(start);
    if (rc != ERRC_OK) {
        voter_free(voter);
        return rc;
    }
    if (voter->peers == NULL) { /* leads from here on; needs no clock */
        voter_raft_begin(voter);
    }
    voter_status_publish(voter);
    voter->start_task.run = on_started;
    executor_post(voter->executor, &voter->start_task);
    *ret_voter = voter;
    return ERRC_OK;
}
