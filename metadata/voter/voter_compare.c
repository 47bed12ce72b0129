/*
 * Do all voters make the same state out of the log? A bug, a miscomputing processor or a damaged table could make one differ
 * without a word, and it would answer wrongly once it leads.
 *
 * Each voter remembers the state's chain hash at every SAMPLE_ENTRIES-th entry. Every PERIOD_MS it asks the others for theirs at
 * the same entry (RAFT_CHAIN). If more than half of all voters agree on another one than its own, its state is wrong: it leaves,
 * and a mark in its folder keeps it from starting again. Where no majority agrees nobody can say who is right: that is logged.
 * Thread: the voter's executor.
 */
#include "common/base/env_replace.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_state.h"

#include <string.h>

#define PERIOD_MS 10000
#define SAMPLE_ENTRIES 64u
#define NS_PER_MS 1000000u
#define MARK "diverged"
#define LEFT_TEXT                                                                                                                          \
    "this voter's metadata differs from that of the other voters: remove it with 'cairn metadata remove', then join it again with an "     \
    "empty --data"

/* One question on its way. */
struct compare_ask {
    struct rpc_call call;
    struct enc head;
    struct voter *voter;
};

static struct voter_sample *sample_place(struct voter_compare *compare, uint64_t index)
{
    return &compare->samples[index / SAMPLE_ENTRIES % VOTER_SAMPLES];
}

bool voter_compare_wants(uint64_t index)
{
    return index % SAMPLE_ENTRIES == 0;
}

/* Entries that the state had when it came from another voter are passed over: its hash is that of a later one. */
void voter_compare_note(struct voter *voter)
{
    uint64_t index = voter->applied.index;
    if (voter->peers != NULL && voter_compare_wants(index) && voter_store_position(voter->stores.now) == index) {
        struct voter_sample *sample = sample_place(&voter->compare, index);
        sample->index = index;
        machine_chain(voter->stores.now->machine, sample->chain);
        voter->compare.newest = index;
    }
}

void voter_on_chain(struct rpc_call *call)
{
    struct voter *voter = call->service_data;
    if (call->head.len == 0 && voter->stores.now != NULL) { /* a rehearsal asks for the latest */
        enc_u64(&call->reply, voter_store_position(voter->stores.now));
        machine_chain(voter->stores.now->machine, enc_reserve(&call->reply, MACHINE_CHAIN_BYTES));
        rpc_call_finish(call, ERRC_OK);
        return;
    }
    struct dec dec = dec_of(call->head);
    uint64_t index = dec_u64(&dec);
    const struct voter_sample *sample = sample_place(&voter->compare, index);
    if (!dec_done(&dec) || index == 0) {
        rpc_call_finish(call, error_set(&call->error, ERRC_CORRUPT, "malformed query of %zu bytes", call->head.len));
    } else if (sample->index != index) {
        rpc_call_finish(call, error_set(&call->error, ERRC_NOT_FOUND, "entry %llu is no longer available", (unsigned long long)index));
    } else {
        enc_raw(&call->reply, sample->chain, sizeof(sample->chain));
        rpc_call_finish(call, ERRC_OK);
    }
}

/* ---- the answers ---- */

static unsigned agreeing(const struct voter_compare *compare, const uint8_t *chain)
{
    unsigned count = 0;
    for (unsigned i = 0; i < compare->count; i++) {
        count += memcmp(compare->chains[i], chain, MACHINE_CHAIN_BYTES) == 0;
    }
    return count;
}

/* For good: without the mark it would be a voter again after its next start. */
static void leave(struct voter *voter)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct error e = ERROR_INIT;
        const struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        if (mirror->state == MIRROR_LIVE &&
            env_file_replace(voter->env, mirror->mirror.dir, MARK, slice_str(LEFT_TEXT "\n"), &e) != ERRC_OK) {
            voter_event(voter, "metadata_mirror_lost", mirror->path, e.text);
        }
    }
    voter_event(voter, "metadata_state_wrong", "", LEFT_TEXT);
    voter_die(voter, LEFT_TEXT);
}

