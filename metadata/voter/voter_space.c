/*
 * Free space under the metadata: which commands are still accepted, and which directory should hold a mirror
 * (metadata/README.md "Full disks"). The voter's owner measures, since a failing disk can block whoever asks it.
 */
#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "metadata/machine/machine_growth.h"
#include "metadata/voter/voter_state.h"

#include <string.h>
#include <sys/param.h>

#define COMPACTION_BYTES_MAX (UINT64_C(2) << 30) /* rewritten files exist twice until the next checkpoint */
#define KEPT_BYTES_MAX       (UINT64_C(4) << 30) /* of the reserve, only for what frees space */
#define ORDINARY_PERCENT     60 /* of the reserve stays free of ordinary commands. Shards and their compaction reach into the rest */
#define RESUME_PERCENT       10 /* of the reserve, besides, before a voter that has been full accepts them again */
#define TIGHT_LOG_SHARE      8  /* on a nearly full disk, a log of this fraction of the reserve gets a checkpoint */
#define PROBE_PAUSE_NS       UINT64_C(30000000000)
#define RETENTION_BYTES      (UINT64_C(4) << 30) /* by default, plus twice the state: a larger one takes longer to copy */

/* NULL: it has not been measured. */
static const struct voter_dir_space *space_of(const struct voter *voter, unsigned index)
{
    for (unsigned i = 0; i < voter->space.count; i++) {
        if (disk_id_equal(voter->space.dirs[i].disk, voter->dirs.mirrors[index].mirror.disk)) {
            return &voter->space.dirs[i];
        }
    }
    return NULL;
}

/* What the commands that were accepted already will still take: in the log, in the state, and during its compaction. */
static uint64_t promised_bytes(const struct voter *voter)
{
    const uint64_t state_bytes = voter->space.state_bytes;
    const bool is_unmeasured = voter->checkpoints.under_way || voter->space.saw_checkpoint;
    return voter->space.accepted_bytes + voter->checkpoints.log_bytes + (is_unmeasured ? voter->checkpoints.absorbed_bytes : 0) +
           (state_bytes < COMPACTION_BYTES_MAX ? state_bytes : COMPACTION_BYTES_MAX);
}

static uint64_t floor_bytes(const struct voter_dir_space *space)
{
    return space->reserve_bytes / 100 * ORDINARY_PERCENT;
}

static uint64_t kept_bytes(const struct voter_dir_space *space)
{
    return MIN(space->reserve_bytes / 2, KEPT_BYTES_MAX);
}

/* The estimate of what is promised varies, so without a margin a full voter would accept a command now and then. */
static bool has_room(const struct voter *voter, unsigned index, const struct voter_dir_space *space)
{
    const uint64_t margin_bytes = voter->space.was_full[index] ? space->reserve_bytes / 100 * RESUME_PERCENT : 0;
    return !voter->space.is_full[index] && space->free_bytes >= floor_bytes(space) + promised_bytes(voter) + margin_bytes;
}

static enum voter_room mirror_room(const struct voter *voter, unsigned index)
{
    const struct voter_dir_space *space = voter->dirs.mirrors[index].state == MIRROR_LIVE ? space_of(voter, index) : NULL;
    if (space == NULL || has_room(voter, index, space)) {
        return VOTER_ROOM_ENOUGH;
    }
    return space->free_bytes >= kept_bytes(space) + voter->space.accepted_bytes ? VOTER_ROOM_RESERVE : VOTER_ROOM_EXHAUSTED;
}

static void full_mirrors_note(struct voter *voter)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        voter->space.is_full[i] = mirror_room(voter, i) != VOTER_ROOM_ENOUGH;
    }
}

enum voter_room voter_own_room(const struct voter *voter)
{
    enum voter_room worst = VOTER_ROOM_ENOUGH;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        const enum voter_room room = mirror_room(voter, i);
        if (room > worst) {
            worst = room;
        }
    }
    return worst;
}

/* The most that a majority of the voters has. A voter that is offline or stalled cannot be part of that majority. */
static enum voter_room majority_room(struct voter *voter)
{
    struct raft_core_members members;
    unsigned having[VOTER_ROOM_EXHAUSTED + 1] = { 0 };
    unsigned voters = 0;
    raft_core_members(voter->raft.core, &members);
    for (unsigned i = 0; i < members.count; i++) {
        if (!members.list[i].votes) {
            continue;
        }
        voters++;
        if (members.list[i].id == voter->dirs.state.raft_id) {
            having[voter_own_room(voter)]++;
        } else if (voter_member_condition(voter, members.list[i].id) >= VOTER_BEHIND) {
            having[voter_peer_find(voter, members.list[i].id)->room]++;
        }
    }
    unsigned counted = 0;
    for (unsigned room = VOTER_ROOM_ENOUGH; room <= VOTER_ROOM_EXHAUSTED; room++) {
        counted += having[room];
        if (2 * counted > voters) {
            return (enum voter_room)room;
        }
    }
    return voter_own_room(voter);
}

