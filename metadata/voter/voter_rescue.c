/*
 * A start with mirrors on disks that are completely full: they move to directories that have room.
 *
 *   step                                                        a crash after it leaves
 *   1 the checkpoint and the longest log are copied             files that no generation names; the next start copies again
 *   2 a generation that names the copies is written to them     two complete sets of mirrors, with the same contents
 *   3 the full mirrors are emptied                              what an ordinary start needs, which now has room for its generation
 *
 * Nothing is acknowledged before that ordinary start has published a generation on enough of the known directories.
 */
#include "common/base/mem.h"
#include "metadata/voter/voter_start.h"

#include <string.h>

#define EXHAUSTED_SHARE     40 /* half of the reserve */
#define EXHAUSTED_BYTES_MAX (UINT64_C(256) << 20)
#define ROOMY_SHARE         10

bool voter_dir_is_exhausted(struct env *env, const char *path)
{
    struct env_space space;
    return env->vt->space(env, path, &space, NULL) == ERRC_OK && space.free_bytes < space.total_bytes / EXHAUSTED_SHARE &&
           space.free_bytes < EXHAUSTED_BYTES_MAX;
}

static bool may_take_mirror(const struct start *start, const struct mirror_state *next, unsigned index)
{
    const struct voter_mirror *dir = &start->voter->dirs.mirrors[index];
    const uint32_t place = voter_state_place(next, dir->mirror.disk);
    struct env *env = start->voter->env;
    struct env_space space;
    if (dir->state != MIRROR_OUT || place == MIRROR_DIRS_MAX || (place < next->dir_count && next->dirs[place].is_mirror)) {
        return false;
    }
    return !start_is_current(start, index) && env->vt->space(env, dir->path, &space, NULL) == ERRC_OK &&
           space.free_bytes > space.total_bytes / ROOMY_SHARE;
}

/* Step 1. A copy that fails is removed, since it may have filled that disk too. */
static bool mirror_copy(struct start *start, struct voter_mirror *target)
{
    struct voter *voter = start->voter;
    const struct mirror *source = &voter->dirs.mirrors[start->base].mirror;
    const struct log_contents *log = &start->logs[start->base];
    struct checkpoint_info checkpoint = { 0, 0 };
    struct error e = ERROR_INIT;
    const bool has_checkpoint = checkpoint_newest(voter->env, source->dir, start_log_last(log), &checkpoint, NULL) == ERRC_OK;
    if ((has_checkpoint ? checkpoint.index : 0) + 1 < log->first_index) {
        return false; /* the copy would lack what only the source's live state has */
    }
    enum errc rc = start_mirror_clear(voter, &target->mirror, &e);
    if (rc == ERRC_OK && has_checkpoint) {
        rc = checkpoint_copy(voter->env, source->dir, target->mirror.dir, checkpoint.index, false, &e);
    }
    if (rc == ERRC_OK && mirror_log_copy(&target->mirror, source, start_log_last(log), &e) == ERRC_OK) {
        return true;
    }
    voter_event(voter, "metadata_mirror_join_failed", target->path, e.text);
    (void)start_mirror_clear(voter, &target->mirror, NULL);
    return false;
}

/* The directory that takes the place of mirror `full` in `next`; NULL: none has room. */
static struct voter_mirror *mirror_move(struct start *start, const struct voter_mirror *full, struct mirror_state *next)
{
    for (unsigned i = 0; i < start->voter->dirs.count; i++) {
        struct voter_mirror *target = &start->voter->dirs.mirrors[i];
        if (!may_take_mirror(start, next, i) || !mirror_copy(start, target)) {
            continue;
        }
        const uint32_t place = voter_state_place(next, target->mirror.disk);
        next->dir_count += place == next->dir_count ? 1 : 0;
        next->dirs[place] = (struct mirror_dir){ .disk = target->mirror.disk, .is_mirror = true, .is_counted = true };
        memcpy(next->dirs[place].path, target->path, MIRROR_PATH_BYTES);
        next->dirs[voter_state_place(next, full->mirror.disk)].is_mirror = false;
        voter_event(start->voter, "metadata_mirror_moved", full->path, "the disk is full");
        return target;
    }
    return NULL;
}

/* Steps 1 and 2. */
static enum errc mirrors_move(struct start *start, struct mirror_state *next, struct error *e)
{
    struct voter *voter = start->voter;
    struct voter_mirror *targets[VOTER_DIRS_MAX] = { NULL };
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (start_is_current(start, i) && voter_dir_is_exhausted(voter->env, voter->dirs.mirrors[i].path)) {
            targets[i] = mirror_move(start, &voter->dirs.mirrors[i], next);
        }
    }
    next->generation++;
    env_random(voter->env, &next->nonce, sizeof(next->nonce));
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < voter->dirs.count && rc == ERRC_OK; i++) {
        rc = targets[i] != NULL ? mirror_state_write(&targets[i]->mirror, next, e) : ERRC_OK;
    }
    return rc;
}

/* Step 3. A directory that cannot be emptied is left out by the ordinary start. */
static void former_mirrors_empty(struct start *start, const struct mirror_state *next)
{
    struct voter *voter = start->voter;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct voter_mirror *dir = &voter->dirs.mirrors[i];
        const uint32_t place = voter_state_place(next, dir->mirror.disk);
        if (start->state_rc[i] == ERRC_OK && place < next->dir_count && !next->dirs[place].is_mirror &&
            voter_dir_is_exhausted(voter->env, dir->path)) {
            (void)start_mirror_clear(voter, &dir->mirror, NULL);
        }
    }
}

enum errc start_rescue(struct voter *voter, struct cluster_id cluster, struct error *e)
{
    struct start *start = start_create(voter, cluster);
    struct error refusal = ERROR_INIT; /* the ordinary start meets it again, and reports it */
    enum errc rc = ERRC_OK;
    if (start_states_read(start, &refusal) == ERRC_OK && start_majority_check(start, &refusal) == ERRC_OK && !start->forced &&
        start_logs_load(start, &refusal) == ERRC_OK) {
        struct mirror_state *next = mem_alloc(sizeof(*next));
        *next = start->states[start->best];
        rc = mirrors_move(start, next, e);
        if (rc == ERRC_OK) {
            former_mirrors_empty(start, next);
        }
        mem_free(next);
    }
    start_free(start);
    voter_dirs_forget(voter);
    return rc;
}
