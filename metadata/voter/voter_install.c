/*
 * A voter that can't go on, and its start in place: when enough DIRs came back, or with a checkpoint in place of log and state (its
 * steps: voter_snapshot.c).
 */
#include "common/base/list.h"
#include "common/base/mem.h"
#include "metadata/log/checkpoint_fetch.h"
#include "metadata/voter/voter_start.h"

#define REVIVE_MS 2000

void voter_event(struct voter *voter, const char *event, const char *path, const char *text)
{
    if (voter->on_event != NULL && !voter->life.quiet) {
        voter->on_event(voter->event_data, event, path, text);
    }
}

/* ---- a checkpoint in place of log and state ---- */

static enum errc install_in(struct voter_mirror *mirror, uint64_t index, struct error *e)
{
    struct env *env = mirror->voter->env;
    struct snapshot_description description;
    struct checkpoint_info info;
    struct enc bytes = ENC_INIT;
    struct enc record = ENC_INIT;
    char *store = mem_format("%s/store", mirror->mirror.dir);
    enum errc rc = checkpoint_entry_read(env, mirror->mirror.dir, index, &description, &bytes, e);
    rc = rc == ERRC_OK ? checkpoint_newest(env, mirror->mirror.dir, index, &info, e) : rc;
    if (rc == ERRC_OK && info.index != index) {
        rc = error_set(e, ERRC_CORRUPT, "checkpoint %llu is incomplete", (unsigned long long)index);
    }
    rc = rc == ERRC_OK ? checkpoint_folder_remove(env, store, e) : rc;
    rc = rc == ERRC_OK ? mirror_log_wipe(&mirror->mirror, e) : rc;
    if (rc == ERRC_OK) {
        (void)log_record_encode(&record, mirror->mirror.cluster, index, description.entry.term, description.entry.type,
                                index, 0, description.entry.data);
        rc = mirror_append(&mirror->mirror, enc_slice(&record), index, 0, e);
        mirror_close(&mirror->mirror); /* the start opens it again */
    }
    enc_free(&record);
    enc_free(&bytes);
    mem_free(store);
    return rc;
}

/* Finishes an install that a generation says was begun: in one DIR that has the checkpoint; the others join again. */
enum errc start_install_finish(struct start *start, struct error *e)
{
    struct voter *voter = start->voter;
    const uint64_t index = start->states[start->best].install_index;
    if (index == 0) {
        return ERRC_OK;
    }
    enum errc rc = ERRC_NOT_FOUND;
    struct error why = ERROR_INIT;
    for (unsigned i = 0; i < voter->dirs.count && rc != ERRC_OK; i++) {
        if (!start_is_current(start, i)) {
            continue;
        }
        error_clear(&why);
        rc = install_in(&voter->dirs.mirrors[i], index, &why);
        if (rc == ERRC_OK) {
            struct mirror_state *state = &start->states[start->best];
            voter_event(voter, "metadata_checkpoint_installed", voter->dirs.mirrors[i].path, "");
            for (uint32_t d = 0; d < state->dir_count; d++) {
                state->dirs[d].is_mirror = disk_id_equal(state->dirs[d].disk, voter->dirs.mirrors[i].mirror.disk);
            }
            state->install_index = 0; /* durable with this start's generation; until then the install is done again */
        }
    }
    return rc == ERRC_OK ? rc : error_set(e, rc, "checkpoint %llu cannot be installed: %s", (unsigned long long)index, why.text);
}

/* ---- coming back ---- */

/* Starts again in place, by the same rules. Nothing is under way. */
static void restart(struct voter *voter, struct start *start)
{
    struct error e = ERROR_INIT;
    voter_raft_close(voter);
    voter_checkpoints_open(voter);
    voter->life.dead = start_finish(start, &e) != ERRC_OK;
    voter_event(voter, voter->life.dead ? "metadata_still_unavailable" : "metadata_available", "", e.text);
    if (!voter->life.dead) {
        voter_raft_begin(voter);
    }
}

static bool store_is_on_dead_disk(const struct voter *voter, const struct start *start)
{
    const struct voter_store *store = voter->stores.now != NULL ? voter->stores.now : voter->stores.retired;
    return store != NULL && start->state_rc[store->mirror] == ERRC_IO;
}

/* The voter is dead: it starts again if enough DIRs are readable. */
static void revive(struct voter *voter)
{
    struct error e = ERROR_INIT;
    struct start *start = start_create(voter, voter->dirs.state.cluster);
    voter->life.quiet = true;
    voter_dirs_forget(voter);
    bool enough = start_states_read(start, &e) == ERRC_OK && start_majority_check(start, &e) == ERRC_OK;
    voter->life.quiet = false;
    if (enough && voter_store_drop(voter)) {
        restart(voter, start);
    } else if (store_is_on_dead_disk(voter, start)) {
        (void)voter_store_drop(voter); /* its files would keep the disk from being mounted again. False: the next round goes on */
    }
    start_free(start);
}

static void on_revive_timer(struct task *task);

static void revive_later(struct voter *voter)
{
    voter->life.timer.task.run = on_revive_timer;
    timer_start(voter->executor, &voter->life.timer, REVIVE_MS);
}

static void on_revive_timer(struct task *task)
{
    struct timer *timer = container_of(task, struct timer, task);
    struct voter *voter = container_of(timer, struct voter, life.timer);
    if (voter->closing.begun) {
        return;
    }
    if (voter_idle(voter)) {
        revive(voter);
    }
    if (voter->life.dead) {
        revive_later(voter);
    }
    voter_advance(voter);
}

void voter_die(struct voter *voter, const char *text)
{
    if (voter->life.dead) {
        return;
    }
    voter->life.dead = true;
    voter_event(voter, "metadata_unavailable", "", text);
    voter_raft_end(voter);
    voter_entries_abandon(voter, text); /* the revival may find them in the log */
    voter_queue_fail(voter, text);
    revive_later(voter);
}

/* The state says that the checkpoint is to be installed, then the voter starts again. */
static enum errc install_record(struct voter *voter, struct error *e)
{
    struct start *start = start_create(voter, voter->dirs.state.cluster);
    voter_generation_raft(voter, voter->raft.hard_term, voter->raft.hard_vote, &voter->fetch.members, voter->fetch.install_wanted);
    enum errc rc = start_generation_publish(start, e);
    start_free(start);
    return rc;
}

static bool fetch_is_in_a_mirror(const struct voter *voter)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (voter->dirs.mirrors[i].mirror.dir == voter->fetch.folder) {
            return voter->dirs.mirrors[i].state == MIRROR_LIVE;
        }
    }
    return false;
}

void voter_install(struct voter *voter)
{
    struct error e = ERROR_INIT;
    if (!voter_fetch_is_needed(voter)) {
        voter_fetch_settled(voter); /* it waited, and the entries came from another leader, who counts on them here */
        return;
    }
    if (!voter->life.dead && voter->stores.now != NULL && !fetch_is_in_a_mirror(voter)) {
        voter_fetch_settled(voter); /* no start would find it */
        return;
    }
    if (!voter_store_drop(voter)) {
        return; /* a query reads; looked at again with the next message, and none is taken until then */
    }
    voter_raft_end(voter);
    enum errc rc = voter->life.dead ? ERRC_OK : install_record(voter, &e);
    voter->life.dead = true;
    if (rc != ERRC_OK) {
        voter_event(voter, "metadata_checkpoint_not_installed", "", e.text);
    }
    revive(voter);
    voter_fetch_settled(voter);
    if (voter->life.dead) {
        revive_later(voter);
    }
}
