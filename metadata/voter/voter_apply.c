/*
 * What is committed and durable here becomes state, in order; who asked for it is answered.
 *
 * An entry is applied while later ones are being written. A long row (a follower that catches up) is applied piece by
 * piece, so that raft's time does not stand still meanwhile. A backlog goes through voter_pipeline.c.
 * Thread: the voter's executor.
 */
#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "metadata/voter/voter_state.h"

#define NS_PER_MS 1000000u
#define APPLY_MS 50 /* at a stretch */

void voter_calls_fail(struct rpc_call *call, enum errc status, const char *text)
{
    while (call != NULL) {
        struct rpc_call *next = call->next;
        (void)error_set(&call->error, status, "%s", text);
        rpc_call_finish(call, status);
        call = next;
    }
}

void voter_entries_abandon(struct voter *voter, const char *text)
{
    for (uint64_t index = voter->applied.index + 1; index < voter->window.next; index++) {
        voter_calls_fail(window_calls_take(&voter->window, index), ERRC_TIMEOUT, text);
    }
}

/* In the middle of its entry the state may be, which is then applied from there. */
enum errc voter_applied_find(struct voter *voter, struct error *e)
{
    uint64_t position = voter_store_position(voter->stores.now);
    uint64_t applied = position > voter->raft.commit_index ? position - 1 : voter->raft.commit_index;
    voter->applied.index = applied < voter->log.durable_index ? applied : voter->log.durable_index;
    /* Alone, it would write its next entries under indexes that the state has already, and they would be passed over. */
    return voter->raft.first_update.leader && position > voter->log.durable_index ? error_set(e, ERRC_CONFLICT, VOTER_AHEAD_TEXT) : ERRC_OK;
}

/* The entry after the applied ones failed with `cause`. */
static enum errc store_replace(struct voter *voter, enum errc cause, const char *text, struct error *e)
{
    if (cause == ERRC_FORMAT || cause == ERRC_LIMIT) { /* the command's fault, not the DIR's */
        return error_set(e, cause, "%s", text);
    }
    voter_mirror_drop(voter, voter->stores.now->mirror, text);
    return voter_store_move(voter, voter->applied.index, e);
}

/* Applies the entry; moves the store where its DIR fails meanwhile. */
static enum errc entry_apply(struct voter *voter, uint64_t index, const struct voter_entry *entry, struct enc *results,
                             size_t *ends, struct error *e)
{
    struct error why = ERROR_INIT;
    /* NULL: nobody here waits for results */
    size_t *own = entry->calls != NULL && entry->type == RAFT_CORE_COMMAND ? ends : NULL;
    enum errc rc = voter_entry_apply(voter->stores.now, index, entry->type, enc_slice(&entry->data), results, own, entry->call_count, &why);
    if (rc == ERRC_OK) {
        return rc;
    }
    rc = store_replace(voter, rc, why.text, e);
    if (rc == ERRC_OK) {
        enc_reset(results);
        rc = voter_entry_apply(voter->stores.now, index, entry->type, enc_slice(&entry->data), results, own, entry->call_count, e);
    }
    return rc;
}

static void entry_answer(uint8_t type, struct rpc_call *calls, const struct enc *results, size_t at, const size_t *ends)
{
    for (struct rpc_call *call = calls; type == RAFT_CORE_COMMAND && call != NULL; call = call->next) {
        enc_raw(&call->reply, results->data + at, *ends - at);
        at = *ends++;
    }
    rpc_calls_succeed(calls);
}

void voter_entry_applied(struct voter *voter, uint64_t index, const struct enc *results, size_t offset, const size_t *ends)
{
    ASSERT(index == voter->applied.index + 1);
    const uint8_t type = window_at(&voter->window, index)->type;
    voter->applied.index = index;
    /* A caller that raised the level acts on it at once, before the next status is published. */
    voter_level_publish(voter);
    voter_read_applied(voter);
    voter_compare_note(voter);
    if (type == RAFT_CORE_CHANGE) {
        voter_change_applied(voter, index);
    }
    entry_answer(type, window_calls_take(&voter->window, index), results, offset, ends);
    if (voter->peers == NULL) {
        window_drop_front(&voter->window, index + 1);
    }
}

static void next_apply(struct voter *voter)
{
    uint64_t index = voter->applied.index + 1;
    const struct voter_entry *entry = window_at(&voter->window, index);
    struct enc results = ENC_INIT;
    struct error e = ERROR_INIT;
    ASSERT(entry != NULL);
    ASSERT(index <= voter->log.durable_index); /* nobody hears of it before it is on every live mirror */
    size_t *ends = mem_alloc((entry->call_count + 1u) * sizeof(*ends));
    voter_read_applying(voter);
    if (entry_apply(voter, index, entry, &results, ends, &e) != ERRC_OK) {
        voter_die(voter, e.text); /* fails the entry's calls, too */
        voter_read_applied(voter);
    } else {
        voter_entry_applied(voter, index, &results, 0, ends);
    }
    mem_free(ends);
    enc_free(&results);
}

bool voter_may_apply(const struct voter *voter, uint64_t index)
{
    return !voter->life.dead && voter->stores.now != NULL && index <= voter->raft.commit_index && index <= voter->log.durable_index;
}

static bool can_apply(const struct voter *voter)
{
    return voter_may_apply(voter, voter->applied.index + 1);
}

/* Without a pause, because leases have already followed the sessions that those entries open and close. */
void voter_apply_again(struct voter *voter, uint64_t until, const struct error *why)
{
    struct error e = ERROR_INIT;
    if (store_replace(voter, why->code, why->text, &e) != ERRC_OK) {
        voter_die(voter, e.text);
    }
    while (can_apply(voter) && voter->applied.index < until) {
        next_apply(voter);
    }
}

static void on_apply(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, applied.task);
    voter->applied.posted = false;
    voter_advance(voter);
}

/* One segment's worth of the newest entries stays for the followers; older ones are read from the disk. voter_change_settle() needs a
 * change of members until raft knows that it is applied. */
static void window_trim(struct voter *voter)
{
    struct voter_window *window = &voter->window;
    while (window->bytes > voter->log_segment_bytes && window->first < voter->applied.index &&
           window->first != raft_core_change_pending(voter->raft.core)) {
        window_drop_front(window, window->first + 1);
    }
}

void voter_apply(struct voter *voter)
{
    uint64_t until_ns = env_now_ns(voter->env) + APPLY_MS * (uint64_t)NS_PER_MS;
    bool any = can_apply(voter);
    voter_change_settle(voter);
    while (can_apply(voter) && !voter->applied.posted && !voter_pipeline_fill(voter)) {
        next_apply(voter);
        if (can_apply(voter) && env_now_ns(voter->env) >= until_ns) {
            voter->applied.posted = true;
            voter->applied.task.run = on_apply;
            executor_post(voter->executor, &voter->applied.task);
        }
    }
    if (any && !voter->life.dead) {
        voter_lease_update(voter); /* a new leader may be ready now */
    }
    if (!voter->life.dead) {
        window_trim(voter);
    }
}
