/*
 * Decides which old log and old checkpoints a cluster's voter keeps for others (metadata/README.md, "Retention").
 *
 * Decisions are made on the voter's executor. A sweep on the copier then removes what is not needed and measures the rest.
 */
#include "common/base/list.h"
#include "common/base/mem.h"
#include "metadata/voter/voter_state.h"
#include "metadata/voter/voter_tail.h"

#include <string.h>

#define LEASE_NS UINT64_C(120000000000) /* also covers the time from a reader's last piece until it follows the log */
#define LOOK_NS  UINT64_C(1000000000)
#define RETRY_NS UINT64_C(30000000000)

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- pins ---- */

static void pin_remove(struct voter_retention *retention, unsigned at)
{
    retention->pin_count--;
    memmove(&retention->pins[at], &retention->pins[at + 1], (retention->pin_count - at) * sizeof(retention->pins[0]));
    retention->wants_sweep = true;
}

static void idlest_pin_drop(struct voter *voter)
{
    struct voter_retention *retention = &voter->retention;
    unsigned idlest = 0;
    for (unsigned i = 1; i < retention->pin_count; i++) {
        idlest = retention->pins[i].until_ns < retention->pins[idlest].until_ns ? i : idlest;
    }
    voter_event(voter, "metadata_reader_dropped", "", "too many checkpoints are being read at once, so the idlest was removed");
    pin_remove(retention, idlest);
}

bool voter_retention_pin(struct voter *voter, uint64_t index, bool keeps_log)
{
    struct voter_retention *retention = &voter->retention;
    const uint64_t until_ns = env_now_ns(voter->env) + LEASE_NS;
    for (unsigned i = 0; i < retention->pin_count; i++) {
        if (retention->pins[i].index == index) {
            retention->pins[i] = (struct voter_pin){ index, until_ns, keeps_log || retention->pins[i].keeps_log };
            return true;
        }
    }
    if (index == 0 || index != voter->checkpoints.newest.index) { /* a sweep may be removing any other */
        return false;
    }
    if (retention->pin_count == VOTER_PINS_MAX) {
        idlest_pin_drop(voter);
    }
    retention->pins[retention->pin_count++] = (struct voter_pin){ index, until_ns, keeps_log };
    return true;
}

static void pins_expire(struct voter_retention *retention, uint64_t now_ns)
{
    for (unsigned i = retention->pin_count; i-- > 0;) {
        if (retention->pins[i].until_ns <= now_ns) {
            pin_remove(retention, i);
        }
    }
}

uint64_t voter_retention_single_pin(struct voter *voter)
{
    struct voter_retention *retention = &voter->retention;
    pins_expire(retention, env_now_ns(voter->env));
    while (retention->pin_count > (voter_own_room(voter) == VOTER_ROOM_ENOUGH ? 1u : 0u)) {
        pin_remove(retention, 0);
    }
    return retention->pin_count > 0 ? retention->pins[0].index : 0;
}

/* ---- how much of the log is needed ---- */

/* Whoever is further behind needs a checkpoint, and no log is kept for them. */
static bool can_follow(const struct voter *voter, uint64_t index)
{
    return index > voter->retention.dropped_index && index >= raft_core_first(voter->raft.core);
}

/* A new leader does not know where an offline member stands, and keeps to what the previous leader said. */
static uint64_t slowest_member_index(const struct voter *voter)
{
    struct raft_core_members members;
    uint64_t slowest = voter->applied.index;
    raft_core_members(voter->raft.core, &members);
    for (unsigned i = 0; i < members.count; i++) {
        const uint64_t match = raft_core_match(voter->raft.core, members.list[i].id);
        const uint64_t index = match > 0 ? match : voter->retention.member_index;
        if (members.list[i].id != voter->dirs.state.raft_id && can_follow(voter, index)) {
            slowest = lower(slowest, index);
        }
    }
    return slowest;
}

