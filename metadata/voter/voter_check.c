/* What must be so in a voter whenever its executor has done a step. Numbers are those of metadata/README.md, "Invariants". */
#include "common/base/assert.h"
#include "metadata/voter/voter_state.h"

/* Nothing waits for a new generation: what the last durable one says is so. */
static bool generation_stands(const struct voter *voter)
{
    return !voter->life.dead && !voter->dirs.fence_wanted && voter->log.phase != PHASE_FENCING;
}

static void index_check(const struct voter *voter)
{
    const struct voter_log *log = &voter->log;
    const struct voter_window *window = &voter->window;
    ASSERT(voter->applied.index <= log->durable_index); /* 1 */
    ASSERT(voter->pipeline.decided_index <= log->durable_index);
    ASSERT(log->durable_index <= log->written_index);
    ASSERT(log->durable_index < window->next);
    ASSERT(voter->raft.commit_index < window->next);
    ASSERT(window->first <= voter->applied.index + 1); /* what is not applied is here */
}

static void phase_check(const struct voter *voter)
{
    const struct voter_log *log = &voter->log;
    bool busy = log->phase == PHASE_WRITING || log->phase == PHASE_FENCING;
    ASSERT(busy == (log->waiting > 0));
    ASSERT(IMPLIES(log->phase == PHASE_WRITING, log->write_under_way));
    ASSERT(IMPLIES(log->phase == PHASE_COPYING, voter->join.mirror >= 0));
    ASSERT(IMPLIES(log->write_under_way, busy));
    ASSERT(IMPLIES(!log->write_under_way, log->records.len == 0));
}

/* 2, 3: the generation names the mirrors that are written, and no other; each DIR that it counts holds it. */
static void generation_check(const struct voter *voter)
{
    const struct mirror_state *state = &voter->dirs.state;
    unsigned mirrors = 0;
    for (uint32_t d = 0; d < state->dir_count; d++) {
        mirrors += state->dirs[d].is_mirror ? 1 : 0;
    }
    ASSERT(mirrors == voter_live_count(voter));
    ASSERT(state->term == voter->raft.hard_term && state->vote == voter->raft.hard_vote);
    ASSERT(voter->raft.held_first == NULL); /* what raft says in that term waited for nothing else */
    ASSERT(state->install_index == 0);
}

static void mirror_check(const struct voter *voter, unsigned index)
{
    const struct voter_mirror *mirror = &voter->dirs.mirrors[index];
    ASSERT((mirror->state == MIRROR_JOINING) == (voter->join.mirror == (int)index));
    ASSERT(IMPLIES(mirror->condemned, mirror->state == MIRROR_JOINING));
    ASSERT(IMPLIES(mirror->replaced, mirror->state == MIRROR_FAILED));
    ASSERT(IMPLIES(voter_mirror_counted(mirror) && !voter->life.dead, mirror->executor != NULL));
    if (asserts_slow && generation_stands(voter)) {
        const struct mirror_state *state = &voter->dirs.state;
        uint32_t place = voter_state_place(state, mirror->mirror.disk);
        bool named = place < state->dir_count;
        ASSERT((mirror->state == MIRROR_LIVE) == (named && state->dirs[place].is_mirror));
        ASSERT(voter_mirror_counted(mirror) == (named && state->dirs[place].is_counted));
        ASSERT(voter_mirror_counted(mirror) == mirror->holder);
    }
}

static void lead_check(const struct voter *voter)
{
    const struct voter_lead *lead = &voter->lead;
    bool alone = voter->peers == NULL;
    bool leads = lead->leading && !lead->yields && !voter->life.dead;
    ASSERT(IMPLIES(voter->queue.first != NULL, leads));
    ASSERT(IMPLIES(atomic_load(&lead->lease_until_ns) != 0, leads || (alone && lead->leading)));
    ASSERT(IMPLIES(atomic_load(&lead->lease_until_ns) != 0 && leads, voter->applied.index >= lead->ready_index));
}

static void state_check(const struct voter *voter)
{
    const struct voter_store *store = voter->stores.now;
    const struct voter_checkpoints *checkpoints = &voter->checkpoints;
    ASSERT(IMPLIES(store != NULL, voter->stores.retired == NULL));
    ASSERT(IMPLIES(store != NULL, voter_store_position(store) >= voter->applied.index));
    ASSERT(checkpoints->newest.index <= voter->log.durable_index); /* 6 */
    ASSERT(checkpoints->under_way == (checkpoints->store != NULL));
    ASSERT(!checkpoints->under_way || voter->join.mirror < 0); /* a join copies the checkpoint that is there */
}

/* Who waits is answered once, with the entry, and not by a voter that can't go on. */
static void calls_check(const struct voter *voter)
{
    for (uint64_t index = voter->window.first; index < voter->window.next; index++) {
        ASSERT(IMPLIES(window_at(&voter->window, index)->calls != NULL, index > voter->applied.index && !voter->life.dead));
    }
}

void voter_check(const struct voter *voter)
{
    phase_check(voter);
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        mirror_check(voter, i);
    }
    if (generation_stands(voter)) {
        generation_check(voter);
    }
    lead_check(voter);
    if (!voter->life.dead) { /* a start in place may have ended half-way, and is tried again from the beginning */
        index_check(voter);
        state_check(voter);
    }
    if (asserts_slow) {
        calls_check(voter);
    }
}
