/*
 * Queries that a follower or stand-by answers (proof: metadata/README.md, "Linearizable reads").
 *
 *   queries gather -> (the batch before has its index) a batch: ASKED -> WAITING for that index to be applied -> answered
 *
 * One question to the leader is under way at a time, and all queries that came before it was sent share its answer. What takes too long or
 * fails is refused, and the gateway asks the leader. Thread: the voter's executor, but where it says otherwise.
 */
#include "common/base/level.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_state.h"

#define NS_PER_MS UINT64_C(1000000)

struct read_batch {
    struct voter *voter;
    struct read_batch *next;     /* of those that wait */
    struct rpc_call ask;
    struct rpc_call *calls;
    struct timer patience;
    uint64_t index, term;        /* of the entry that the leader had applied last; 0: it has not said */
};

/* A follower's question that is answered once `index` is applied. */
struct index_wait {
    struct index_wait *next;
    struct rpc_call *call;
    uint64_t index;
};

/* ---- at the leader ---- */

void voter_read_applying(struct voter *voter)
{
    spin_lock_take(&voter->reads.lock);
    voter->reads.is_applying = true;
    spin_lock_give(&voter->reads.lock);
}

void voter_read_applied(struct voter *voter)
{
    struct voter_reads *reads = &voter->reads;
    spin_lock_take(&reads->lock);
    reads->is_applying = voter->pipeline.decided_index > voter->applied.index;
    if (voter->applied.index > reads->index) { /* a start in place applies old entries again */
        reads->index = voter->applied.index;
        reads->term = window_term(&voter->window, reads->index);
    }
    spin_lock_give(&reads->lock);
}

static void index_answer(struct rpc_call *call, uint64_t index, uint64_t term)
{
    enc_u64(&call->reply, index);
    enc_u64(&call->reply, term);
    rpc_call_finish(call, ERRC_OK);
}

static void index_refuse(struct rpc_call *call)
{
    rpc_call_finish(call, error_set(&call->error, ERRC_UNAVAILABLE, "this voter is not the leader"));
}

static void index_waits_answer(struct voter *voter)
{
    for (struct index_wait **link = &voter->reads.index_waits; *link != NULL;) {
        struct index_wait *wait = *link;
        if (voter->life.dead || !voter_leads(voter)) {
            index_refuse(wait->call);
        } else if (wait->index <= voter->applied.index) {
            index_answer(wait->call, voter->reads.index, voter->reads.term);
        } else {
            link = &wait->next;
            continue;
        }
        *link = wait->next;
        mem_free(wait);
    }
}

/* The pipeline may never be empty. But no query before this question has seen more than is decided now. */
static void on_index_again(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    struct voter *voter = call->service_data;
    struct index_wait *wait = mem_alloc(sizeof(*wait));
    *wait = (struct index_wait){ voter->reads.index_waits, call, voter->pipeline.decided_index };
    voter->reads.index_waits = wait;
    index_waits_answer(voter);
}

/* Any thread. A query here may have seen a part of the entry that is being applied: then the answer waits for its end. */
void voter_on_read_index(struct rpc_call *call)
{
    struct voter *voter = call->service_data;
    struct voter_reads *reads = &voter->reads;
    bool led = voter_leads(voter); /* before: the index is behind its barrier. After: it has not died in the midst of an entry */
    spin_lock_take(&reads->lock);
    bool is_applying = reads->is_applying;
    uint64_t index = reads->index;
    uint64_t term = reads->term;
    spin_lock_give(&reads->lock);
    if (!led || !voter_leads(voter)) {
        index_refuse(call);
        return;
    }
    if (is_applying) {
        call->task.run = on_index_again;
        executor_post(voter->executor, &call->task);
        return;
    }
    index_answer(call, index, term);
}

/* ---- answers ---- */

/* A query that needs the disk, with the state that was new enough for it. The query pool's. */
struct slow_read {
    struct task task;
    struct voter *voter;
    struct voter_store *store;
    struct rpc_call *call;
};

