/* Checkpoints of the live state, made on the voter's copier and taken to every mirror; then the log before them goes. */
#include "metadata/voter/voter_state.h"

#include "common/base/assert.h"
#include "common/base/list.h"

#include <limits.h>

#define NS_PER_MS       1000000u
#define READ_PAUSE_NS   UINT64_C(10000000000)
#define READ_LOG_FACTOR 4
#define STATE_SHARE         1024
#define INTERVAL_FACTOR_MAX 4
#define OLD_LOG_MS      60000
#define FLUSHED_MS      10000
#define OLD_LOG_SHARE   16 /* of the log that asks for a checkpoint at once */
#define FULL_LOG_BYTES      16384
#define RECLAIM_STEP_MS     1000
#define RECLAIM_STEPS_MAX   120 /* then a checkpoint frees the files that have been replaced so far */

static bool has_sound_other(const struct voter *voter, unsigned index)
{
    bool found = false;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        const struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        found = found || (i != index && mirror->state == MIRROR_LIVE && !atomic_load(&mirror->copy.suspect));
    }
    return found;
}

/* A mirror that could not take the checkpoint leaves: its log could never be cut. Unless all others may be worse. */
static void checkpoint_failures(struct voter *voter)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (voter->dirs.mirrors[i].copy.failed && has_sound_other(voter, i)) {
            voter_mirror_drop(voter, i, voter->dirs.mirrors[i].copy.error.text);
        }
    }
}

/* A checkpoint costs time for each file of the state, so a large state gets fewer. A start holds the log since then in memory. */
static uint64_t interval_bytes(const struct voter *voter)
{
    const uint64_t share_bytes = voter->space.state_bytes / STATE_SHARE;
    const uint64_t most_bytes = INTERVAL_FACTOR_MAX * voter->checkpoint_log_bytes;
    if (share_bytes < voter->checkpoint_log_bytes) {
        return voter->checkpoint_log_bytes;
    }
    return share_bytes < most_bytes ? share_bytes : most_bytes;
}

static void entry_copy(const struct voter *voter, uint64_t index, struct checkpoint_entry *copy)
{
    const struct voter_entry *entry = window_at(&voter->window, index);
    enc_free(&copy->data);
    copy->type = entry != NULL ? entry->type : 0;
    if (entry != NULL) {
        enc_raw(&copy->data, entry->data.data, entry->data.len);
    }
}

static void checkpoint_done(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, checkpoints.task);
    struct error e = ERROR_INIT;
    voter_store_release(voter->checkpoints.store);
    voter->checkpoints.store = NULL;
    voter->checkpoints.under_way = false;
    if (voter->checkpoints.rc != ERRC_OK) {
        voter_event(voter, "metadata_checkpoint_failed", "", voter->checkpoints.error.text);
    } else {
        voter->checkpoints.newest = voter->checkpoints.next;
        enc_free(&voter->checkpoints.newest_entry.data);
        voter->checkpoints.newest_entry = voter->checkpoints.next_entry;
        voter->checkpoints.next_entry = (struct checkpoint_entry){ .type = 0 };
        const unsigned kept = voter->peers != NULL ? UINT_MAX : 0; /* voter_retention.c decides */
        if (voter->raft.core != NULL &&
            raft_core_snapshot(voter->raft.core, env_now_ns(voter->env) / NS_PER_MS, voter->checkpoints.newest.index,
                               voter->checkpoints.newest.term, kept, &e) != ERRC_OK) {
            voter_event(voter, "metadata_snapshot_failed", "", e.text);
        }
    }
    checkpoint_failures(voter);
    voter_advance(voter);
}

/* One step on one mirror; its failure is that mirror's. */
static void checkpoint_step(struct voter_mirror *mirror, enum errc rc)
{
    mirror->copy.failed = mirror->copy.failed || rc != ERRC_OK;
}

