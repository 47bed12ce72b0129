/*
 * Notices that voters have been rolled back, and keeps the evidence (metadata/README.md, "Rollbacks").
 *
 * Voters with different histories refuse each other's messages. The side with a majority goes on, and the others keep their logs and
 * states. The voter only collects the proof; its owner records the fork (server/cluster/fork_watch.h).
 */
#include "common/base/for_each.h"
#include "common/base/level.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_state.h"

#include <sys/param.h>

#define DIFFERS_FOR_NS UINT64_C(10000000000) /* each further message renews it */

static const struct history *own_history(const struct voter *voter, uint64_t *ret_index)
{
    static const struct history none = { .era = 0 };
    *ret_index = 0;
    return voter->stores.now != NULL ? machine_history(voter->stores.now->machine, ret_index) : &none;
}

static bool records_history(const struct voter *voter)
{
    return voter->peers != NULL && voter->stores.now != NULL && machine_level(voter->stores.now->machine) >= LEVEL_HISTORY;
}

struct history_mark voter_history_mark(const struct voter *voter)
{
    uint64_t index = 0;
    const struct history *history = own_history(voter, &index);
    return history_mark_at(history, index);
}

/* ---- each lead records itself ---- */

void voter_history_lead_taken(struct voter *voter)
{
    voter->history = (struct voter_history){ .lead_nonce = 0 };
}

void voter_history_lead_record(struct voter *voter)
{
    if (voter->history.lead_nonce != 0 || voter->closing.begun || !records_history(voter)) {
        return;
    }
    while (voter->history.lead_nonce == 0) {
        env_random(voter->env, &voter->history.lead_nonce, sizeof(voter->history.lead_nonce));
    }
    const struct meta_command command = {
        .type = META_CMD_HISTORY_PUT,
        .history_put = { .step = META_HISTORY_LEAD, .wall_ms = env_wall_ms(voter->env), .mark.nonce = voter->history.lead_nonce },
    };
    voter_queue_put_first(voter, voter_own_proposal(voter, &command));
}

/* ---- the log says how far it was committed ---- */

void voter_entry_note_commit(const struct voter *voter, struct enc *data)
{
    if (records_history(voter) && data->len + VOTER_COMMIT_NOTE_BYTES <= LOG_ENTRY_BYTES_MAX) {
        enc_u64(data, voter->raft.commit_index);
    }
}

/* 0: the entry has no note. */
static uint64_t noted_commit(const struct log_entry *entry)
{
    struct dec dec = dec_of(entry->data);
    for (uint32_t left = entry->type == RAFT_CORE_COMMAND ? dec_u32(&dec) : 0; left > 0 && !dec.failed; left--) {
        (void)dec_raw(&dec, dec_u32(&dec));
    }
    return entry->type != RAFT_CORE_CHANGE && dec_left(&dec) == VOTER_COMMIT_NOTE_BYTES ? dec_u64(&dec) : 0;
}

uint64_t voter_log_noted_commit(const struct log_contents *log)
{
    uint64_t commit_index = 0;
    for (size_t i = log->count; i > 0 && log->entries[i - 1].index > commit_index; i--) {
        commit_index = MAX(commit_index, noted_commit(&log->entries[i - 1]));
    }
    return commit_index;
}

/* ---- other voters ---- */

static bool contradicts_commit(const struct voter *voter, uint64_t committed_index, uint64_t index, uint64_t term)
{
    const uint64_t own_term = index <= committed_index ? raft_core_term(voter->raft.core, index) : 0;
    return own_term != 0 && own_term != term;
}

/* A leader of this or a later term has every committed entry, unless its majority has forgotten some. */
static bool replaces_commit(const struct voter *voter, const struct core_message *message, uint64_t state_index)
{
    const uint64_t committed_index = MAX(state_index, voter->raft.commit_index);
    if (message->kind != CORE_APPEND || message->term < voter->raft.hard_term) {
        return false;
    }
    for (unsigned i = 0; i < message->entry_count; i++) {
        if (contradicts_commit(voter, committed_index, message->index + 1 + i, message->entries[i].term)) {
            return true;
        }
    }
    return contradicts_commit(voter, committed_index, message->index, message->index_term);
}