enum voter_room voter_room(const struct voter *voter)
{
    const enum voter_room own = voter_own_room(voter);
    return own > voter->space.majority ? own : voter->space.majority;
}

/* A full follower frees space with a checkpoint, which needs an entry after its last one. Refused commands would never bring it. */
static void followers_probe(struct voter *voter)
{
    const uint64_t now_ns = env_now_ns(voter->env);
    if (voter->peers != NULL && (voter->space.probed_ns == 0 || now_ns - voter->space.probed_ns >= PROBE_PAUSE_NS)) {
        voter->space.probed_ns = now_ns;
        voter_probe(voter);
    }
}

enum errc voter_space_admit(struct voter *voter, struct slice command, struct error *e)
{
    if (voter->space.majority != VOTER_ROOM_ENOUGH) {
        voter->space.majority = majority_room(voter); /* a new leader may have heard only its full predecessor when it last looked */
    }
    const enum voter_room room = voter_room(voter);
    if (room != VOTER_ROOM_ENOUGH && voter->stores.now != NULL) {
        const enum machine_growth growth = machine_command_growth(voter->stores.now->machine, command);
        if (growth == GROWTH_ORDINARY || (growth == GROWTH_ESSENTIAL && room == VOTER_ROOM_EXHAUSTED)) {
            full_mirrors_note(voter);
            followers_probe(voter);
            return error_set(e, ERRC_NO_SPACE, "the disks that hold the metadata are full: delete object versions, or add space");
        }
    }
    voter->space.accepted_bytes += command.len;
    return ERRC_OK;
}

/* Readers get at most half of what would be free without them, so they are dropped well before commands are refused. */
uint64_t voter_space_retention_bytes(const struct voter *voter)
{
    if (voter->peers == NULL) {
        return 0;
    }
    uint64_t limit_bytes = voter->retention_bytes > 0 ? voter->retention_bytes : RETENTION_BYTES + 2 * voter->space.state_bytes;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        const struct voter_dir_space *space = voter->dirs.mirrors[i].state == MIRROR_LIVE ? space_of(voter, i) : NULL;
        if (space != NULL) {
            const uint64_t free_bytes = space->free_bytes + voter->space.retained_bytes;
            const uint64_t taken_bytes = floor_bytes(space) + promised_bytes(voter);
            const uint64_t share_bytes = free_bytes > taken_bytes ? (free_bytes - taken_bytes) / 2 : 0;
            limit_bytes = share_bytes < limit_bytes ? share_bytes : limit_bytes;
        }
    }
    return limit_bytes;
}

/* A compaction frees space, so it may use all but the kept bytes. The next checkpoint copies its files to every mirror. */
uint64_t voter_space_spare_bytes(const struct voter *voter)
{
    uint64_t spare_bytes = COMPACTION_BYTES_MAX;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (voter->dirs.mirrors[i].state != MIRROR_LIVE) {
            continue;
        }
        const struct voter_dir_space *space = space_of(voter, i);
        if (space == NULL) {
            return 0;
        }
        const uint64_t taken_bytes = kept_bytes(space) + voter->space.accepted_bytes + voter->checkpoints.log_bytes;
        spare_bytes = MIN(spare_bytes, space->free_bytes - MIN(space->free_bytes, taken_bytes));
    }
    return spare_bytes;
}

/* ---- where mirrors belong ---- */

static bool is_suitable_mirror(const struct voter *voter, unsigned index)
{
    const struct voter_dir_space *space = space_of(voter, index);
    return voter->dirs.mirrors[index].state == MIRROR_LIVE && (space == NULL || !space->is_unsuitable);
}

static bool is_good_mirror(const struct voter *voter, unsigned index)
{
    return is_suitable_mirror(voter, index) && mirror_room(voter, index) == VOTER_ROOM_ENOUGH;
}

unsigned voter_space_suitable_mirrors(const struct voter *voter)
{
    unsigned count = 0;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        count += is_suitable_mirror(voter, i);
    }
    return count;
}

unsigned voter_space_good_mirrors(const struct voter *voter)
{
    unsigned count = 0;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        count += is_good_mirror(voter, i);
    }
    return count;
}

bool voter_space_fits_mirror(const struct voter *voter, unsigned index, bool may_use_reserve)
{
    const struct voter_dir_space *space = space_of(voter, index);
    if (space == NULL || space->is_unsuitable) {
        return space == NULL && may_use_reserve;
    }
    const uint64_t needed_bytes = voter->space.state_bytes + voter->checkpoints.log_bytes + promised_bytes(voter);
    /* With a margin, so that a mirror does not move on and on between disks that fill at the same rate. */
    const uint64_t margin_bytes = space->reserve_bytes / 4;
    return space->free_bytes >= needed_bytes + margin_bytes + (may_use_reserve ? 0 : floor_bytes(space));
}

