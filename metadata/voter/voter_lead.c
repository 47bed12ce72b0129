/*
 * Who leads, until when it may answer queries without asking, and how it gives the lead away.
 *
 * Lease (proof: metadata/README.md "Linearizable reads"). A voter that takes an APPEND answers its call with "taken", and
 * from then on gives no vote for election_ms, but for a candidate that the leader itself named; after a start it gives none
 * for as long. So a leader whose APPENDs, sent at t or later, were taken by a majority (itself included) has no successor
 * before t + election_ms, and it answers queries until t + 0.9 election_ms: clocks may differ by a tenth in speed.
 */
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/messages/metadata_messages.h"
#include "metadata/voter/voter_state.h"

#include <stdlib.h>
#include <string.h>

#define NS_PER_MS       1000000u
#define HAND_OVER_MS    1500
#define HANGS_ELECTIONS 4 /* a disk that takes as long as so many election time-outs hangs */
#define CURRENT_NS      UINT64_C(3000000000)
#define ABANDONED_TEXT  "this voter is no longer the leader; the command may have been applied" /* it does not learn here what came of it  \
                                                                                                 */

/* ---- lease ---- */

uint64_t voter_lease_clock_ns(struct voter *voter)
{
    return env_now_ns(voter->env);
}

static int newer_first(const void *a, const void *b)
{
    const uint64_t *left = a;
    const uint64_t *right = b;
    return (*left < *right) - (*left > *right);
}

bool voter_peer_answers(struct voter *voter, uint64_t id)
{
    const struct voter_peer *peer = voter_peer_find(voter, id);
    return peer != NULL && peer->acked_ns > 0 && voter_lease_clock_ns(voter) - peer->acked_ns < CURRENT_NS;
}

/* By the newest members, committed or not, as raft counts its majorities. 0: none. */
static uint64_t lease_end(struct voter *voter)
{
    struct raft_core_members members;
    uint64_t acked[RAFT_MEMBERS_MAX];
    unsigned voters = 0;
    unsigned heard = 0;
    bool self = false;
    raft_core_members(voter->raft.core, &members);
    for (unsigned i = 0; i < members.count; i++) {
        if (!members.list[i].votes) {
            continue;
        }
        const struct voter_peer *peer = voter_peer_find(voter, members.list[i].id);
        voters++;
        if (members.list[i].id == voter->dirs.state.raft_id) {
            self = true;
        } else {
            acked[heard++] = peer != NULL ? peer->acked_ns : 0;
        }
    }
    unsigned needed = voters / 2; /* besides this one */
    if (!self) {
        return 0;
    }
    if (needed == 0) {
        return UINT64_MAX;
    }
    qsort(acked, heard, sizeof(acked[0]), newer_first);
    uint64_t since = acked[needed - 1];
    return since > 0 ? since + voter->election_ms * NS_PER_MS / 10 * 9 : 0;
}

void voter_lease_update(struct voter *voter)
{
    bool alone = voter->peers == NULL; /* answers queries to its very end */
    bool serves =
        voter->lead.leading && voter->applied.index >= voter->lead.ready_index && (alone || (!voter->life.dead && !voter->lead.yields));
    atomic_store(&voter->lead.lease_until_ns, serves ? lease_end(voter) : 0);
}

/* ---- who leads ---- */

static bool lead_ends(const struct voter *voter, const struct raft_core_update *update)
{
    return voter->lead.leading && (!update->leader || voter->lead.term != update->term);
}

void voter_lead_let_go(struct voter *voter, const struct raft_core_update *update)
{
    if (lead_ends(voter, update)) {
        voter_entries_abandon(voter, ABANDONED_TEXT);
    }
}

void voter_site_checked(struct voter *voter, uint64_t lead_taken_ns)
{
    atomic_store(&voter->lead.site_checked_ns, lead_taken_ns);
}

