#include "upkeep/repair_hand.h"

#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "gateway/data/shard_call.h"
#include "upkeep/client_meter.h"
#include "upkeep/shard_copy.h"

#define MS_NS      UINT64_C(1000000)
#define REPORT_MS  1000
#define ANSWER_MS  2000                   /* that the leader may take, beyond what it waits for work */
#define AGAIN_MS   500                    /* after it gave none */
#define ORDERS_MAX (2 * REPAIR_SLOTS_MAX) /* with those that the leader has given to others by now */

/* Orders at a time. A storage node that serves clients goes on with one: all of them do, and somebody has to repair. */
#define NODE_SLOTS            4
#define NODE_SLOTS_SERVING    1
#define GATEWAY_SLOTS         2
#define GATEWAY_SLOTS_SERVING 0

struct hand_order {
    struct list node;
    struct repair_hand *hand;
    struct rpc_channel *leader; /* that gave it */
    struct extent_id extent;
    struct shard_copy *copy; /* NULL: it has ended */
    struct repair_report report;
    struct shard_call *call; /* a report under way */
    uint64_t heard_ns;       /* when the leader last said that the lease holds */
    struct timer timer;
};

struct repair_hand {
    struct repair_hand_config config;
    struct data_store store; /* without metadata and map */
    struct data_repair_hook hook;
    _Atomic(struct rpc_channel *) leader;
    struct rpc_channel *asked; /* of `ask` */
    struct shard_call *ask;    /* under way */
    struct list orders;
    unsigned order_count;
    struct client_meter meter;
    struct task start;
    struct timer timer;
};

static void ask_send(struct repair_hand *hand);

static struct shard_call *leader_call(struct repair_hand *hand, uint16_t method, uint32_t wait_ms, void *owner,
                                      void (*done)(struct shard_call *call))
{
    static const struct cluster_map_shard no_disk;
    struct shard_call *call = shard_call_new(&hand->store, hand->config.executor, method, &no_disk, 0, owner, done);
    call->call.deadline_ns = call->started_ns + (wait_ms + ANSWER_MS) * MS_NS;
    return call;
}

/* ---- one order ---- */

static void order_free(struct hand_order *order)
{
    timer_stop(order->hand->config.executor, &order->timer);
    if (order->copy != NULL) {
        shard_copy_free(order->copy);
    }
    if (order->call != NULL) {
        shard_call_detach(order->call);
    }
    list_remove(&order->node);
    order->hand->order_count--;
    mem_free(order);
}

static void report_done(struct shard_call *call)
{
    struct hand_order *order = call->owner;
    enum errc status = call->status;
    order->heard_ns = status == ERRC_OK ? call->started_ns : order->heard_ns;
    order->call = NULL;
    shard_call_free(call);
    if (status == ERRC_NOT_FOUND || (status == ERRC_OK && order->report.ended)) {
        order_free(order);
    }
}

static void report_send(struct hand_order *order)
{
    if (order->call != NULL) {
        shard_call_detach(order->call);
    }
    order->call = leader_call(order->hand, RPC_REPAIR_REPORT, 0, order, report_done);
    repair_report_encode(&order->call->head, &order->report);
    shard_call_start(order->call, order->leader);
}

static void on_report_due(struct task *task)
{
    struct hand_order *order = container_of(task, struct hand_order, timer.task);
    if (env_now_ns(order->hand->store.env) - order->heard_ns > (REPAIR_LEASE_MS + REPORT_MS) * MS_NS) {
        order_free(order);
        return;
    }
    if (order->call == NULL) {
        report_send(order);
    }
    timer_start(order->hand->config.executor, &order->timer, REPORT_MS);
}

static void on_copied(void *data, const struct shard_copy_result *result)
{
    struct hand_order *order = data;
    order->report.ended = true;
    order->report.status = (uint8_t)result->status;
    order->report.slow = result->slow;
    order->report.bytes_read = result->bytes_read;
    order->report.bytes_written = result->bytes_written;
    shard_copy_free(order->copy);
    order->copy = NULL;
    report_send(order);
}

static void on_suspect(struct data_repair_hook *hook, const struct extent *extent, unsigned shard, enum errc why)
{
    list_for_each(node, &container_of(hook, struct repair_hand, hook)->orders) {
        struct hand_order *order = container_of(node, struct hand_order, node);
        if (extent_id_equal(order->extent, extent->id)) {
            *(why == ERRC_NOT_FOUND ? &order->report.lost : &order->report.damaged) |= 1u << shard;
        }
    }
}

static void places_reach(const struct repair_hand *hand, const struct repair_place *places, uint32_t count, struct cluster_map_shard *ret)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct repair_place *place = &places[i];
        struct rpc_channel *channel = place->address.len > 0 ? hand->config.reach(hand->config.data, place->node, place->address) : NULL;
        ret[i] = (struct cluster_map_shard){ .disk = place->disk, .channel = channel, .readable = channel != NULL && !place->last };
    }
}

