/*
 * The DIRs of a voter: which of them are mirrors, and the generation that says so (metadata/README.md "Generations"). A DIR that fails
 * leaves; another one is put in its place when somebody says so.
 */
#include "metadata/voter/voter_state.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

unsigned voter_live_count(const struct voter *voter)
{
    unsigned live = 0;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        live += voter->dirs.mirrors[i].state == MIRROR_LIVE ? 1 : 0;
    }
    return live;
}

/* As recorded, or all known DIRs where there are fewer: one that joins later is then wanted at once. */
unsigned voter_mirrors_wanted(const struct voter *voter)
{
    if (voter->peers != NULL) { /* its owner knows which disks are suitable */
        return voter->dirs.wanted_least > 1 ? voter->dirs.wanted_least : 1;
    }
    const struct mirror_state *state = &voter->dirs.state;
    const unsigned wanted = state->wanted > voter->dirs.wanted_least ? state->wanted : voter->dirs.wanted_least;
    return wanted < state->dir_count ? wanted : state->dir_count;
}

struct voter_spread voter_own_spread(const struct voter *voter)
{
    const unsigned live = voter_live_count(voter), over_half = voter->dirs.holder_count / 2 + 1;
    const unsigned wanted = voter_mirrors_wanted(voter), suitable = voter_space_suitable_mirrors(voter);
    return (struct voter_spread){ (uint8_t)live, (uint8_t)(wanted - MIN(suitable, wanted)), (uint8_t)MIN(live, over_half) };
}

int voter_live_first(const struct voter *voter)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (voter->dirs.mirrors[i].state == MIRROR_LIVE) {
            return (int)i;
        }
    }
    return -1;
}

bool voter_mirror_counted(const struct voter_mirror *mirror)
{
    return mirror->state == MIRROR_LIVE || mirror->state == MIRROR_OUT || (mirror->state == MIRROR_JOINING && !mirror->condemned);
}

/* ---- opening ---- */

static void mirror_open(struct voter_mirror *mirror, struct cluster_id cluster, struct disk_id disk, const char *path)
{
    (void)snprintf(mirror->path, sizeof(mirror->path), "%s", path);
    mirror_init(&mirror->mirror, mirror->voter->env, cluster, disk, mirror->path);
    mirror->mirror.segment_bytes = mirror->voter->log_segment_bytes;
}

void voter_dirs_open(struct voter *voter, const struct voter_config *config)
{
    voter->dirs.count = config->dir_count;
    for (unsigned i = 0; i < config->dir_count; i++) {
        struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        *mirror = (struct voter_mirror){ .voter = voter, .state = MIRROR_OUT };
        mirror_open(mirror, config->cluster, config->dirs[i].disk, config->dirs[i].path);
    }
}

void voter_dirs_done(struct voter *voter)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (voter->dirs.mirrors[i].executor != NULL) {
            executor_destroy(voter->dirs.mirrors[i].executor);
        }
        mirror_done(&voter->dirs.mirrors[i].mirror);
    }
}

void voter_dirs_forget(struct voter *voter)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        mirror_close(&mirror->mirror);
        mirror->state = mirror->replaced ? MIRROR_FAILED : MIRROR_OUT;
        mirror->condemned = false;
    }
}

static void executor_open(struct voter_mirror *mirror)
{
    struct env *env = mirror->voter->env;
    if (mirror->executor == NULL && mirror->state != MIRROR_FAILED) {
        mirror->executor = env->vt->executor_create(env, "meta-log", 1);
    }
}

void voter_mirrors_ready(struct voter *voter)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        executor_open(&voter->dirs.mirrors[i]);
    }
}

/* ---- coming and going ---- */

void voter_mirror_drop(struct voter *voter, unsigned index, const char *reason)
{
    struct voter_mirror *mirror = &voter->dirs.mirrors[index];
    if (!voter_mirror_counted(mirror)) {
        return;
    }
    if (mirror->state == MIRROR_LIVE) {
        voter_event(voter, "metadata_mirror_lost", mirror->path, reason);
    }
    voter_fence_ask(voter);
    if (mirror->state == MIRROR_JOINING) { /* a join ends by itself: its step is under way */
        mirror->condemned = true;
    } else {
        mirror->state = MIRROR_FAILED;
    }
}