/* The other voters have the log too, so a cluster's voter rather works with one mirror than refuses commands with two. */
static bool can_spare_mirror(const struct voter *voter)
{
    if (voter->peers != NULL) {
        return voter_live_count(voter) > 1 && voter_space_good_mirrors(voter) > 0;
    }
    return voter_live_count(voter) > voter_mirrors_wanted(voter);
}

void voter_space_relieve(struct voter *voter)
{
    if (voter->dirs.fence_wanted || voter->life.dead || voter->closing.begun || !voter_idle(voter) || !can_spare_mirror(voter)) {
        return;
    }
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (voter->dirs.mirrors[i].state == MIRROR_LIVE && !is_good_mirror(voter, i)) {
            const bool is_full = mirror_room(voter, i) != VOTER_ROOM_ENOUGH;
            voter_event(voter, "metadata_mirror_moved", voter->dirs.mirrors[i].path,
                        is_full ? "the disk is full" : "another disk is more suitable");
            voter_mirror_retire(voter, i);
            return;
        }
    }
}

/* ---- measurements ---- */

bool voter_space_fits_checkpoint(const struct voter *voter)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        const struct voter_dir_space *space = voter->dirs.mirrors[i].state == MIRROR_LIVE ? space_of(voter, i) : NULL;
        if (space != NULL && space->free_bytes < voter->checkpoints.log_bytes) {
            return false;
        }
    }
    return true;
}

/* Deletes make the log grow too. Its usual length may be more than the reserve of a small disk. */
static bool log_is_too_long(const struct voter *voter)
{
    const uint64_t log_bytes = voter->checkpoints.log_bytes;
    bool is_too_long = false;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        const struct voter_dir_space *space = voter->dirs.mirrors[i].state == MIRROR_LIVE ? space_of(voter, i) : NULL;
        if (space == NULL || space->free_bytes >= 2 * space->reserve_bytes + promised_bytes(voter)) {
            continue;
        }
        is_too_long = is_too_long || log_bytes > space->reserve_bytes / TIGHT_LOG_SHARE;
    }
    return is_too_long && voter_space_fits_checkpoint(voter);
}

struct space_report {
    struct task task;
    struct voter *voter;
    struct voter_space space;
};

static void on_report(struct task *task)
{
    struct space_report *report = container_of(task, struct space_report, task);
    struct voter *voter = report->voter;
    const enum voter_room logged = voter->space.logged;
    memcpy(report->space.was_full, voter->space.is_full, sizeof(report->space.was_full));
    report->space.saw_checkpoint = voter->checkpoints.under_way;
    report->space.probed_ns = voter->space.probed_ns;
    voter->space = report->space;
    mem_free(report);
    voter->space.retained_bytes = voter->retention.bytes;
    voter->space.logged = voter_own_room(voter);
    full_mirrors_note(voter);
    if ((logged == VOTER_ROOM_ENOUGH) != (voter->space.logged == VOTER_ROOM_ENOUGH)) {
        voter_event(voter, logged == VOTER_ROOM_ENOUGH ? "metadata_full" : "metadata_has_room", "", "");
    }
    if (logged == VOTER_ROOM_ENOUGH && voter->space.logged != VOTER_ROOM_ENOUGH) {
        voter_checkpoint_full(voter);
    }
    if (voter->life.dead || voter->closing.begun) {
        return;
    }
    if (voter->peers != NULL && voter->lead.leading) {
        voter->space.majority = majority_room(voter);
        if (voter->space.majority < voter_own_room(voter)) {
            (void)voter_yield(voter); /* the others can go on without this disk */
        }
    }
    if (log_is_too_long(voter) && voter->checkpoints.wanted == 0 && !voter->checkpoints.under_way) {
        voter_checkpoint_ask(voter);
    }
    voter_advance(voter);
}

uint64_t voter_space_report(struct voter *voter, const struct voter_dir_space *dirs, unsigned count)
{
    ASSERT(count <= VOTER_DIRS_MAX);
    struct space_report *report = mem_alloc(sizeof(*report));
    struct kv_sizes sizes;
    voter_sizes(voter, &sizes);
    *report = (struct space_report){ .task.run = on_report, .voter = voter, .space = { .count = count, .state_bytes = sizes.disk_bytes } };
    memcpy(report->space.dirs, dirs, count * sizeof(*dirs));
    executor_post(voter->executor, &report->task);
    return sizes.disk_bytes;
}