static void order_begin(struct repair_hand *hand, const struct repair_order *message)
{
    struct hand_order *order = mem_zalloc(sizeof(*order));
    struct shard_copy_work work = { .before = message->before,
                                    .after = message->after,
                                    .targets = message->targets,
                                    .recode = message->recode,
                                    .no_clients = message->no_clients,
                                    .lease = message->lease,
                                    .bytes_per_second = message->bytes_per_second };
    places_reach(hand, message->sources, message->source_count, work.sources);
    places_reach(hand, message->places, message->place_count, work.places);
    *order = (struct hand_order){ .hand = hand,
                                  .leader = hand->asked,
                                  .extent = message->before.id,
                                  .report.lease = message->lease,
                                  .heard_ns = env_now_ns(hand->store.env),
                                  .timer.task.run = on_report_due };
    list_append(&hand->orders, &order->node);
    hand->order_count++;
    order->copy = shard_copy_start(&hand->store, hand->config.executor, &work, on_copied, order);
    timer_start(hand->config.executor, &order->timer, REPORT_MS);
}

/* ---- asking ---- */

static struct repair_ask ask_make(struct repair_hand *hand)
{
    if (client_meter_is_busy(&hand->meter, hand->config.served(hand->config.data), env_now_ns(hand->store.env))) {
        return (struct repair_ask){ hand->config.role == ROLE_GATEWAY ? GATEWAY_SLOTS_SERVING : NODE_SLOTS_SERVING, true };
    }
    return (struct repair_ask){ hand->config.role == ROLE_GATEWAY ? GATEWAY_SLOTS : NODE_SLOTS, false };
}

/* An order that makes no sense, or is one too many, lapses. */
static void ask_done(struct shard_call *call)
{
    struct repair_hand *hand = call->owner;
    struct repair_order order;
    bool answered = call->status == ERRC_OK;
    if (answered && hand->order_count < ORDERS_MAX && repair_order_decode(enc_slice(&call->call.reply), &order) == ERRC_OK) {
        order_begin(hand, &order);
    }
    hand->ask = NULL;
    shard_call_free(call);
    if (answered) {
        ask_send(hand);
    } else {
        timer_start(hand->config.executor, &hand->timer, AGAIN_MS);
    }
}

static void ask_send(struct repair_hand *hand)
{
    const struct repair_ask ask = ask_make(hand);
    hand->asked = atomic_load(&hand->leader);
    if (hand->asked == NULL) {
        timer_start(hand->config.executor, &hand->timer, AGAIN_MS);
        return;
    }
    hand->ask = leader_call(hand, RPC_REPAIR_ASK, REPAIR_ASK_MS, hand, ask_done);
    repair_ask_encode(&hand->ask->head, &ask);
    shard_call_start(hand->ask, hand->asked);
}

static void on_again(struct task *task)
{
    ask_send(container_of(task, struct repair_hand, timer.task));
}

static void on_start(struct task *task)
{
    ask_send(container_of(task, struct repair_hand, start));
}

/* ---- doors ---- */

/* That the leader is away the heartbeat says. */
static void on_call_failed(void *data, struct disk_id disk, const struct rpc_call *call)
{
    const struct repair_hand *hand = data;
    if (hand->config.shard_failed != NULL && !disk_id_is_zero(disk)) {
        hand->config.shard_failed(hand->config.data, disk, call);
    }
}

struct repair_hand *repair_hand_start(const struct repair_hand_config *config)
{
    struct repair_hand *hand = mem_zalloc(sizeof(*hand));
    const struct data_config data = data_config_default();
    hand->config = *config;
    data_store_init(&hand->store, config->executor->env, &data, NULL, NULL, NULL);
    hand->hook.suspect = on_suspect;
    hand->store.repair = &hand->hook;
    hand->store.shard_failed = on_call_failed;
    hand->store.shard_failed_data = hand;
    list_init(&hand->orders);
    hand->timer.task.run = on_again;
    hand->start.run = on_start;
    executor_post(config->executor, &hand->start);
    return hand;
}

void repair_hand_leader(struct repair_hand *hand, struct rpc_channel *leader)
{
    atomic_store(&hand->leader, leader);
}

void repair_hand_stop(struct repair_hand *hand)
{
    timer_stop(hand->config.executor, &hand->timer);
    if (hand->ask != NULL) {
        shard_call_detach(hand->ask);
        hand->ask = NULL;
    }
    while (!list_empty(&hand->orders)) {
        order_free(container_of(hand->orders.next, struct hand_order, node));
    }
}

void repair_hand_free(struct repair_hand *hand)
{
    mem_free(hand);
}