void voter_mirror_become(struct voter *voter, unsigned index, enum voter_mirror_state state)
{
    struct voter_mirror *mirror = &voter->dirs.mirrors[index];
    ASSERT(IMPLIES(state == MIRROR_LIVE, mirror->state != MIRROR_FAILED)); /* it is refilled first: JOINING */
    mirror->state = mirror->condemned ? MIRROR_FAILED : state;
    mirror->condemned = false;
}

struct log_closing {
    struct task task;
    struct env *env;
    struct env_file *segment;
};

static void log_closing_run(struct task *task)
{
    struct log_closing *closing = container_of(task, struct log_closing, task);
    closing->env->vt->close(closing->env, closing->segment);
    mem_free(closing);
}

/* An open file would keep the operator from unmounting the disk. Closing it may hang, so the mirror's own thread does that. */
void voter_mirrors_let_go(struct voter *voter)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        if (mirror->state != MIRROR_FAILED || mirror->mirror.segment == NULL || mirror->executor == NULL) {
            continue;
        }
        struct log_closing *closing = mem_alloc(sizeof(*closing));
        *closing = (struct log_closing){ .task.run = log_closing_run, .env = voter->env, .segment = mirror->mirror.segment };
        mirror->mirror.segment = NULL;
        executor_post(mirror->executor, &closing->task);
    }
}

void voter_mirror_retire(struct voter *voter, unsigned index)
{
    ASSERT(voter->dirs.mirrors[index].state == MIRROR_LIVE && voter_live_count(voter) > 1);
    mirror_close(&voter->dirs.mirrors[index].mirror);
    voter->dirs.mirrors[index].state = MIRROR_OUT;
    voter_fence_ask(voter);
}

/* ---- generations ---- */

uint32_t voter_state_place(const struct mirror_state *state, struct disk_id disk)
{
    uint32_t place = 0;
    while (place < state->dir_count && !disk_id_equal(state->dirs[place].disk, disk)) {
        place++;
    }
    return place;
}

bool voter_quorum(const struct voter *voter)
{
    unsigned counted = 0;
    unsigned holders = 0;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        const struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        counted += voter_mirror_counted(mirror) && mirror->known ? 1 : 0;
        holders += voter_mirror_counted(mirror) && mirror->holder ? 1 : 0;
    }
    return 2 * counted >= voter->dirs.known_count && 2 * holders >= voter->dirs.holder_count;
}

void voter_fence_ask(struct voter *voter)
{
    voter->dirs.fence_wanted = true;
}

static void holders_note(struct voter_dirs *dirs, const bool *reads)
{
    dirs->holder_count = 0;
    dirs->known_count = dirs->state.dir_count;
    for (uint32_t d = 0; d < dirs->state.dir_count; d++) {
        dirs->holder_count += dirs->state.dirs[d].is_counted ? 1 : 0;
    }
    for (unsigned i = 0; i < dirs->count; i++) {
        struct voter_mirror *mirror = &dirs->mirrors[i];
        uint32_t place = voter_state_place(&dirs->state, mirror->mirror.disk);
        mirror->known = place < dirs->state.dir_count;
        mirror->holder = mirror->known && dirs->state.dirs[place].is_counted && reads[i];
    }
}

void voter_generation_open(struct voter *voter, const struct mirror_state *found, const bool *reads, unsigned wanted)
{
    struct mirror_state *state = &voter->dirs.state;
    *state = *found;
    holders_note(&voter->dirs, reads);
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        const struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        uint32_t place = voter_state_place(state, mirror->mirror.disk);
        if (place == MIRROR_DIRS_MAX || mirror->state == MIRROR_FAILED) {
            continue;
        }
        state->dir_count += place == state->dir_count ? 1 : 0;
        state->dirs[place].disk = mirror->mirror.disk;
        memcpy(state->dirs[place].path, mirror->path, MIRROR_PATH_BYTES);
    }
    state->wanted = wanted > state->wanted ? wanted : state->wanted;
}

void voter_generation_raft(struct voter *voter, uint64_t term, uint64_t vote, const struct raft_core_members *members,
                           uint64_t install_index)
{
    struct mirror_state *state = &voter->dirs.state;
    ASSERT(term >= state->term);
    ASSERT(IMPLIES(term == state->term && state->vote != 0, vote == state->vote)); /* one vote in a term, whatever crashed meanwhile */
    state->term = term;
    state->vote = vote;
    state->members = *members;
    state->install_index = install_index;
}