uint64_t voter_retention_needed(const struct voter *voter)
{
    const struct voter_retention *retention = &voter->retention;
    uint64_t needed = can_follow(voter, retention->member_index) ? retention->member_index : voter->applied.index;
    const uint64_t backup_index = atomic_load(&voter->backup.needed_index);
    if (can_follow(voter, backup_index)) {
        needed = lower(needed, backup_index);
    }
    for (unsigned i = 0; i < retention->pin_count; i++) {
        if (retention->pins[i].keeps_log) {
            needed = lower(needed, retention->pins[i].index);
        }
    }
    return needed;
}

void voter_retention_hear(struct voter *voter, uint64_t needed_index)
{
    voter->retention.member_index = needed_index;
    if (needed_index != 0 && atomic_load(&voter->backup.needed_index) != 0) {
        voter_tail_keep(voter, needed_index); /* after an election, it holds until this voter has found the backup's end */
    }
}

void voter_tail_keep(struct voter *voter, uint64_t index)
{
    atomic_store(&voter->backup.needed_index, index);
}

/* ---- the budget ---- */

static void drop_report(struct voter *voter, const char *who, uint64_t index, const char *consequence)
{
    char *text = mem_format("%s %llu %s: the log and checkpoints kept for readers take %llu bytes, but --metadata-retention and the free "
                            "space allow %llu",
                            who, (unsigned long long)index, consequence, (unsigned long long)voter->retention.bytes,
                            (unsigned long long)voter_space_retention_bytes(voter));
    voter_event(voter, "metadata_reader_dropped", "", text);
    mem_free(text);
}

/* A part of what a reader needs is of no use to it, so the one that is furthest behind loses all of it. */
static void oldest_reader_drop(struct voter *voter)
{
    struct voter_retention *retention = &voter->retention;
    const uint64_t needed = voter_retention_needed(voter);
    const uint64_t pinned = retention->pin_count > 0 ? retention->pins[0].index : UINT64_MAX;
    if (pinned < voter->checkpoints.newest.index && (pinned <= needed || retention->archive.bytes == 0)) {
        drop_report(voter, "the reader of checkpoint", pinned, "has to start again");
        pin_remove(retention, 0);
    } else if (needed < voter->checkpoints.newest.index && needed > retention->dropped_index) {
        if (needed < voter->window.first) {
            const bool is_backup = voter->lead.leading && needed == atomic_load(&voter->backup.needed_index);
            drop_report(voter, is_backup ? "the backup at log entry" : "a voter at log entry", needed, "will need a checkpoint");
        }
        retention->dropped_index = needed;
        retention->wants_sweep = true;
    }
}

/* ---- sweeps ---- */

/* Has its own copy of everything that the copier reads. */
struct sweep {
    struct task task;
    struct voter *voter;
    char *dirs[VOTER_DIRS_MAX];
    unsigned dir_count;
    uint64_t kept[VOTER_PINS_MAX + 1]; /* checkpoints, ascending; the last is the newest */
    unsigned kept_count;
    uint64_t needed_index;
    struct log_terms terms;
    struct log_archive archive; /* of the mirror that has the most */
    uint64_t checkpoint_bytes;
    struct error error;
};

static void sweep_done(struct task *task)
{
    struct sweep *sweep = container_of(task, struct sweep, task);
    struct voter *voter = sweep->voter;
    voter->retention.is_sweeping = false;
    voter->retention.has_failed = sweep->error.code != ERRC_OK;
    voter->retention.archive = sweep->archive;
    voter->retention.bytes = sweep->archive.bytes + sweep->checkpoint_bytes;
    if (voter->retention.has_failed) {
        voter_event(voter, "metadata_retention_failed", "", sweep->error.text);
        voter->retention.look_ns = env_now_ns(voter->env) + RETRY_NS;
    }
    raft_core_forget(voter->raft.core, lower(sweep->archive.first_index, voter->window.first));
    for (unsigned i = 0; i < sweep->dir_count; i++) {
        mem_free(sweep->dirs[i]);
    }
    log_terms_free(&sweep->terms);
    mem_free(sweep);
    voter_advance(voter);
}