static void judge(struct voter *voter)
{
    const struct voter_compare *compare = &voter->compare;
    const struct voter_sample *own = sample_place(&voter->compare, compare->index);
    bool differ = false;
    for (unsigned i = 0; i < compare->count && own->index == compare->index; i++) {
        bool other = memcmp(compare->chains[i], own->chain, MACHINE_CHAIN_BYTES) != 0;
        if (other && 2 * agreeing(compare, compare->chains[i]) > compare->voters && !voter_history_is_contested(voter)) {
            leave(voter);
            return;
        }
        differ = differ || other;
    }
    if (differ && 2 * agreeing(compare, own->chain) <= compare->voters) {
        voter_event(voter, "metadata_states_differ", "", "the voters' metadata differs, and no majority of them agrees");
    }
}

static void on_answer(struct rpc_call *call)
{
    struct compare_ask *ask = container_of(call, struct compare_ask, call);
    struct voter *voter = ask->voter;
    struct voter_compare *compare = &voter->compare;
    if (call->status == ERRC_OK && call->reply.len == MACHINE_CHAIN_BYTES) { /* others: behind or away */
        memcpy(compare->chains[compare->count++], call->reply.data, MACHINE_CHAIN_BYTES);
    }
    rpc_call_release(call);
    enc_free(&ask->head);
    mem_free(ask);
    if (--compare->waiting == 0 && !voter->life.dead && !voter->closing.begun) {
        judge(voter);
    }
    if (voter->closing.begun) {
        voter_advance(voter);
    }
}

/* ---- the questions ---- */

static void ask_start(struct voter *voter, const char *node)
{
    struct rpc_channel *channel = voter->peers->channel(voter->peers_data, node);
    if (channel == NULL) {
        return;
    }
    struct compare_ask *ask = mem_zalloc(sizeof(*ask));
    ask->voter = voter;
    enc_u64(&ask->head, voter->compare.index);
    ask->call = (struct rpc_call){ .method = RPC_RAFT_CHAIN, .head = enc_slice(&ask->head), .reply_to = voter->executor,
                                   .deadline_ns = env_now_ns(voter->env) + PERIOD_MS / 2 * (uint64_t)NS_PER_MS, .done = on_answer };
    voter->compare.waiting++;
    rpc_call_start(channel, &ask->call);
}

/* The newest sample but one: others that are a little behind have it, too. */
static void round_begin(struct voter *voter)
{
    struct voter_compare *compare = &voter->compare;
    struct raft_core_members members;
    uint64_t index = compare->newest > SAMPLE_ENTRIES ? compare->newest - SAMPLE_ENTRIES : 0;
    const struct voter_sample *own = sample_place(compare, index);
    if (index == 0 || own->index != index || index == compare->index) { /* nothing new */
        return;
    }
    raft_core_members(voter->raft.core, &members);
    compare->index = index;
    compare->count = 0;
    compare->voters = 0;
    for (unsigned i = 0; i < members.count; i++) {
        const struct raft_core_member *member = &members.list[i];
        compare->voters += member->votes;
        if (member->votes && member->id == voter->dirs.state.raft_id) {
            memcpy(compare->chains[compare->count++], own->chain, MACHINE_CHAIN_BYTES);
        }
    }
    for (unsigned i = 0; i < members.count; i++) {
        if (members.list[i].votes && members.list[i].id != voter->dirs.state.raft_id) {
            ask_start(voter, members.list[i].node);
        }
    }
}

static void on_timer(struct task *task)
{
    struct timer *timer = container_of(task, struct timer, task);
    struct voter *voter = container_of(timer, struct voter, compare.timer);
    timer_start(voter->executor, timer, PERIOD_MS);
    if (voter->compare.waiting == 0 && !voter->life.dead) {
        round_begin(voter);
    }
}

void voter_compare_begin(struct voter *voter)
{
    if (voter->peers != NULL) {
        voter->compare.timer.task.run = on_timer;
        timer_start(voter->executor, &voter->compare.timer, PERIOD_MS);
    }
}

void voter_compare_end(struct voter *voter)
{
    if (voter->peers != NULL) {
        timer_stop(voter->executor, &voter->compare.timer);
    }
}

enum errc voter_compare_check(struct voter *voter, struct error *e)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        struct env_stat stat;
        struct error why = ERROR_INIT;
        char *path = mem_format("%s/" MARK, voter->dirs.mirrors[i].mirror.dir);
        enum errc rc = voter->env->vt->stat_path(voter->env, path, &stat, &why);
        mem_free(path);
        if (rc == ERRC_OK) {
            return error_set(e, ERRC_CONFLICT, LEFT_TEXT);
        }
    }
    return ERRC_OK;
}