/* Nobody tells a cluster's voter that a disk has been replaced. Like a replacement, this needs half of the last generation. */
static void uncounted_forget(struct mirror_state *state)
{
    uint32_t count = 0;
    for (uint32_t d = 0; d < state->dir_count; d++) {
        if (state->dirs[d].is_counted) {
            state->dirs[count++] = state->dirs[d];
        }
    }
    state->dir_count = count;
}

void voter_generation_next(struct voter *voter)
{
    struct mirror_state *state = &voter->dirs.state;
    voter->dirs.fence_wanted = false;
    state->generation++;
    state->wanted = state->wanted > voter->dirs.wanted_least ? state->wanted : voter->dirs.wanted_least;
    env_random(voter->env, &state->nonce, sizeof(state->nonce));
    for (uint32_t d = 0; d < state->dir_count; d++) {
        struct mirror_dir *dir = &state->dirs[d];
        dir->is_mirror = false;
        dir->is_counted = false;
        for (unsigned i = 0; i < voter->dirs.count; i++) {
            const struct voter_mirror *mirror = &voter->dirs.mirrors[i];
            if (voter_mirror_counted(mirror) && disk_id_equal(mirror->mirror.disk, dir->disk)) {
                dir->is_mirror = mirror->state == MIRROR_LIVE;
                dir->is_counted = true;
            }
        }
    }
    if (voter->peers != NULL) {
        uncounted_forget(state);
    }
}

void voter_generation_done(struct voter *voter)
{
    voter->dirs.holder_count = 0;
    voter->dirs.known_count = voter->dirs.state.dir_count;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        mirror->known = voter_state_place(&voter->dirs.state, mirror->mirror.disk) < voter->dirs.state.dir_count;
        mirror->holder = voter_mirror_counted(mirror);
        voter->dirs.holder_count += mirror->holder ? 1 : 0;
    }
}

/* ---- replacement ---- */

/* That of a DIR that was replaced earlier and holds no state store, or a fresh one; NULL: too many. No step is under way
 * at a mirror that was replaced: the voter is idle. */
static struct voter_mirror *mirror_place(struct voter *voter)
{
    const struct voter_stores *stores = &voter->stores;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        bool holds_store = (stores->now != NULL && stores->now->mirror == i) || (stores->retired != NULL && stores->retired->mirror == i);
        if (voter->dirs.mirrors[i].replaced && voter->dirs.mirrors[i].state == MIRROR_FAILED && !holds_store) {
            return &voter->dirs.mirrors[i];
        }
    }
    return voter->dirs.count < VOTER_DIRS_MAX ? &voter->dirs.mirrors[voter->dirs.count++] : NULL;
}

/* The mirror of a disk that was here before and comes back, or a new one; NULL: too many. */
static struct voter_mirror *mirror_for(struct voter *voter, const struct mirror_dir *added)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (disk_id_equal(voter->dirs.mirrors[i].mirror.disk, added->disk)) {
            return &voter->dirs.mirrors[i];
        }
    }
    struct voter_mirror *mirror = mirror_place(voter);
    if (mirror != NULL) {
        struct executor *executor = mirror->executor;
        mirror_done(&mirror->mirror);
        *mirror = (struct voter_mirror){ .voter = voter, .state = MIRROR_FAILED, .executor = executor };
    }
    return mirror;
}

static void lost_leaves(struct voter *voter, struct disk_id lost)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        if (disk_id_equal(mirror->mirror.disk, lost)) {
            voter_mirror_drop(voter, i, "replaced");
            mirror->replaced = true;
        }
    }
}

/* The voter is idle: nobody reads the state's list of DIRs now, and no join is under way. */
void voter_replace_apply(struct voter *voter)
{
    struct voter_dirs *dirs = &voter->dirs;
    struct mirror_state *state = &dirs->state;
    const struct disk_id lost = dirs->replacements[0].lost;
    const struct mirror_dir dir = dirs->replacements[0].added;
    const struct mirror_dir *added = &dir;
    bool same = disk_id_equal(lost, added->disk);
    dirs->replacement_count--;
    memmove(dirs->replacements, dirs->replacements + 1, dirs->replacement_count * sizeof(dirs->replacements[0]));
    uint32_t place = voter_state_place(state, added->disk);
    place = place == state->dir_count ? voter_state_place(state, lost) : place;
    struct voter_mirror *mirror = place < MIRROR_DIRS_MAX ? mirror_for(voter, added) : NULL;
    if (mirror == NULL) {
        voter_event(voter, "metadata_mirror_not_added", added->path, "too many directories");
        return;
    }
    if (mirror->state != MIRROR_FAILED) {
        return; /* it is in service */
    }
    if (!same) {
        lost_leaves(voter, lost);
    }
    state->dir_count += place == state->dir_count ? 1 : 0;
    state->dirs[place] = *added;
    mirror_done(&mirror->mirror);
    mirror_open(mirror, state->cluster, added->disk, added->path);
    mirror->state = MIRROR_OUT;
    mirror->replaced = false;
    executor_open(mirror);
    voter_fence_ask(voter); /* the list of DIRs is part of a generation */
}

