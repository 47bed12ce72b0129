/*
 * A DIR becomes a mirror; what takes long and blocks runs on the voter's copier.
 *
 * 1 DIR/metadata made, the newest checkpoint copied (traffic goes on) 2 the voter stops writing; the log is copied
 * 3 a new generation in which the DIR is a mirror is durable on all of them 4 writing goes on. A crash before 3 leaves a
 * folder that no generation calls a mirror; it is wiped when it joins again.
 */
#include "metadata/voter/voter_state.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"

#include <string.h>

#define REST_MS 10000 /* between two attempts at a join or a store move whose source failed */
#define ROUND_INTERVALS 16    /* a round gains this many times the bytes of log that ask for a checkpoint */

static void on_rest_timer(struct task *task)
{
    struct timer *timer = container_of(task, struct timer, task);
    struct voter *voter = container_of(timer, struct voter, join.rest_timer);
    voter->join.rests = false;
    voter_advance(voter);
}

void voter_rest(struct voter *voter)
{
    voter->join.rests = true;
    voter->join.rest_timer.task.run = on_rest_timer;
    timer_start(voter->executor, &voter->join.rest_timer, REST_MS);
}

void voter_join_open(struct voter *voter)
{
    voter->join.mirror = -1;
    voter->join.paused = -1;
}

static void join_end(struct voter *voter, enum voter_mirror_state state)
{
    voter_mirror_become(voter, (unsigned)voter->join.mirror, state);
    voter->join.mirror = -1;
    voter->join.ready = false;
}

static void join_run(struct task *task);

/* A live mirror that the joining one was not copied from yet, or -1. */
static int join_base_next(const struct voter *voter)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (voter->dirs.mirrors[i].state == MIRROR_LIVE && !voter->join.tried[i]) {
            return (int)i;
        }
    }
    return -1;
}

static void join_from(struct voter *voter, int base)
{
    if (voter->join.paused != voter->join.mirror) {
        voter->join.round = (struct checkpoint_round){ ROUND_INTERVALS * voter->checkpoint_log_bytes, UINT64_MAX };
    }
    voter->join.paused = -1;
    voter->join.base = base;
    voter->join.last_index = voter->peers != NULL ? voter->log.durable_index : UINT64_MAX;
    voter->join.tried[base] = true;
    voter->join.task.run = join_run;
    executor_post(voter->copier, &voter->join.task);
}

/* CORRUPT is the source's fault: every live mirror is tried, and with none left the DIR stays and a checkpoint is
 * wanted, which stands on the state and lets the damaged log be cut. Anything else is the joining DIR's: it leaves. */
static void join_failed(struct voter *voter)
{
    struct voter_mirror *mirror = &voter->dirs.mirrors[voter->join.mirror];
    int base = join_base_next(voter);
    bool innocent = voter->join.rc == ERRC_CORRUPT;
    voter_event(voter, "metadata_mirror_join_failed", mirror->path, voter->join.error.text);
    if (innocent && base >= 0 && !mirror->condemned && !voter->life.dead && !voter->closing.begun) {
        join_from(voter, base);
        return;
    }
    join_end(voter, MIRROR_OUT);
    if (innocent) {
        voter_log_roll(voter);
        voter_rest(voter);
    } else {
        voter_mirror_drop(voter, (unsigned)(mirror - voter->dirs.mirrors), voter->join.error.text);
    }
}

void voter_join_abort(struct voter *voter)
{
    join_end(voter, MIRROR_OUT);
}

static void join_log_copied(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, join.task);
    voter_log_go_on(voter);
    if (voter->join.rc != ERRC_OK) {
        join_failed(voter);
    } else {
        struct voter_mirror *mirror = &voter->dirs.mirrors[voter->join.mirror];
        join_end(voter, MIRROR_LIVE);
        voter_checkpoint_trust(mirror); /* what it held before is gone */
        if (mirror->state == MIRROR_LIVE) {
            voter_event(voter, "metadata_mirror_joined", mirror->path, "");
        }
        voter_fence_ask(voter); /* the new generation counts it; if its state can't be written it leaves again */
    }
    voter_advance(voter);
}

static void join_log_run(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, join.task);
    error_clear(&voter->join.error);
    voter->join.rc = mirror_log_copy(&voter->dirs.mirrors[voter->join.mirror].mirror, &voter->dirs.mirrors[voter->join.base].mirror,
                                     voter->log.durable_index, &voter->join.error);
    task->run = join_log_copied;
    executor_post(voter->executor, task);
}

void voter_join_copy_log(struct voter *voter)
{
    ASSERT(voter->join.mirror >= 0);
    voter->join.ready = false;
    if (voter->dirs.mirrors[voter->join.base].state != MIRROR_LIVE) {
        error_clear(&voter->join.error);
        voter->join.rc = error_set(&voter->join.error, ERRC_CORRUPT, "the mirror that it was copied from failed");
        join_failed(voter);
        return;
    }
    voter_log_pause(voter);
    voter->join.task.run = join_log_run;
    executor_post(voter->copier, &voter->join.task);
}

/* Copying a large state takes hours. Between rounds the voter can make a checkpoint, so that the log stays short, or it can close. */
static void join_pause(struct voter *voter)
{
    voter->join.paused = voter->join.mirror;
    join_end(voter, MIRROR_OUT);
    if (!voter->life.dead && !voter->closing.begun) {
        voter_checkpoint_begin(voter);
    }
}

