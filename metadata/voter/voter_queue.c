/* Commands that wait for an entry of the log: taken in, gathered, refused. */
#include "common/base/level.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/rpc/rpc_schema.h"
#include "metadata/voter/voter_state.h"

#define ENTRY_COMMANDS_MAX 4096
#define RUN_COMMANDS       128
#define RUN_BYTES          (256u << 10)

/* What is above the cluster's level some voter could not apply, and some process not read. */
static enum errc level_check(const struct voter *voter, struct slice command, struct error *e)
{
    unsigned needed = meta_command_level(command);
    unsigned level = voter->stores.now != NULL ? machine_level(voter->stores.now->machine) : LEVEL_FIRST;
    return needed <= level
               ? ERRC_OK
               : error_set(
                     e, ERRC_UNSUPPORTED,
                     "this needs level %u, and the cluster is at level %u until every process supports a higher one: see 'cairn node list'",
                     needed, level);
}

static enum errc site_admit(struct voter *voter, struct slice command, struct error *e)
{
    const bool is_awaited = voter->awaits_site_check && atomic_load(&voter->lead.site_checked_ns) != voter_lead_taken_ns(voter);
    if (is_awaited && voter->stores.now != NULL && machine_site_would_fence(voter->stores.now->machine, command)) {
        return error_set(e, ERRC_UNAVAILABLE, "this site is asking its standby whether it has been promoted");
    }
    return ERRC_OK;
}

void voter_on_propose(struct rpc_call *call)
{
    struct voter *voter = call->service_data;
    struct voter_queue *queue = &voter->queue;
    if (voter->life.dead || voter->closing.begun) {
        rpc_call_finish(call, error_set(&call->error, ERRC_UNAVAILABLE, VOTER_AWAY_TEXT));
        return;
    }
    if (!voter->lead.leading || voter->lead.yields) {
        voter_refuse(voter, call);
        return;
    }
    enum errc rc = level_check(voter, call->head, &call->error);
    if (rc == ERRC_OK) {
        rc = site_admit(voter, call->head, &call->error);
    }
    if (rc == ERRC_OK) {
        rc = voter_space_admit(voter, call->head, &call->error);
    }
    if (rc != ERRC_OK) {
        rpc_call_finish(call, rc);
        return;
    }
    if (queue->bytes + call->head.len > memory_share(VOTER_PENDING_BYTES_MAX, 16)) {
        rpc_call_finish(call, error_set(&call->error, ERRC_LIMIT, "too many commands are waiting"));
        return;
    }
    if (call->head.len > LOG_ENTRY_BYTES_MAX - 8) { /* count and length take 8 */
        rpc_call_finish(call, error_set(&call->error, ERRC_LIMIT, "a command of %zu bytes", call->head.len));
        return;
    }
    voter_queue_append(queue, call);
}

void voter_queue_append(struct voter_queue *queue, struct rpc_call *call)
{
    call->next = NULL;
    if (queue->first != NULL) {
        queue->last->next = call;
    } else {
        queue->first = call;
    }
    queue->last = call;
    queue->count++;
    queue->bytes += call->head.len;
}

struct rpc_call *voter_queue_take_all(struct voter_queue *queue)
{
    struct rpc_call *calls = queue->first;
    *queue = (struct voter_queue){ .first = NULL };
    return calls;
}

bool voter_queue_has_run(const struct voter_queue *queue)
{
    return queue->count >= RUN_COMMANDS || queue->bytes >= RUN_BYTES;
}

struct own_proposal {
    struct rpc_call call;
    struct enc head;
};

static void own_proposal_free(struct rpc_call *call)
{
    struct own_proposal *proposal = container_of(call, struct own_proposal, call);
    rpc_call_release(call);
    enc_free(&proposal->head);
    mem_free(proposal);
}

struct rpc_call *voter_own_proposal(struct voter *voter, const struct meta_command *command)
{
    struct own_proposal *proposal = mem_zalloc(sizeof(*proposal));
    meta_command_encode(&proposal->head, command);
    proposal->call = (struct rpc_call){
        .method = RPC_META_PROPOSE, .head = enc_slice(&proposal->head), .reply_to = voter->executor, .done = own_proposal_free
    };
    return &proposal->call;
}

void voter_queue_put_first(struct voter *voter, struct rpc_call *call)
{
    struct voter_queue *queue = &voter->queue;
    call->next = queue->first;
    queue->last = queue->first != NULL ? queue->last : call;
    queue->first = call;
    queue->count++;
    queue->bytes += call->head.len;
}

static struct rpc_call *pop(struct voter_queue *queue)
{
    struct rpc_call *call = queue->first;
    queue->first = call->next;
    queue->count--;
    queue->bytes -= call->head.len;
    call->next = NULL;
    return call;
}

unsigned voter_queue_gather(struct voter *voter, struct enc *data, struct rpc_call **ret_calls)
{
    struct voter_queue *queue = &voter->queue;
    struct rpc_call *last = NULL;
    unsigned count = 0;
    uint64_t wall_ms = env_wall_ms(voter->env);
    (void)enc_reserve(data, queue->bytes < VOTER_ENTRY_BYTES_MAX ? queue->bytes : VOTER_ENTRY_BYTES_MAX); /* growing would copy */
    enc_reset(data);
    enc_u32(data, 0); /* the count, below */
    while (queue->first != NULL && count < ENTRY_COMMANDS_MAX) {
        if (count > 0 && data->len + queue->first->head.len + 4 > VOTER_ENTRY_BYTES_MAX) {
            break;
        }
        struct rpc_call *call = pop(queue);
        enc_u32(data, (uint32_t)call->head.len);
        enc_raw(data, call->head.data, call->head.len);
        meta_command_stamp(data->data + data->len - call->head.len, call->head.len, wall_ms); /* the copy: the caller may read its own */
        if (last != NULL) {
            last->next = call;
        } else {
            *ret_calls = call;
        }
        last = call;
        count++;
    }
    store_le32(data->data, count);
    return count;
}

void voter_queue_refuse(struct voter *voter)
{
    while (voter->queue.first != NULL) {
        voter_refuse(voter, pop(&voter->queue));
    }
}

void voter_queue_fail(struct voter *voter, const char *text)
{
    voter_calls_fail(voter_queue_take_all(&voter->queue), ERRC_UNAVAILABLE, text);
}