/* A voter that is alone leads always. */
static void lead_event(struct voter *voter, const char *event)
{
    if (voter->peers != NULL) {
        voter_event(voter, event, "", "");
    }
}

/* raft leaves out the barrier that begins a leader's term where nothing is uncommitted. */
bool voter_term_is_open(const struct voter *voter)
{
    return voter->peers == NULL || window_term(&voter->window, voter->window.next - 1) == voter->lead.term;
}

void voter_lead_follow(struct voter *voter, const struct raft_core_update *update)
{
    bool anew = update->leader && (!voter->lead.leading || voter->lead.term != update->term);
    bool lost = lead_ends(voter, update);
    voter->lead.term = update->term;
    voter->lead.leader_id = update->leader ? voter->dirs.state.raft_id : update->leader_id;
    voter->lead.leading = update->leader;
    if (lost) {
        atomic_store(&voter->lead.lease_until_ns, 0);
        voter_queue_refuse(voter);
        voter->lead.yields = voter->closing.begun; /* handed over: it may be named again */
        lead_event(voter, "metadata_lead_lost");
    }
    if (anew) {
        atomic_store(&voter->lead.taken_ns, env_now_ns(voter->env));
        voter->lead.ready_index = voter->window.next - (voter_term_is_open(voter) ? 1 : 0);
        voter_peers_forget(voter);
        voter_leases_begin(&voter->leases);
        voter_history_lead_taken(voter);
        lead_event(voter, "metadata_lead_taken");
    }
}

void voter_lead_open(struct voter *voter)
{
    voter->lead.term = 0; /* alone it leads all the time, and yet begins anew */
}

void voter_lead_end(struct voter *voter)
{
    atomic_store(&voter->lead.lease_until_ns, 0);
    voter->lead.leading = false;
    voter->lead.leader_id = 0;
}

void voter_leader_fill(struct voter *voter, struct enc *reply)
{
    struct raft_core_members members;
    struct meta_leader leader = { .term = voter->lead.term };
    const char *node = voter->raft.core != NULL && voter->lead.leader_id != 0 && voter->lead.leader_id != voter->dirs.state.raft_id
                           ? voter_node_of(voter, voter->lead.leader_id, &members)
                           : NULL;
    if (node != NULL) {
        (void)id_from_hex(node, strlen(node), leader.node.bytes); /* left zero if it is no id */
    }
    meta_leader_encode(reply, &leader);
}

void voter_refuse(struct voter *voter, struct rpc_call *call)
{
    enc_reset(&call->reply);
    voter_leader_fill(voter, &call->reply);
    rpc_call_finish(call, error_set(&call->error, ERRC_UNAVAILABLE, "this voter is not the leader"));
}

/* ---- handing over ---- */

void voter_hand_over_look(struct voter *voter)
{
    void (*done)(void *data) = voter->lead.yield_done;
    if (done != NULL && (!voter->lead.leading || voter->life.dead || env_now_ns(voter->env) >= voter->lead.yield_by_ns)) {
        voter->lead.yield_done = NULL;
        if (voter->lead.leading) { /* nobody took the lead; from here on it does nothing for its entries, and nobody may wait for them */
            voter_entries_abandon(voter, ABANDONED_TEXT);
        }
        done(voter->lead.yield_data);
    }
}

/* Of the voters that answered lately the one that has most of the log; 0: none did. */
static uint64_t successor(struct voter *voter)
{
    struct raft_core_members members;
    uint64_t now_ns = env_now_ns(voter->env);
    uint64_t most = 0;
    uint64_t best = 0;
    raft_core_members(voter->raft.core, &members);
    for (unsigned i = 0; i < members.count; i++) {
        const struct voter_peer *peer = members.list[i].votes ? voter_peer_find(voter, members.list[i].id) : NULL;
        bool heard =
            peer != NULL && peer->acked_ns > 0 && now_ns - peer->acked_ns < voter->election_ms * NS_PER_MS && peer->refuses_ns == 0;
        uint64_t match = heard ? raft_core_match(voter->raft.core, peer->id) : 0;
        if (match > 0 && peer->room != VOTER_ROOM_ENOUGH) {
            match = 1; /* a full one only if there is no other */
        }
        best = match > most ? members.list[i].id : best;
        most = match > most ? match : most;
    }
    return best;
}

