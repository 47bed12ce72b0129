/* The voter's door: the channel, queries, status. */
#include "metadata/voter/voter.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_state.h"

#include <stdio.h>
#include <string.h>

#define QUERY_RETRY_MS 50
#define QUERY_WAIT_NS  10000000000u /* disks are looked at every second; a move restores and replays the state */

/* ---- the channel ---- */

static bool lease_holds(struct voter *voter)
{
    uint64_t until_ns = atomic_load(&voter->lead.lease_until_ns);
    return until_ns == UINT64_MAX || voter_lease_clock_ns(voter) < until_ns;
}

/* While the lease holds nobody else leads, so what this voter has applied is the newest state there is. It must hold when
 * the answer is there: it was as new as any at a moment since the question came. */
static enum errc query_run(struct voter *voter, struct rpc_call *call, bool cached_only, struct error *e)
{
    if (!lease_holds(voter)) {
        return error_set(e, ERRC_CANCELED, "this voter is not the leader");
    }
    struct voter_store *store = voter_store_acquire(voter);
    enum errc rc = store != NULL ? machine_query(store->machine, call->head, cached_only, &call->reply, e)
                                 : error_set(e, ERRC_UNAVAILABLE, VOTER_AWAY_TEXT);
    voter_store_release(store);
    if (rc == ERRC_OK && !lease_holds(voter)) {
        rc = error_set(e, ERRC_CANCELED, "this voter is no longer the leader");
    }
    if (rc != ERRC_OK) {
        enc_reset(&call->reply);
    }
    return rc;
}

/* The DIR of the state store is failing: soon a write or the disk's node notices, and the store moves. */
static bool query_is_worth_waiting(enum errc rc)
{
    return rc == ERRC_IO || rc == ERRC_NOT_FOUND || rc == ERRC_CORRUPT;
}

static void query_finish(struct rpc_call *call, enum errc rc, const struct error *e)
{
    if (rc != ERRC_OK) {
        rc = query_is_worth_waiting(rc) || rc == ERRC_CANCELED ? ERRC_UNAVAILABLE : rc;
        (void)error_set(&call->error, rc, "%s", e->code != ERRC_OK ? e->text : errc_text(rc));
    }
    rpc_call_finish(call, rc);
}

/* A query whose store failed under it; tried again until the store has moved. Belongs to the voter's executor while its
 * timer runs, to the query pool while it reads. */
struct query_wait {
    struct task task;
    struct timer timer;
    struct voter *voter;
    struct rpc_call *call;
    uint64_t until_ns;
    enum errc rc;
    struct error error;
};

static void on_query_failed(struct task *task);

static void on_query_again(struct task *task)
{
    struct query_wait *wait = container_of(task, struct query_wait, task);
    error_clear(&wait->error);
    wait->rc = query_run(wait->voter, wait->call, false, &wait->error);
    wait->task.run = on_query_failed; /* or it went well: also told there */
    executor_post(wait->voter->executor, &wait->task);
}

static void on_query_timer(struct task *task)
{
    struct timer *timer = container_of(task, struct timer, task);
    struct query_wait *wait = container_of(timer, struct query_wait, timer);
    wait->task.run = on_query_again;
    executor_post(wait->voter->query_pool, &wait->task);
}

static void on_query_failed(struct task *task)
{
    struct query_wait *wait = container_of(task, struct query_wait, task);
    struct voter *voter = wait->voter;
    if (query_is_worth_waiting(wait->rc) && !voter->closing.begun && !voter->life.dead && env_now_ns(voter->env) < wait->until_ns) {
        wait->timer.task.run = on_query_timer;
        timer_start(voter->executor, &wait->timer, QUERY_RETRY_MS);
        voter_store_unread(voter, wait->rc, wait->error.text);
        return;
    }
    if (wait->rc == ERRC_OK) {
        voter_store_was_read(voter);
    }
    query_finish(wait->call, wait->rc, &wait->error);
    mem_free(wait);
    voter_reads_end(voter);
}

static void query_wait_begin(struct voter *voter, struct rpc_call *call, enum errc rc, const struct error *e)
{
    struct query_wait *wait = mem_zalloc(sizeof(*wait));
    *wait = (struct query_wait){ .task.run = on_query_failed, .voter = voter, .call = call, .rc = rc, .error = *e };
    wait->until_ns = env_now_ns(voter->env) + QUERY_WAIT_NS;
    if (call->deadline_ns > 0 && call->deadline_ns < wait->until_ns) {
        wait->until_ns = call->deadline_ns;
    }
    executor_post(voter->executor, &wait->task);
}

static void on_query(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    struct voter *voter = call->service_data;
    struct error e = ERROR_INIT;
    enum errc rc = query_run(voter, call, false, &e);
    if (query_is_worth_waiting(rc)) {
        query_wait_begin(voter, call, rc, &e);
        return;
    }
    query_finish(call, rc, &e);
    voter_reads_end(voter);
}

