/* Tells a call that waits behind other traffic from one that has stalled (README.md, "Deadlines"). */
#include "common/rpc/rpc_client_parts.h"

#include <sys/param.h>

#define MS_NS       UINT64_C(1000000)
#define SAMPLE_NS   (100 * MS_NS)   /* between two system calls for one connection */
#define BLOCKED_NS  (1500 * MS_NS)  /* longer than three retransmissions on a local network */
#define OWN_IDLE_NS (20000 * MS_NS) /* after this, traffic on other connections is no excuse */

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t request_bytes(const struct client_call *call)
{
    return call->prefix.len + call->header.head_bytes + call->header.payload_bytes;
}

void progress_sent(struct link *link, struct client_call *call)
{
    link->flow.queued_bytes += request_bytes(call);
    call->end_offset = link->flow.queued_bytes;
}

void progress_withdrawn(struct link *link, const struct client_call *call)
{
    link->flow.queued_bytes -= request_bytes(call);
    for (struct list *node = link->calls.prev; node != &link->calls; node = node->prev) {
        struct client_call *behind = container_of(node, struct client_call, node);
        if (behind->end_offset < call->end_offset) {
            return;
        }
        behind->end_offset -= request_bytes(call);
    }
}

void progress_answered(struct link *link, const struct client_call *call)
{
    link->flow.answered_bytes = later(link->flow.answered_bytes, call->end_offset);
    link->flow.delivered_bytes = later(link->flow.delivered_bytes, call->end_offset);
    const struct list *small = &link->client->lanes[RPC_LANE_SMALL].links;
    if (call->call->method == RPC_NODE_ECHO && !list_empty(small)) { /* that connection is busy enough for a fresh estimate */
        call->call->progress.round_trip_us = tls_stream_round_trip_us(container_of(small->next, struct link, node)->stream);
    }
}

static bool link_has_family_transfers(const struct link *link)
{
    return link->client->family != NULL && link->lane == &link->client->lanes[RPC_LANE_BULK] && link->flow.queued_bytes > 0;
}

/* The family's time is written seldom, because all loops share its cache line. */
void progress_received(struct link *link)
{
    link->received_ns = env_now_ns(link->client->config.env);
    if (link_has_family_transfers(link) && link->received_ns > atomic_load(&link->client->family->received_ns) + SAMPLE_NS) {
        atomic_store(&link->client->family->received_ns, link->received_ns);
    }
}

/* TLS adds a few bytes to what is in flight, so the estimate is a little low until all has arrived. */
static void flow_sample(struct link *link, uint64_t now_ns)
{
    struct link_flow *flow = &link->flow;
    if (link->state != LINK_READY || flow->delivered_bytes >= flow->queued_bytes || now_ns - flow->sampled_ns < SAMPLE_NS) {
        return;
    }
    flow->sampled_ns = now_ns;
    const uint64_t undelivered = tls_stream_undelivered_bytes(link->stream);
    if (flow->delivered_bytes + undelivered < flow->queued_bytes) {
        flow->delivered_bytes = flow->queued_bytes - undelivered;
        flow->delivered_ns = now_ns;
        if (link_has_family_transfers(link)) {
            atomic_store(&link->client->family->delivered_ns, now_ns);
        }
    }
}

/* When a transfer last moved. The kernel of a frozen peer still acknowledges bytes, so those excuse only a request in transit. */
static uint64_t transfers_moved_ns(struct rpc_client *client, bool counts_deliveries, uint64_t now_ns)
{
    uint64_t moved_ns = 0;
    list_for_each(node, &client->lanes[RPC_LANE_BULK].links)
    {
        struct link *link = container_of(node, struct link, node);
        if (link->flow.delivered_bytes > 0) { /* a HELLO is no transfer */
            moved_ns = later(moved_ns, link->received_ns);
        }
        flow_sample(link, now_ns);
        if (counts_deliveries) {
            moved_ns = later(moved_ns, link->flow.delivered_ns);
        }
    }
    if (client->family != NULL) { /* another thread may have read the clock after this one */
        const uint64_t delivered_ns = counts_deliveries ? atomic_load(&client->family->delivered_ns) : 0;
        moved_ns = later(moved_ns, MIN(later(delivered_ns, atomic_load(&client->family->received_ns)), now_ns));
    }
    return moved_ns;
}

/* Other replies count until a later call is answered. From then on the service is slow, not the connection. */
static uint64_t own_moved_ns(const struct client_call *call, bool is_in_transit)
{
    const struct link *link = call->link;
    if (link == NULL) {
        return 0;
    }
    const bool awaits_turn = link->flow.answered_bytes < call->end_offset || link->reader.frame.header.call_id == call->id;
    return later(is_in_transit ? link->flow.delivered_ns : 0, awaits_turn ? link->received_ns : 0);
}

static enum rpc_transit transit_of(bool is_in_transit, uint64_t idle_ns)
{
    if (!is_in_transit) {
        return RPC_TRANSIT_NONE;
    }
    return idle_ns < BLOCKED_NS ? RPC_TRANSIT_MOVING : RPC_TRANSIT_BLOCKED;
}

bool progress_check(struct client_call *call)
{
    struct rpc_progress *progress = &call->call->progress;
    const uint64_t now_ns = env_now_ns(call->client->config.env);
    if (call->link != NULL) {
        flow_sample(call->link, now_ns);
    }
    const bool is_in_transit = call->link == NULL || call->link->flow.delivered_bytes < call->end_offset;
    const bool has_just_arrived = !is_in_transit && atomic_load(&progress->transit) != RPC_TRANSIT_NONE;
    const uint64_t moved_ns = has_just_arrived ? now_ns : own_moved_ns(call, is_in_transit);
    if (moved_ns > call->moved_ns) {
        call->moved_ns = moved_ns;
        atomic_store(&progress->moved_ns, moved_ns);
    }
    const uint64_t own_idle_ns = now_ns - call->moved_ns, stall_ns = progress->stall_ms * MS_NS;
    const uint64_t idle_ns = now_ns - later(call->moved_ns, transfers_moved_ns(call->client, is_in_transit, now_ns));
    atomic_store(&progress->transit, transit_of(is_in_transit, idle_ns));
    return idle_ns < stall_ns && own_idle_ns < later(stall_ns, OWN_IDLE_NS);
}