/* Only with the checkpoint on all others, the log before it and older checkpoints go. In a cluster, others may still need both. */
static void checkpoint_clean(struct voter_mirror *mirror, uint64_t index)
{
    struct env *env = mirror->voter->env;
    const bool has_peers = mirror->voter->peers != NULL;
    const uint64_t kept[] = { mirror->voter->checkpoints.pinned_index, index };
    ASSERT(!mirror->copy.failed);
    if (has_peers) {
        log_archive_add(env, mirror->mirror.dir, index);
    }
    checkpoint_step(mirror, mirror_cut(&mirror->mirror, index, &mirror->copy.error));
    if (!mirror->copy.failed) {
        checkpoint_step(mirror, has_peers || kept[0] != 0 ? checkpoint_prune_unfinished(env, mirror->mirror.dir, index, &mirror->copy.error)
                                                          : checkpoint_prune(env, mirror->mirror.dir, index, &mirror->copy.error));
    }
    if (!mirror->copy.failed && kept[0] != 0) {
        checkpoint_step(mirror, checkpoint_prune_older(env, mirror->mirror.dir, kept, 2, &mirror->copy.error));
    }
}

/* On the copier. */
static void checkpoint_run(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, checkpoints.task);
    const struct voter_store *store = voter->checkpoints.store;
    struct voter_mirror *source = &voter->dirs.mirrors[store->mirror];
    uint64_t index = voter->checkpoints.next.index;
    error_clear(&voter->checkpoints.error);
    enum errc rc = checkpoint_make(voter->env, store->kv, source->mirror.dir, voter->checkpoints.next, &source->copy.error);
    checkpoint_step(source, rc);
    for (unsigned i = 0; i < voter->dirs.count && !source->copy.failed; i++) {
        struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        if (voter->checkpoints.target[i] && mirror != source) {
            bool links = !atomic_load(&mirror->copy.suspect) && !atomic_load(&source->copy.suspect);
            rc = checkpoint_copy(voter->env, source->mirror.dir, mirror->mirror.dir, index, links, &mirror->copy.error);
            if (rc == ERRC_OK && !links) { /* all of it was read */
                voter_checkpoint_trust(mirror);
                voter_checkpoint_trust(source);
            }
            if (rc == ERRC_CORRUPT) {
                source->copy.error = mirror->copy.error;
            }
            checkpoint_step(rc == ERRC_CORRUPT ? source : mirror, rc);
        }
    }
    for (unsigned i = 0; i < voter->dirs.count && !source->copy.failed; i++) {
        if (voter->checkpoints.target[i] && !voter->dirs.mirrors[i].copy.failed) {
            checkpoint_clean(&voter->dirs.mirrors[i], index);
        }
    }
    voter->checkpoints.rc = source->copy.failed ? error_set(&voter->checkpoints.error, ERRC_IO, "%s", source->copy.error.text) : ERRC_OK;
    task->run = checkpoint_done;
    executor_post(voter->executor, task);
}

/* A full disk has no room for a pinned checkpoint. One that is being read stays the newest, unless the log grows too long meanwhile. */
static bool is_read(struct voter *voter)
{
    uint64_t read_ns = voter->fetch.read_ns;
    return read_ns != 0 && env_now_ns(voter->env) - read_ns < READ_PAUSE_NS && voter_own_room(voter) != VOTER_ROOM_ENOUGH &&
           voter->checkpoints.log_bytes < READ_LOG_FACTOR * voter->checkpoint_log_bytes;
}

static void on_timer(struct task *task);

static void timer_begin(struct voter *voter, uint64_t delay_ms)
{
    voter->checkpoints.timer.task.run = on_timer;
    timer_start(voter->executor, &voter->checkpoints.timer, delay_ms);
}

static bool is_worth_checkpoint(const struct voter *voter)
{
    const struct voter_checkpoints *checkpoints = &voter->checkpoints;
    const bool has_begun = checkpoints->flushed || checkpoints->is_interrupted;
    if (voter_own_room(voter) == VOTER_ROOM_EXHAUSTED) {
        return has_begun && voter_space_fits_checkpoint(voter); /* only the second step frees what a compaction has replaced */
    }
    return checkpoints->log_bytes >= voter->checkpoint_log_bytes / OLD_LOG_SHARE || checkpoints->full_log_bytes >= FULL_LOG_BYTES ||
           checkpoints->is_flush_due || has_begun;
}

/*
 * What a log holds stands in the state too: on a server at rest it would take as much again for ever. So a log that is worth it gets a
 * checkpoint after a minute, in two steps: the state is flushed, which lets RocksDB drop what was deleted; after those compactions, what
 * is left of it is taken, and not what it was. What a full voter logs is mostly deletes, and only these two steps give their space back.
 */