/* `to` is a member's Raft id, or 0 for the best one. */
static bool yield_to(struct voter *voter, uint64_t to)
{
    struct raft_core_update update;
    struct error e = ERROR_INIT;
    if (voter->peers == NULL || !voter->lead.leading || voter->life.dead) {
        return false;
    }
    if (voter->lead.yields) {
        return true; /* raft would refuse a second time, and whom it named may take the lead at any time */
    }
    voter->lead.yield_by_ns = 0;
    voter->lead.yields = true;
    voter_lease_update(voter); /* none any more: whom it names may be voted for at once, or long after */
    if (raft_core_transfer(voter->raft.core, env_now_ns(voter->env) / NS_PER_MS, to != 0 ? to : successor(voter), &update, &e) != ERRC_OK) {
        voter->lead.yields = false; /* nobody else votes: it leads on to its close */
        voter_lease_update(voter);
        return false;
    }
    voter->lead.yield_by_ns = env_now_ns(voter->env) + HAND_OVER_MS * (uint64_t)NS_PER_MS;
    voter_core_take(voter, &update, NULL, NULL);
    voter_queue_refuse(voter);
    return true;
}

bool voter_yield(struct voter *voter)
{
    return yield_to(voter, 0);
}

uint64_t voter_hang_ns(const struct voter *voter)
{
    return HANGS_ELECTIONS * voter->election_ms * NS_PER_MS;
}

static bool disk_hangs(struct voter *voter)
{
    const bool writes = voter->log.phase == PHASE_WRITING || voter->log.phase == PHASE_FENCING;
    const uint64_t limit_ns = voter_hang_ns(voter);
    const uint64_t now_ns = env_now_ns(voter->env);
    return (writes && now_ns - voter->log.phase_since_ns >= limit_ns) ||
           (voter->pipeline.first != NULL && now_ns - voter->pipeline.progress_ns >= limit_ns);
}

/* Heartbeats need no disk: without this a leader whose disk hangs would keep the lead and commit nothing. */
bool voter_yields_to_disks(struct voter *voter)
{
    if (!voter->lead.leading || voter->lead.yields || !disk_hangs(voter) || !voter_yield(voter)) {
        return false;
    }
    voter_event(voter, "metadata_disk_hangs", voter->dirs.mirrors[0].path, "leadership is being transferred to another voter");
    return true;
}

void voter_yield_for_good(struct voter *voter)
{
    voter->lead.yields = true;
    voter_lease_update(voter);
}

/* Somebody asks for it, from any thread. Whether it is done is not looked at before it has begun. */
struct hand_over {
    struct task task;
    struct voter *voter;
    uint64_t to;
    void (*done)(void *data);
    void *data;
};

static void on_hand_over(struct task *task)
{
    struct hand_over *asked = container_of(task, struct hand_over, task);
    struct voter *voter = asked->voter;
    (void)yield_to(voter, asked->to); /* false: there is nothing to wait for */
    voter->lead.yield_done = asked->done;
    voter->lead.yield_data = asked->data;
    mem_free(asked);
    voter_advance(voter);
}

void voter_hand_over(struct voter *voter, void (*done)(void *data), void *data)
{
    voter_hand_over_to(voter, 0, done, data);
}

void voter_hand_over_to(struct voter *voter, uint64_t member_id, void (*done)(void *data), void *data)
{
    struct hand_over *asked = mem_alloc(sizeof(*asked));
    *asked = (struct hand_over){ .task.run = on_hand_over, .voter = voter, .to = member_id, .done = done, .data = data };
    executor_post(voter->executor, &asked->task);
}