/* Whatever is wrong here, the leader knows better. */
static void read_finish(struct voter *voter, struct rpc_call *call, enum errc rc)
{
    if (rc != ERRC_OK) {
        enc_reset(&call->reply);
        rc = error_set(&call->error, ERRC_UNAVAILABLE, "this voter can't answer: %s", errc_text(rc));
    } else {
        (void)atomic_fetch_add_explicit(&voter->reads.answered, 1, memory_order_relaxed);
    }
    rpc_call_finish(call, rc);
}

static void on_slow_read(struct task *task)
{
    struct slow_read *read = container_of(task, struct slow_read, task);
    struct error e = ERROR_INIT;
    enum errc rc = machine_query(read->store->machine, read->call->head, false, &read->call->reply, &e);
    voter_store_release(read->store);
    read_finish(read->voter, read->call, rc);
    voter_reads_end(read->voter);
    mem_free(read);
}

static void read_answer(struct voter *voter, struct rpc_call *call)
{
    struct error e = ERROR_INIT;
    enum errc rc = machine_query(voter->stores.now->machine, call->head, true, &call->reply, &e);
    if (rc != ERRC_WOULD_BLOCK) {
        read_finish(voter, call, rc);
        return;
    }
    struct slow_read *read = mem_alloc(sizeof(*read));
    *read = (struct slow_read){ .task.run = on_slow_read, .voter = voter, .store = voter_store_acquire(voter), .call = call };
    voter_reads_begin(voter);
    executor_post(voter->query_pool, &read->task);
}

/* ---- batches ---- */

static bool can_answer(const struct voter *voter)
{
    return !voter->life.dead && !voter->closing.begun && voter->raft.core != NULL && voter->stores.now != NULL;
}

static void calls_end(struct voter *voter, struct rpc_call **calls, void (*end)(struct voter *voter, struct rpc_call *call))
{
    while (*calls != NULL) {
        struct rpc_call *call = *calls;
        *calls = call->next;
        end(voter, call);
    }
}

static void batch_end(struct read_batch *batch, void (*end)(struct voter *voter, struct rpc_call *call))
{
    struct voter *voter = batch->voter;
    calls_end(voter, &batch->calls, end);
    timer_stop(voter->executor, &batch->patience);
    mem_free(batch);
    voter_reads_end(voter);
}

/* may_rest: where there are none, the next one is to wake this executor. */
static struct rpc_call *gathered_take(struct voter_reads *reads, bool may_rest)
{
    spin_lock_take(&reads->lock);
    struct rpc_call *calls = reads->gathered;
    reads->gathered = NULL;
    reads->is_busy = calls != NULL || !may_rest;
    spin_lock_give(&reads->lock);
    return calls;
}

static void on_patience(struct task *task)
{
    struct read_batch *batch = container_of(container_of(task, struct timer, task), struct read_batch, patience);
    struct voter *voter = batch->voter;
    calls_end(voter, &batch->calls, voter_refuse);
    if (batch->index == 0) { /* the leader is silent: nor do those wait that have come since */
        struct rpc_call *later = gathered_take(&voter->reads, false);
        calls_end(voter, &later, voter_refuse);
        timer_start(voter->executor, &batch->patience, voter->election_ms / 10);
    }
    voter_read_answer(voter);
}

/* NULL: no other voter is known to lead. */
static struct rpc_channel *leader_channel(struct voter *voter)
{
    struct raft_core_members members;
    bool follows = voter->peers != NULL && can_answer(voter) && !voter->lead.leading && voter->lead.leader_id != 0;
    const char *node = follows ? voter_member_node(voter, voter->lead.leader_id, &members) : NULL;
    return node != NULL ? voter->peers->channel(voter->peers_data, node) : NULL;
}

static void on_index(struct rpc_call *call);