static enum errc log_sweep(struct sweep *sweep, const char *dir, struct error *e)
{
    struct log_archive archive;
    const enum errc rc = log_archive_trim(sweep->voter->env, dir, sweep->needed_index, &archive, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (archive.bytes >= sweep->archive.bytes) {
        sweep->archive = archive;
    }
    return archive.bytes > 0 ? log_archive_terms_write(sweep->voter->env, dir, &sweep->terms, e) : ERRC_OK;
}

/* On the copier. One failure must not keep the other steps from freeing space. */
static void sweep_run(struct task *task)
{
    struct sweep *sweep = container_of(task, struct sweep, task);
    struct env *env = sweep->voter->env;
    for (unsigned i = 0; i < sweep->dir_count; i++) {
        struct error prune_error = ERROR_INIT, log_error = ERROR_INIT;
        if (checkpoint_prune_older(env, sweep->dirs[i], sweep->kept, sweep->kept_count, &prune_error) != ERRC_OK) {
            sweep->error = prune_error;
        }
        if (log_sweep(sweep, sweep->dirs[i], &log_error) != ERRC_OK) {
            sweep->error = log_error;
        }
        const uint64_t bytes = checkpoint_older_bytes(env, sweep->dirs[i], sweep->kept, sweep->kept_count);
        sweep->checkpoint_bytes = bytes > sweep->checkpoint_bytes ? bytes : sweep->checkpoint_bytes;
    }
    task->run = sweep_done;
    executor_post(sweep->voter->executor, task);
}

static void sweep_begin(struct voter *voter)
{
    struct voter_retention *retention = &voter->retention;
    struct sweep *sweep = mem_alloc(sizeof(*sweep));
    *sweep = (struct sweep){ .task.run = sweep_run, .voter = voter, .needed_index = voter_retention_needed(voter) };
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (voter->dirs.mirrors[i].state == MIRROR_LIVE) {
            sweep->dirs[sweep->dir_count++] = mem_strdup(voter->dirs.mirrors[i].mirror.dir);
        }
    }
    for (unsigned i = 0; i < retention->pin_count && retention->pins[i].index < voter->checkpoints.newest.index; i++) {
        sweep->kept[sweep->kept_count++] = retention->pins[i].index;
    }
    sweep->kept[sweep->kept_count++] = voter->checkpoints.newest.index;
    raft_core_terms(voter->raft.core, &sweep->terms);
    retention->swept_index = voter->checkpoints.newest.index;
    retention->wants_sweep = false;
    retention->is_sweeping = true;
    executor_post(voter->copier, &sweep->task);
}

static bool sweep_is_due(const struct voter *voter)
{
    const struct voter_retention *retention = &voter->retention;
    return retention->wants_sweep || retention->swept_index != voter->checkpoints.newest.index;
}

static void readers_update(struct voter *voter, uint64_t now_ns)
{
    struct voter_retention *retention = &voter->retention;
    retention->look_ns = now_ns + LOOK_NS;
    pins_expire(retention, now_ns);
    if (voter->lead.leading) {
        retention->member_index = slowest_member_index(voter);
    }
    if (retention->has_failed || (retention->archive.bytes > 0 && voter_retention_needed(voter) >= retention->archive.second_index)) {
        retention->wants_sweep = true;
    }
}

void voter_retention_look(struct voter *voter)
{
    struct voter_retention *retention = &voter->retention;
    if (voter->peers == NULL || voter->life.dead || retention->is_sweeping) {
        return;
    }
    const uint64_t now_ns = env_now_ns(voter->env);
    if (now_ns >= retention->look_ns) {
        voter_catchup_rest(voter);
        readers_update(voter, now_ns);
    }
    if (!retention->wants_sweep && retention->bytes > 0 && retention->bytes > voter_space_retention_bytes(voter)) {
        oldest_reader_drop(voter);
    }
    if (sweep_is_due(voter) && !voter->checkpoints.under_way) {
        readers_update(voter, now_ns);
        sweep_begin(voter);
    }
}

void voter_retention_open(struct voter *voter, const char *dir)
{
    struct log_terms terms;
    if (voter->peers == NULL) {
        return;
    }
    log_archive_terms_read(voter->env, dir, &terms);
    raft_core_recall(voter->raft.core, &terms);
    log_terms_free(&terms);
    voter->retention = (struct voter_retention){ .member_index = raft_core_first(voter->raft.core), .wants_sweep = true };
}
