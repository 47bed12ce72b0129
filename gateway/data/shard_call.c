#include "gateway/data/shard_call.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "common/rpc/rpc_span.h"
#include "gateway/data/cluster_map_links.h"

/* Other calls keep a fixed deadline. Repair relies on that: it reuses a shard's name once a call that frees it has timed out. */
static bool is_transfer(uint16_t method)
{
    return method == RPC_NODE_SHARD_PUT || method == RPC_NODE_SHARD_WRITE || method == RPC_NODE_SHARD_FILL ||
           method == RPC_NODE_SHARD_READ || method == RPC_NODE_SHARD_FETCH;
}

struct shard_call *shard_call_new(struct data_store *store, struct executor *executor, uint16_t method,
                                  const struct cluster_map_shard *where, unsigned shard, void *owner,
                                  void (*done)(struct shard_call *call))
{
    struct shard_call *call = mem_zalloc(sizeof(*call));
    list_init(&call->node);
    call->store = store;
    call->disk = where->disk;
    call->link = where->link;
    call->shard = shard;
    call->owner = owner;
    call->done = done;
    call->call.method = method;
    call->call.reply_to = executor;
    call->started_ns = env_now_ns(store->env);
    call->call.deadline_ns = call->started_ns + store->config.call_timeout_ms * UINT64_C(1000000);
    if (is_transfer(method)) {
        call->call.progress.stall_ms = store->config.call_timeout_ms;
    }
    return call;
}

void shard_call_payload(struct shard_call *call, struct buffer *buffer)
{
    ASSERT(call->call.payload_count < RPC_PAYLOADS_MAX);
    call->call.payloads[call->call.payload_count++] = buffer_ref(buffer);
}

static void payloads_drop(struct shard_call *call)
{
    for (unsigned i = 0; i < call->call.payload_count; i++) {
        buffer_unref(call->call.payloads[i]);
    }
    call->call.payload_count = 0;
}

void shard_call_free(struct shard_call *call)
{
    list_remove(&call->node);
    payloads_drop(call);
    rpc_call_release(&call->call);
    enc_free(&call->head);
    mem_free(call);
}

static void link_note(const struct shard_call *call)
{
    const struct rpc_call *rpc = &call->call;
    const bool was_answered = rpc->served.us > 0;
    if (!was_answered && (rpc->status == ERRC_UNAVAILABLE || rpc->status == ERRC_TIMEOUT)) {
        cluster_map_link_test(call->store->map, call->link);
    }
    if (was_answered) {
        cluster_map_link_set_local(call->link, rpc->served.is_local);
    }
    if (was_answered && rpc->status == ERRC_OK && rpc->payload_count > 0) {
        const uint64_t took_ns = env_now_ns(call->store->env) - call->started_ns, served_ns = rpc->served.us * UINT64_C(1000);
        cluster_map_link_transfer(call->store->map, call->link, rpc->payloads[0]->len, took_ns > served_ns ? took_ns - served_ns : 1);
    }
}

static void call_on_done(struct rpc_call *rpc)
{
    struct shard_call *call = rpc->data;
    const bool was_dropped = rpc->status == ERRC_CANCELED && atomic_load(&rpc->progress.is_abandoned);
    if (rpc->method == RPC_NODE_SHARD_PREFETCH || was_dropped) { /* its outcome says nothing about the disk */
        shard_call_free(call);
        return;
    }
    call->status = rpc->status;
    if (span_is_wanted(&call->span)) {
        rpc_span_tell(&call->span, rpc, call->started_ns, &call->disk);
    }
    if (call->store->map != NULL) {
        link_note(call);
    }
    payloads_drop(call);
    list_remove(&call->node);
    if (call->status != ERRC_OK && call->store->map != NULL) {
        cluster_map_disk_failed(call->store->map, call->disk, call->status);
    }
    if (call->status != ERRC_OK && call->store->shard_failed != NULL) {
        call->store->shard_failed(call->store->shard_failed_data, call->disk, rpc);
    }
    if (call->tries && call->status == ERRC_OK &&
        env_now_ns(call->store->env) - call->started_ns < data_store_hedge_ns(call->store, rpc->served.is_local)) {
        cluster_map_disk_prompt(call->store->map, call->disk);
    }
    if (call->owner == NULL) {
        shard_call_free(call);
    } else {
        call->done(call);
    }
}

void shard_call_start(struct shard_call *call, struct rpc_channel *channel)
{
    call->call.head = enc_slice(&call->head);
    call->call.done = call_on_done;
    call->call.data = call;
    if (call->store->ended || channel == NULL) {
        rpc_call_finish(&call->call, call->store->ended ? ERRC_CANCELED : ERRC_UNAVAILABLE);
    } else {
        rpc_call_start(channel, &call->call);
    }
}

void shard_call_detach(struct shard_call *call)
{
    list_remove(&call->node);
    call->owner = NULL;
}

void shard_call_abandon(struct shard_call *call)
{
    shard_call_detach(call);
    atomic_store(&call->call.progress.is_abandoned, true);
}

uint64_t shard_call_idle_ms(const struct shard_call *call, uint64_t now_ns)
{
    const uint64_t moved_ns = atomic_load(&call->call.progress.moved_ns);
    const uint64_t since_ns = moved_ns > call->started_ns ? moved_ns : call->started_ns;
    return now_ns > since_ns ? (now_ns - since_ns) / 1000000 : 0;
}

void shard_call_watch(const struct shard_call *call, uint64_t now_ns)
{
    const enum rpc_transit transit = atomic_load(&call->call.progress.transit);
    if (transit == RPC_TRANSIT_BLOCKED) {
        cluster_map_link_fail(call->store->map, call->link, LINK_STALLED);
    } else if (transit == RPC_TRANSIT_MOVING && atomic_load(&call->call.progress.moved_ns) != 0) {
        cluster_map_link_transfer(call->store->map, call->link, 0, now_ns - call->started_ns);
    }
}

void shard_call_free_shards(struct data_store *store, struct executor *executor, struct extent_id extent,
                            uint32_t shards, const struct cluster_map_shard where[CODE_SHARDS_MAX])
{
    for (unsigned i = 0; i < CODE_SHARDS_MAX; i++) {
        if ((shards >> i & 1) == 0) {
            continue;
        }
        uint8_t name[ID_BYTES + 1];
        memcpy(name, extent.bytes, ID_BYTES);
        name[ID_BYTES] = (uint8_t)i;
        struct node_shard_free message = { .disk = where[i].disk, .count = 1, .names = slice_of(name, sizeof(name)) };
        struct shard_call *call = shard_call_new(store, executor, RPC_NODE_SHARD_FREE, &where[i], i, NULL, NULL);
        node_shard_free_encode(&call->head, &message);
        shard_call_start(call, where[i].channel);
    }
}