static void old_log_look(struct voter *voter)
{
    if (!is_worth_checkpoint(voter)) {
        timer_stop(voter->executor, &voter->checkpoints.timer);
        voter->checkpoints.flushed = false;
    } else if (!voter->checkpoints.timer.armed && voter->checkpoints.wanted == 0) {
        timer_begin(voter, OLD_LOG_MS);
    }
}

static void flush_done(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, checkpoints.task);
    voter_store_release(voter->checkpoints.store);
    voter->checkpoints.store = NULL;
    voter->checkpoints.under_way = false;
    voter->checkpoints.flushed = true; /* or it failed: then the checkpoint says why */
    voter->checkpoints.reclaim_steps++;
    timer_begin(voter, voter->checkpoints.is_reclaiming ? RECLAIM_STEP_MS : FLUSHED_MS);
    voter_advance(voter);
}

/* On the copier. Only the first step flushes, so that new deletes cannot keep the compactions going. */
static void flush_run(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, checkpoints.task);
    struct kv *kv = voter->checkpoints.store->kv;
    error_clear(&voter->checkpoints.error);
    const bool is_flushed = voter->checkpoints.reclaim_steps > 0 || kv->vt->flush(kv, &voter->checkpoints.error) == ERRC_OK;
    voter->checkpoints.is_reclaiming = is_flushed && kv->vt->reclaim(kv, voter->checkpoints.spare_bytes);
    task->run = flush_done;
    executor_post(voter->executor, task);
}

static void flush_step(struct voter *voter)
{
    voter->checkpoints.under_way = true;
    voter->checkpoints.spare_bytes = voter->checkpoints.is_space_needed ? voter_space_spare_bytes(voter) : 0;
    voter->checkpoints.store = voter_store_acquire(voter);
    voter->checkpoints.task.run = flush_run;
    executor_post(voter->copier, &voter->checkpoints.task);
}

void voter_checkpoint_at(struct voter *voter, uint64_t index)
{
    voter->checkpoints.wanted = index;
}

void voter_checkpoint_ask(struct voter *voter)
{
    if (voter->lead.leading) {
        voter_log_roll(voter); /* the segment that is being written can't be cut: another one, then the checkpoint */
    } else if (voter->checkpoints.wanted == 0) {
        voter_checkpoint_at(voter, 1);
    }
}

/* An exhausted voter has no room for a flush. It only continues the compactions that its last checkpoint interrupted. */
static void reclaim_begin(struct voter *voter)
{
    struct voter_checkpoints *checkpoints = &voter->checkpoints;
    checkpoints->is_space_needed &= checkpoints->is_interrupted;
    checkpoints->is_interrupted = false;
    if (voter_own_room(voter) == VOTER_ROOM_EXHAUSTED) {
        checkpoints->reclaim_steps = 1;
    } else {
        checkpoints->is_space_needed |= checkpoints->is_flush_due || checkpoints->full_log_bytes > 0;
        checkpoints->full_log_bytes = 0;
        checkpoints->is_flush_due = false;
        checkpoints->reclaim_steps = 0;
    }
    flush_step(voter);
}

/* Live values are copied only if they fit beside the log, which the next checkpoint frees. No further delete may come to try again. */
static bool log_may_have_blocked_reclaim(const struct voter *voter)
{
    return voter->checkpoints.is_space_needed && voter->checkpoints.log_bytes >= FULL_LOG_BYTES &&
           voter_own_room(voter) != VOTER_ROOM_ENOUGH;
}

static void on_timer(struct task *task)
{
    struct timer *timer = container_of(task, struct timer, task);
    struct voter *voter = container_of(timer, struct voter, checkpoints.timer);
    bool busy = voter->checkpoints.under_way || voter->fetch.under_way || voter->join.mirror >= 0 || voter->stores.now == NULL ||
                voter->closing.begun;
    /* `busy` comes first: the copier writes is_reclaiming during its step. */
    const bool is_reclaiming = !busy && voter->checkpoints.flushed && voter->checkpoints.is_reclaiming;
    if (is_reclaiming && voter->checkpoints.reclaim_steps < RECLAIM_STEPS_MAX) {
        flush_step(voter);
    } else if (voter->checkpoints.flushed) {
        voter->checkpoints.flushed = false;
        voter->checkpoints.is_interrupted |= is_reclaiming;
        voter->checkpoints.is_flush_due |= log_may_have_blocked_reclaim(voter);
        voter_checkpoint_ask(voter);
        voter_advance(voter);
    } else if (!busy) { /* else old_log_look() begins anew */
        reclaim_begin(voter);
    }
}