static void join_prepared(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, join.task);
    if (voter->join.rc != ERRC_OK) {
        join_failed(voter);
    } else if (voter->join.round.missing_bytes > 0) {
        join_pause(voter);
    } else {
        voter->join.ready = true;
    }
    voter_advance(voter);
}

/* Whatever the folder held is of no generation that counts this DIR as a mirror. */
static enum errc folder_clear(struct mirror *mirror, struct error *e)
{
    static const char *const stale[] = { "store", CHECKPOINT_STAGE_NAME };
    enum errc rc = mirror_create(mirror, e);
    for (size_t i = 0; i < sizeof(stale) / sizeof(stale[0]) && rc == ERRC_OK; i++) {
        char *path = mem_format("%s/%s", mirror->dir, stale[i]);
        rc = checkpoint_folder_remove(mirror->env, path, e);
        mem_free(path);
    }
    return rc != ERRC_OK ? rc : checkpoint_prune(mirror->env, mirror->dir, 0, e);
}

static enum errc round_copy(struct voter *voter, struct error *e)
{
    struct mirror *target = &voter->dirs.mirrors[voter->join.mirror].mirror;
    const char *source = voter->dirs.mirrors[voter->join.base].mirror.dir;
    struct checkpoint_info info = { 0, 0 };
    struct error why = ERROR_INIT;
    enum errc rc = voter->join.round.missing_bytes == UINT64_MAX ? folder_clear(target, e) : ERRC_OK;
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = checkpoint_newest(voter->env, source, voter->join.last_index, &info, &why);
    if (rc == ERRC_OK) {
        return checkpoint_stage_copy(voter->env, source, target->dir, info.index, &voter->join.round, e);
    }
    voter->join.round.missing_bytes = 0;
    return rc == ERRC_NOT_FOUND ? ERRC_OK : error_set(e, ERRC_CORRUPT, "%s", why.text);
}

/* On the copier. */
static void join_run(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, join.task);
    error_clear(&voter->join.error);
    voter->join.rc = round_copy(voter, &voter->join.error);
    task->run = join_prepared;
    executor_post(voter->executor, task);
}

/* The store's move may still be waiting for the pipeline or for a generation, and a join would delete its files. */
static bool holds_store(const struct voter *voter, unsigned index)
{
    return voter->stores.now != NULL && voter->stores.now->mirror == index;
}

/* A DIR that can become a mirror, or -1. A DIR that failed in this run is not tried again. */
static int candidate_find(const struct voter *voter, bool may_use_reserve)
{
    const struct mirror_state *state = &voter->dirs.state;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        const uint32_t place = voter_state_place(state, voter->dirs.mirrors[i].mirror.disk);
        const bool is_nameable = place < state->dir_count || state->dir_count < MIRROR_DIRS_MAX; /* by a generation */
        const bool is_still_named = place < state->dir_count && state->dirs[place].is_mirror;    /* a join would wipe it */
        if (voter->dirs.mirrors[i].state == MIRROR_OUT && is_nameable && !is_still_named && !holds_store(voter, i) &&
            voter_space_fits_mirror(voter, i, may_use_reserve)) {
            return (int)i;
        }
    }
    return -1;
}

/* False: no join is paused, or it cannot go on as it was. */
static bool join_resume(struct voter *voter)
{
    const int paused = voter->join.paused;
    if (paused < 0 || voter->dirs.mirrors[voter->join.base].state != MIRROR_LIVE) {
        voter->join.paused = -1;
        return false;
    }
    voter_mirror_become(voter, (unsigned)paused, MIRROR_JOINING);
    voter->join.mirror = paused;
    join_from(voter, voter->join.base);
    return true;
}

static int cluster_candidate_find(const struct voter *voter)
{
    const bool is_missing = voter_space_good_mirrors(voter) < voter_mirrors_wanted(voter);
    return is_missing && !voter->fetch.under_way && voter->fetch.install_wanted == 0 ? candidate_find(voter, false) : -1;
}

/* A mirror is missing, or one is full and another DIR has room. */
static int server_candidate_find(const struct voter *voter)
{
    const bool is_missing = voter_live_count(voter) < voter_mirrors_wanted(voter);
    const bool store_is_settled = voter->stores.now != NULL && voter->dirs.mirrors[voter->stores.now->mirror].state == MIRROR_LIVE;
    if (!is_missing && (voter_own_room(voter) == VOTER_ROOM_ENOUGH || !store_is_settled || voter->log.phase == PHASE_FENCING)) {
        return -1;
    }
    const int candidate = candidate_find(voter, false);
    return candidate < 0 && is_missing ? candidate_find(voter, true) : candidate;
}

void voter_join_begin(struct voter *voter)
{
    if (voter->join.paused >= 0 && voter->dirs.mirrors[voter->join.paused].state != MIRROR_OUT) {
        voter->join.paused = -1; /* it failed, and another disk may take its place */
    }
    if (voter->join.mirror >= 0 || voter->checkpoints.under_way || voter->join.rests || voter->dirs.replacement_count > 0 ||
        voter_live_first(voter) < 0 || (voter->peers == NULL && voter_live_count(voter) > voter_mirrors_wanted(voter)) ||
        join_resume(voter)) {
        return;
    }
    const int candidate = voter->peers != NULL ? cluster_candidate_find(voter) : server_candidate_find(voter);
    if (candidate >= 0) {
        voter_mirror_become(voter, (unsigned)candidate, MIRROR_JOINING);
        voter->join.mirror = candidate;
        memset(voter->join.tried, 0, sizeof(voter->join.tried));
        join_from(voter, voter_live_first(voter));
    }
}