bool voter_history_refuses(const struct voter *voter, const struct core_message *message)
{
    uint64_t index = 0;
    const struct history *history = own_history(voter, &index);
    return history_judge(history, index, message->mark) == HISTORY_DIFFERS || replaces_commit(voter, message, index);
}

bool voter_peer_differs(struct voter *voter, uint64_t id)
{
    const struct voter_peer *peer = voter_peer_find(voter, id);
    return peer != NULL && peer->differs_ns != 0 && env_now_ns(voter->env) - peer->differs_ns < DIFFERS_FOR_NS;
}

bool voter_history_is_contested(struct voter *voter)
{
    FOR_EACH_OF (peer, voter->raft.others, voter->raft.other_count) {
        if (voter_peer_differs(voter, peer->id)) {
            return true;
        }
    }
    return false;
}

/* ---- storage nodes ---- */

static enum errc marks_check(struct voter *voter, const struct rpc_call *call, const struct history_check *check,
                             struct history_check_reply *ret_reply)
{
    uint64_t index = 0;
    const struct history *history = own_history(voter, &index);
    const struct history_mark own = history_mark_at(history, voter->applied.index);
    if (!voter_answers(voter) || (records_history(voter) && (own.nonce == 0 || own.nonce != voter->history.lead_nonce))) {
        return ERRC_UNAVAILABLE;
    }
    *ret_reply = (struct history_check_reply){ .is_accepted = true, .keeps_shards = history->is_forked, .mark = own };
    for (uint32_t i = 0; i < check->count; i++) {
        if (history_is_disproved(history, index, check->marks[i])) {
            *ret_reply = (struct history_check_reply){ .keeps_shards = true };
            voter->history.proof =
                (struct voter_fork_proof){ call->peer != NULL ? call->peer->node : (struct node_id){ { 0 } }, check->marks[i] };
        }
    }
    return ERRC_OK;
}

void voter_on_history_check(struct rpc_call *call)
{
    struct voter *voter = call->service_data;
    struct history_check check;
    struct history_check_reply reply;
    if (history_check_decode(call->head, &check) != ERRC_OK) {
        rpc_call_finish(call, error_set(&call->error, ERRC_CORRUPT, "the marks are malformed"));
    } else if (marks_check(voter, call, &check, &reply) != ERRC_OK) {
        rpc_call_finish(call, error_set(&call->error, ERRC_UNAVAILABLE, "this voter is not the leader, or has only just become it"));
    } else {
        history_check_reply_encode(&call->reply, &reply);
        rpc_call_finish(call, ERRC_OK);
    }
}

void voter_history_publish(const struct voter *voter, struct voter_status *status)
{
    uint64_t index = 0;
    const struct history *history = own_history(voter, &index);
    status->is_forked = history->is_forked;
    const bool is_open = history_is_disproved(history, index, voter->history.proof.mark);
    status->fork_proof = is_open ? voter->history.proof : (struct voter_fork_proof){ .mark.nonce = 0 };
}

/* ---- the salvage reads a voter that was left behind ---- */

static bool caller_differs(struct voter *voter, const struct rpc_call *call)
{
    FOR_EACH_OF (peer, voter->raft.others, voter->raft.other_count) {
        if (voter_peer_differs(voter, peer->id) && (call->peer == NULL || node_id_equal(call->peer->node, peer->refused_node))) {
            return true;
        }
    }
    return false;
}

static void on_kept_query(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    struct voter *voter = call->service_data;
    rpc_call_finish(call, voter_query_own(voter, call->head, &call->reply, &call->error));
    voter_reads_end(voter);
}

/* The last entries may have been acknowledged just before the crash, and no leader will ever say so. They are applied first. */
void voter_on_kept_query(struct rpc_call *call)
{
    struct voter *voter = call->service_data;
    if (voter->life.dead || voter->closing.begun || voter_leads(voter) || !caller_differs(voter, call)) {
        rpc_call_finish(call, error_set(&call->error, ERRC_CONFLICT, "this voter does not know of another history"));
        return;
    }
    voter_commit_assume(voter);
    voter_advance(voter);
    if (voter->applied.index < voter->log.durable_index) {
        rpc_call_finish(call, error_set(&call->error, ERRC_UNAVAILABLE, "this voter is applying the end of its log"));
        return;
    }
    voter_reads_begin(voter);
    call->task.run = on_kept_query;
    executor_post(voter->query_pool, &call->task);
}