static void on_renew(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    struct voter *voter = call->service_data;
    if (!lease_holds(voter)) { /* the horizon is the leader's to tell */
        voter_refuse(voter, call);
        return;
    }
    voter_session_renew(voter, call);
}

static void on_refuse(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    voter_refuse(call->service_data, call);
}

static void on_leader(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    voter_leader_fill(call->service_data, &call->reply);
    rpc_call_finish(call, ERRC_OK);
}

static void on_message(struct task *task)
{
    voter_on_message(container_of(task, struct rpc_call, task));
}

static void on_member(struct task *task)
{
    voter_on_member(container_of(task, struct rpc_call, task));
}

static void on_chain(struct task *task)
{
    voter_on_chain(container_of(task, struct rpc_call, task));
}

static void on_history_check(struct task *task)
{
    voter_on_history_check(container_of(task, struct rpc_call, task));
}

static void on_kept_query(struct task *task)
{
    voter_on_kept_query(container_of(task, struct rpc_call, task));
}

static void on_log_read(struct task *task)
{
    voter_on_log_read(container_of(task, struct rpc_call, task));
}

static void to_executor(struct voter *voter, struct rpc_call *call, void (*run)(struct task *task))
{
    call->task.run = run;
    executor_post(voter->executor, &call->task);
}

static void query_begin(struct voter *voter, struct rpc_call *call)
{
    struct error e = ERROR_INIT;
    if (call->method == RPC_META_READ && !lease_holds(voter)) {
        voter_on_read(call);
        return;
    }
    enum errc rc = query_run(voter, call, true, &e);
    if (rc == ERRC_CANCELED) {
        to_executor(voter, call, on_refuse);
    } else if (rc != ERRC_WOULD_BLOCK && !query_is_worth_waiting(rc)) {
        query_finish(call, rc, &e);
    } else {
        voter_reads_begin(voter);
        call->task.run = on_query;
        executor_post(voter->query_pool, &call->task);
    }
}

static void on_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct voter *voter = container_of(channel, struct voter, channel);
    call->service_data = voter;
    switch (call->method) {
    case RPC_META_PROPOSE: {
        enum errc rc = machine_command_check(call->head, &call->error);
        if (rc != ERRC_OK) {
            rpc_call_finish(call, rc);
            return;
        }
        voter_inbox_put(voter, call);
        return;
    }
    case RPC_META_QUERY:
    case RPC_META_READ:
        query_begin(voter, call);
        return;
    case RPC_RAFT_READ_INDEX:
        voter_on_read_index(call);
        return;
    case RPC_META_SESSION_RENEW:
        to_executor(voter, call, on_renew);
        return;
    case RPC_META_LEADER:
        to_executor(voter, call, on_leader);
        return;
    case RPC_RAFT_MESSAGE:
        to_executor(voter, call, on_message);
        return;
    case RPC_RAFT_MEMBER:
        to_executor(voter, call, on_member);
        return;
    case RPC_RAFT_CHAIN:
        to_executor(voter, call, on_chain);
        return;
    case RPC_META_HISTORY_CHECK:
        to_executor(voter, call, on_history_check);
        return;
    case RPC_RAFT_KEPT_QUERY:
        to_executor(voter, call, on_kept_query);
        return;
    case RPC_RAFT_LOG_READ:
        to_executor(voter, call, on_log_read);
        return;
    case RPC_RAFT_SNAPSHOT_READ:
        voter_on_snapshot_read(voter, call);
        return;
    default:
        rpc_call_finish(call, error_set(&call->error, ERRC_UNSUPPORTED, "method %u", call->method));
    }
}

static const struct rpc_channel_vt channel_vt = { on_call };

void voter_channel_init(struct rpc_channel *channel)
{
    channel->vt = &channel_vt;
}

struct rpc_channel *voter_channel(struct voter *voter)
{
    return &voter->channel;
}

/* ---- status ---- */

static const char *mirror_state_text(enum voter_mirror_state state)
{
    return state == MIRROR_LIVE ? "current" : state == MIRROR_JOINING ? "joining" : "failed";
}

static void members_publish(struct voter *voter, struct voter_status *status)
{
    struct raft_core_members members = { .count = 0 };
    if (voter->raft.core != NULL) {
        raft_core_members(voter->raft.core, &members);
    }
    status->member_count = members.count;
    for (unsigned i = 0; i < members.count; i++) {
        const struct raft_core_member *member = &members.list[i];
        struct voter_member_status *shown = &status->members[i];
        *shown = (struct voter_member_status){ .id = member->id,
                                               .votes = member->votes,
                                               .leads = member->id == voter->lead.leader_id,
                                               .self = member->id == voter->dirs.state.raft_id };
        shown->match_index = shown->self ? voter->log.durable_index : raft_core_match(voter->raft.core, member->id);
        memcpy(shown->node, member->node, sizeof(shown->node));
        const struct voter_peer *peer = voter_peer_find(voter, member->id);
        shown->condition = voter_member_condition(voter, member->id);
        shown->is_full =
            shown->self ? shown->condition == VOTER_FULL : shown->condition != VOTER_OFFLINE && peer->room != VOTER_ROOM_ENOUGH;
        if (shown->condition != VOTER_OFFLINE) {
            shown->spread = shown->self ? voter_own_spread(voter) : peer->spread;
        }
        shown->is_current = shown->self || (voter->lead.leading && voter_peer_is_current(voter, member->id, shown->match_index));
        if (member->votes && !shown->self) {
            status->replicas_wanted++;
            status->replicas_behind += voter->lead.leading && !voter_condition_keeps_up(shown->condition);
        }
    }
}