static void gathered_ask(struct voter *voter)
{
    struct rpc_channel *leader = voter_level(voter) >= LEVEL_READS ? leader_channel(voter) : NULL;
    struct rpc_call *calls;
    while ((calls = gathered_take(&voter->reads, true)) != NULL && leader == NULL) {
        calls_end(voter, &calls, voter_refuse);
    }
    if (calls == NULL) {
        return;
    }
    struct read_batch *batch = mem_zalloc(sizeof(*batch));
    batch->voter = voter;
    batch->calls = calls;
    batch->patience.task.run = on_patience;
    timer_start(voter->executor, &batch->patience, voter->election_ms / 2);
    voter_reads_begin(voter);
    (void)atomic_fetch_add_explicit(&voter->reads.asked, 1, memory_order_relaxed);
    batch->ask.method = RPC_RAFT_READ_INDEX;
    /* As raft's messages: a deadline that passes ends the connection that it shares with them. */
    batch->ask.deadline_ns = env_now_ns(voter->env) + 2 * voter->election_ms * NS_PER_MS;
    batch->ask.reply_to = voter->executor;
    batch->ask.done = on_index;
    rpc_call_start(leader, &batch->ask);
}

static void on_index(struct rpc_call *call)
{
    struct read_batch *batch = container_of(call, struct read_batch, ask);
    struct voter *voter = batch->voter;
    struct dec dec = dec_of(enc_slice(&call->reply));
    batch->index = dec_u64(&dec);
    batch->term = dec_u64(&dec);
    bool is_told = call->status == ERRC_OK && dec_done(&dec) && batch->index > 0;
    rpc_call_release(call);
    gathered_ask(voter);
    if (!is_told) {
        batch_end(batch, voter_refuse);
        return;
    }
    struct read_batch **end = &voter->reads.waiting;
    while (*end != NULL) {
        end = &(*end)->next;
    }
    *end = batch;
    voter_read_answer(voter);
    if (voter->reads.waiting != NULL) {
        voter_advance(voter);
    }
}

static void on_gathered(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, reads.task);
    gathered_ask(voter);
    voter_reads_end(voter);
}

/* Any thread. While a question is under way the executor is not woken: its answer does that. */
void voter_on_read(struct rpc_call *call)
{
    struct voter *voter = call->service_data;
    struct voter_reads *reads = &voter->reads;
    spin_lock_take(&reads->lock);
    bool wakes = !reads->is_busy;
    call->next = reads->gathered;
    reads->gathered = call;
    reads->is_busy = true;
    spin_lock_give(&reads->lock);
    if (wakes) {
        voter_reads_begin(voter);
        reads->task.run = on_gathered;
        executor_post(voter->executor, &reads->task);
    }
}

/* Else a read behind a write would wait for the leader's next heartbeat, which says the same. */
void voter_read_commit(struct voter *voter)
{
    for (const struct read_batch *batch = voter->reads.waiting; batch != NULL && can_answer(voter); batch = batch->next) {
        bool is_here = batch->index < voter->window.next && window_term(&voter->window, batch->index) == batch->term;
        if (batch->index > voter->raft.commit_index && is_here && batch->term == voter->lead.term && voter->lead.leader_id != 0 &&
            !voter->lead.leading) {
            voter_commit_hear(voter, batch->index);
        }
    }
}

/* A voter with another history may have applied an entry of that index too. */
static bool shares_history(struct voter *voter, const struct read_batch *batch)
{
    const uint64_t own_term = raft_core_term(voter->raft.core, batch->index);
    return (own_term == 0 || own_term == batch->term) && !voter_peer_differs(voter, voter->lead.leader_id);
}

void voter_read_answer(struct voter *voter)
{
    struct read_batch *batch;
    index_waits_answer(voter);
    while ((batch = voter->reads.waiting) != NULL && (batch->calls == NULL || !can_answer(voter) || batch->index <= voter->applied.index)) {
        voter->reads.waiting = batch->next;
        batch_end(batch, can_answer(voter) && shares_history(voter, batch) ? read_answer : voter_refuse);
    }
}