/* ---- messages from outside ---- */

struct mirror_notice {
    struct task task;
    struct voter *voter;
    bool replace, leaves;
    struct disk_id disk;
    struct mirror_dir added;
    char reason[ERROR_TEXT_BYTES];
};

static void on_failed(struct voter *voter, const struct mirror_notice *notice)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (disk_id_equal(voter->dirs.mirrors[i].mirror.disk, notice->disk)) {
            voter_mirror_drop(voter, i, notice->reason); /* the store follows when its generation is durable */
        }
    }
}

/* A voter that has stopped may need the directory to start again, and a generation needs half of the one before. Its owner asks again. */
static void on_leave(struct voter *voter, const struct mirror_notice *notice)
{
    if (voter->life.dead || voter->dirs.fence_wanted || voter->log.phase == PHASE_FENCING) {
        return;
    }
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        const bool is_only_mirror = mirror->state == MIRROR_LIVE && voter_live_count(voter) == 1;
        if (disk_id_equal(mirror->mirror.disk, notice->disk) && !is_only_mirror) {
            voter_mirror_drop(voter, i, notice->reason);
            mirror->replaced = mirror->state == MIRROR_FAILED; /* a join has to end first */
        }
    }
}

static void on_notice(struct task *task)
{
    struct mirror_notice *notice = container_of(task, struct mirror_notice, task);
    struct voter *voter = notice->voter;
    struct voter_dirs *dirs = &voter->dirs;
    if (notice->replace && dirs->replacement_count == VOTER_DIRS_MAX) {
        voter_event(voter, "metadata_mirror_not_added", notice->added.path, "too many replacements are pending");
    } else if (notice->replace) {
        dirs->replacements[dirs->replacement_count++] = (struct voter_replacement){ notice->disk, notice->added };
    } else if (notice->leaves) {
        on_leave(voter, notice);
    } else {
        on_failed(voter, notice);
    }
    mem_free(notice);
    voter_advance(voter);
}

static void loss_post(struct voter *voter, struct disk_id disk, const char *reason, bool leaves)
{
    struct mirror_notice *notice = mem_zalloc(sizeof(*notice));
    notice->task.run = on_notice;
    notice->voter = voter;
    notice->disk = disk;
    notice->leaves = leaves;
    (void)snprintf(notice->reason, sizeof(notice->reason), "%s", reason);
    executor_post(voter->executor, &notice->task);
}

void voter_mirror_failed(struct voter *voter, struct disk_id disk, const char *reason)
{
    loss_post(voter, disk, reason, false);
}

void voter_dir_leave(struct voter *voter, struct disk_id disk, const char *reason)
{
    loss_post(voter, disk, reason, true);
}

void voter_mirror_replace(struct voter *voter, struct disk_id lost, struct disk_id added, const char *path)
{
    struct mirror_notice *notice = mem_zalloc(sizeof(*notice));
    notice->task.run = on_notice;
    notice->voter = voter;
    notice->replace = true;
    notice->disk = lost;
    notice->added.disk = added;
    (void)snprintf(notice->added.path, sizeof(notice->added.path), "%s", path);
    executor_post(voter->executor, &notice->task);
}

struct mirrors_wish {
    struct task task;
    struct voter *voter;
    unsigned count;
};

static void on_wish(struct task *task)
{
    struct mirrors_wish *wish = container_of(task, struct mirrors_wish, task);
    struct voter *voter = wish->voter;
    voter->dirs.wanted_least = wish->count;
    mem_free(wish);
    voter_advance(voter);
}

void voter_mirrors_want(struct voter *voter, unsigned count)
{
    struct mirrors_wish *wish = mem_alloc(sizeof(*wish));
    *wish = (struct mirrors_wish){ .task.run = on_wish, .voter = voter, .count = count };
    executor_post(voter->executor, &wish->task);
}