void voter_level_publish(struct voter *voter)
{
    if (voter->stores.now != NULL) {
        atomic_store(&voter->shown.level, machine_written_level(voter->stores.now->machine));
    }
}

void voter_status_publish(struct voter *voter)
{
    spin_lock_take(&voter->shown.lock);
    struct voter_status *status = &voter->shown.status;
    unsigned live = voter_live_count(voter);
    status->leading = voter->lead.leading;
    status->is_read_only = voter->life.dead;
    status->room = voter_room(voter);
    status->serving = atomic_load(&voter->lead.lease_until_ns) > voter_lease_clock_ns(voter);
    status->replicas_wanted = voter->peers != NULL ? 1 : voter_mirrors_wanted(voter);
    status->replicas_behind = live < status->replicas_wanted ? status->replicas_wanted - live : 0;
    members_publish(voter, status);
    voter_history_publish(voter, status);
    status->term = voter->lead.term;
    status->commit_index = voter->raft.commit_index;
    status->applied_index = voter->applied.index;
    voter_level_publish(voter);
    status->level = voter_level(voter);
    status->generation = voter->dirs.state.generation;
    status->log_bytes = voter->checkpoints.log_bytes;
    status->checkpoint_index = voter->checkpoints.newest.index;
    status->retained_bytes = voter->retention.bytes;
    status->retention_bytes = voter_space_retention_bytes(voter);
    status->mirror_count = status->dir_count = 0;
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        const struct voter_mirror *mirror = &voter->dirs.mirrors[i];
        if (!mirror->replaced) {
            status->dirs[status->dir_count++] =
                (struct voter_dir_status){ mirror->mirror.disk, mirror->state == MIRROR_FAILED, mirror->state == MIRROR_LIVE && live == 1 };
        }
        if (mirror->state != MIRROR_OUT && !mirror->replaced) {
            struct voter_mirror_status *shown = &status->mirrors[status->mirror_count++];
            (void)snprintf(shown->path, sizeof(shown->path), "%s", mirror->path);
            shown->state = mirror_state_text(mirror->state);
            shown->active = voter->stores.now != NULL && voter->stores.now->mirror == i;
        }
    }
    spin_lock_give(&voter->shown.lock);
}

enum errc voter_query_own(struct voter *voter, struct slice query, struct enc *ret_reply, struct error *e)
{
    struct voter_store *store = voter_store_acquire(voter);
    enum errc rc = store != NULL ? machine_query(store->machine, query, false, ret_reply, e)
                                 : error_set(e, ERRC_UNAVAILABLE, "the metadata database is not open");
    voter_store_release(store);
    return rc;
}

void voter_set_pack_overflow(struct voter *voter, bool overflows)
{
    atomic_store(&voter->shown.pack_overflows, overflows);
}

unsigned voter_level(struct voter *voter)
{
    return atomic_load(&voter->shown.level);
}

bool voter_leads(struct voter *voter)
{
    return lease_holds(voter);
}

bool voter_leads_since(struct voter *voter, uint64_t ns)
{
    return lease_holds(voter) && (voter->peers == NULL || env_now_ns(voter->env) - atomic_load(&voter->lead.taken_ns) >= ns);
}

uint64_t voter_lead_taken_ns(struct voter *voter)
{
    return atomic_load(&voter->lead.taken_ns);
}

bool voter_answers(struct voter *voter)
{
    struct voter_store *store = voter_store_acquire(voter);
    voter_store_release(store);
    return store != NULL && lease_holds(voter);
}

void voter_status(struct voter *voter, struct voter_status *ret_status)
{
    spin_lock_take(&voter->shown.lock);
    *ret_status = voter->shown.status;
    spin_lock_give(&voter->shown.lock);
    ret_status->follower_reads = atomic_load(&voter->reads.answered);
    ret_status->read_indexes = atomic_load(&voter->reads.asked);
}

void voter_sizes(struct voter *voter, struct kv_sizes *ret_sizes)
{
    struct voter_store *store = voter_store_acquire(voter);
    *ret_sizes = (struct kv_sizes){ .disk_bytes = 0 };
    if (store != NULL) {
        store->kv->vt->sizes(store->kv, ret_sizes);
    }
    voter_store_release(store);
}