/* Under load, new tables start compactions by themselves. A full voter has no such load, so it continues later. */
static void reclaim_interrupt(struct voter *voter)
{
    if (voter->checkpoints.is_reclaiming && voter_own_room(voter) != VOTER_ROOM_ENOUGH) {
        voter->checkpoints.is_interrupted = true;
    }
    voter->checkpoints.is_reclaiming = false;
}

void voter_checkpoint_begin(struct voter *voter)
{
    old_log_look(voter);
    bool wanted = voter->checkpoints.log_bytes >= interval_bytes(voter) ||
                  (voter->checkpoints.wanted > 0 && voter->applied.index >= voter->checkpoints.wanted);
    /* The log is cut behind it: members that only the log names must be in the state files first. */
    bool fences = voter->dirs.fence_wanted || voter->log.phase == PHASE_FENCING;
    bool busy = voter->checkpoints.under_way || voter->fetch.under_way || voter->fetch.install_wanted != 0 || fences ||
                voter->retention.is_sweeping;
    if (!wanted || busy || is_read(voter) || voter->join.mirror >= 0 || voter->stores.now == NULL ||
        voter->applied.index <= voter->checkpoints.newest.index || voter->dirs.mirrors[voter->stores.now->mirror].state != MIRROR_LIVE) {
        return;
    }
    voter->checkpoints.under_way = true;
    voter->checkpoints.wanted = 0;
    voter->checkpoints.pinned_index = voter->peers == NULL ? voter_retention_single_pin(voter) : 0;
    voter->checkpoints.absorbed_bytes = voter->checkpoints.log_bytes;
    voter->checkpoints.log_bytes = 0;
    reclaim_interrupt(voter);
    voter->checkpoints.next = (struct checkpoint_info){ voter->applied.index, window_term(&voter->window, voter->applied.index) };
    entry_copy(voter, voter->applied.index, &voter->checkpoints.next_entry);
    voter->checkpoints.store = voter_store_acquire(voter);
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        voter->checkpoints.target[i] = mirror->state == MIRROR_LIVE;
        mirror->copy.failed = false;
        error_clear(&mirror->copy.error);
    }
    voter->checkpoints.task.run = checkpoint_run;
    executor_post(voter->copier, &voter->checkpoints.task);
}

/* ---- what others say ---- */

void voter_checkpoints_open(struct voter *voter)
{
    voter->checkpoints.log_bytes = 0;
}

enum errc voter_checkpoint_find(struct voter *voter, unsigned mirror, uint64_t last, struct error *e)
{
    struct error why = ERROR_INIT;
    voter->checkpoints.newest = (struct checkpoint_info){ 0, 0 };
    enum errc rc = checkpoint_newest(voter->env, voter->dirs.mirrors[mirror].mirror.dir, last, &voter->checkpoints.newest, &why);
    return rc == ERRC_OK || rc == ERRC_NOT_FOUND ? ERRC_OK : error_set(e, rc, "%s", why.text);
}

void voter_checkpoint_entry_find(struct voter *voter)
{
    entry_copy(voter, voter->checkpoints.newest.index, &voter->checkpoints.newest_entry);
}

void voter_checkpoints_done(struct voter *voter)
{
    enc_free(&voter->checkpoints.newest_entry.data);
    enc_free(&voter->checkpoints.next_entry.data);
}

void voter_checkpoint_log(struct voter *voter, uint64_t bytes)
{
    voter->checkpoints.log_bytes += bytes;
    voter->checkpoints.full_log_bytes += voter->space.logged != VOTER_ROOM_ENOUGH ? bytes : 0;
}

/* Earlier deletes may hold space, also those before a restart. Nobody has asked for that compaction, so it must fit. */
void voter_checkpoint_full(struct voter *voter)
{
    if (voter->space.state_bytes <= voter_space_spare_bytes(voter)) {
        voter->checkpoints.is_flush_due = true;
    }
}

void voter_checkpoint_now(struct voter *voter)
{
    voter_checkpoint_at(voter, 1);
}

void voter_checkpoint_doubt(struct voter *voter, struct voter_mirror *mirror)
{
    atomic_store(&mirror->copy.suspect, true);
    voter_checkpoint_ask(voter);
}

void voter_checkpoint_trust(struct voter_mirror *mirror)
{
    atomic_store(&mirror->copy.suspect, false);
}
