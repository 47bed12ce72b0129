#include "upkeep/repair_crew.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "upkeep/rebuild_load.h"

#define MS_NS         UINT64_C(1000000)
#define TICK_MS       250
#define AGAIN_MS      1000 /* a worker that was answered and does not ask again within this is gone */
#define REST_MS_FIRST 2000
#define REST_MS_NODES 30000  /* the first of all storage nodes */
#define REST_MS_MAX   600000 /* far longer than an attempt takes to fail: its disks do nothing else meanwhile */

struct rest {
    uint64_t until_ns;
    uint32_t last_ms; /* the next one is twice as long; 0: it is a first one */
};

struct crew_member {
    struct repair_crew_worker worker; /* its slots: as it said */
    struct rpc_call *ask;             /* that waits for work */
    uint64_t since_ns;                /* when that came, or was answered; 0: it is gone */
    bool serves;                      /* clients, as it said */
    struct rest rest;
};

struct repair_crew {
    struct rpc_channel channel;
    struct repair_crew_config config;
    struct executor *executor;
    void (*on_grown)(void *data);
    void *data;
    struct crew_member members[REPAIR_CREW_MAX]; /* the first is this process */
    unsigned member_count;
    struct rest nodes_rest; /* of all storage nodes */
    struct list seeking;
    struct repair_seat *granted[REPAIR_LEASES_MAX];
    uint64_t lease_count;
    struct timer timer;
    bool ticks, dismissed;
};

static uint64_t now_of(const struct repair_crew *crew)
{
    return env_now_ns(crew->executor->env);
}

static void tick_want(struct repair_crew *crew)
{
    if (!crew->ticks) {
        crew->ticks = true;
        timer_start(crew->executor, &crew->timer, TICK_MS);
    }
}

/* ---- workers ---- */

static bool member_lives(const struct crew_member *member, uint64_t now_ns)
{
    return member->ask != NULL || (member->since_ns != 0 && now_ns - member->since_ns < AGAIN_MS * MS_NS);
}

static unsigned member_slots(const struct repair_crew *crew, const struct crew_member *member, uint64_t now_ns)
{
    bool rests = now_ns < member->rest.until_ns || (member->worker.role == ROLE_STORAGE_NODE && now_ns < crew->nodes_rest.until_ns);
    return member_lives(member, now_ns) && !rests ? member->worker.slots : 0;
}

static struct crew_member *member_find(struct repair_crew *crew, struct node_id node)
{
    for (unsigned i = 1; i < crew->member_count; i++) {
        if (node_id_equal(crew->members[i].worker.node, node)) {
            return &crew->members[i];
        }
    }
    return NULL;
}

/* Where all places are in use, that of one who is gone. NULL: nobody is. */
static struct crew_member *member_add(struct repair_crew *crew, const struct rpc_peer *peer)
{
    struct crew_member *member = crew->member_count < REPAIR_CREW_MAX ? &crew->members[crew->member_count++] : NULL;
    for (unsigned i = 1; member == NULL && i < crew->member_count; i++) {
        member = !member_lives(&crew->members[i], now_of(crew)) && crew->members[i].worker.under_way == 0 ? &crew->members[i] : NULL;
    }
    if (member != NULL) {
        *member = (struct crew_member){ .worker = { .node = peer->node, .role = peer->role } };
    }
    return member;
}

static void member_answer(struct repair_crew *crew, struct crew_member *member, struct slice order)
{
    struct rpc_call *call = member->ask;
    if (call != NULL) {
        member->ask = NULL;
        member->since_ns = now_of(crew);
        enc_raw(&call->reply, order.data, order.len);
        rpc_call_finish(call, ERRC_OK);
    }
}

/* Several failures at one time are one. */
static void rest_begin(struct rest *rest, uint32_t first_ms, uint64_t now_ns)
{
    if (now_ns >= rest->until_ns) {
        bool again = rest->last_ms > 0 && now_ns - rest->until_ns < REST_MS_MAX * MS_NS;
        rest->last_ms = !again ? first_ms : 2 * rest->last_ms < REST_MS_MAX ? 2 * rest->last_ms : REST_MS_MAX;
        rest->until_ns = now_ns + rest->last_ms * MS_NS;
    }
}

/* ---- seats ---- */

static bool has_failed(const struct repair_seat *seat, const struct crew_member *member)
{
    bool failed = seat->failed_count == REPAIR_WORKER_TRIES;
    for (unsigned i = 0; i < seat->failed_count; i++) {
        failed = failed || node_id_equal(seat->failed[i], member->worker.node);
    }
    return failed;
}

/* NULL: it waits for one who is busy. A gateway's time is its clients': of two alike the storage node is taken. */
static struct crew_member *seat_choose(struct repair_crew *crew, const struct repair_seat *seat, bool lends)
{
    uint64_t now_ns = now_of(crew);
    struct crew_member *best = NULL;
    unsigned best_cost = UINT32_MAX;
    bool any = false;
    for (unsigned i = 1; lends && i < crew->member_count; i++) {
        struct crew_member *member = &crew->members[i];
        unsigned slots = has_failed(seat, member) ? 0 : member_slots(crew, member, now_ns);
        any = any || slots > 0;
        if (member->worker.under_way < slots) {
            unsigned cost =
                2 * rebuild_claim_cost(seat->claim, member->worker.node, member->worker.under_way) + (member->worker.role == ROLE_GATEWAY);
            best = cost < best_cost ? member : best;
            best_cost = cost < best_cost ? cost : best_cost;
        }
    }
    return !any && crew->members[0].worker.under_way == 0 ? &crew->members[0] : best;
}

static void seat_grant(struct repair_crew *crew, struct repair_seat *seat, struct crew_member *member, uint64_t term)
{
    unsigned place = 0;
    while (crew->granted[place] != NULL) {
        place++;
        ASSERT(place < REPAIR_LEASES_MAX);
    }
    crew->granted[place] = seat;
    list_remove(&seat->node);
    member->worker.under_way++;
    seat->state = SEAT_GRANTED;
    seat->member = member;
    seat->worker = member->worker.node;
    seat->role = member->worker.role;
    seat->place = (uint8_t)place;
    seat->lease = (struct repair_lease){ term, term > 0 ? ++crew->lease_count : 0 };
    seat->granted_ns = now_of(crew);
    seat->on_granted(seat);
}

static void seats_grant(struct repair_crew *crew)
{
    uint64_t term = list_empty(&crew->seeking) ? 0 : crew->config.term(crew->config.data);
    for (struct list *node = crew->seeking.next; node != &crew->seeking;) {
        struct repair_seat *seat = container_of(node, struct repair_seat, node);
        struct crew_member *member = seat_choose(crew, seat, term > 0);
        node = node->next;
        if (member != NULL) {
            seat_grant(crew, seat, member, term);
        }
    }
}

/* One order with each answer; the oldest first. */
static void order_deliver(struct repair_crew *crew, struct crew_member *member)
{
    struct repair_seat *next = NULL;
    for (unsigned i = 0; member->ask != NULL && i < REPAIR_LEASES_MAX; i++) {
        struct repair_seat *seat = crew->granted[i];
        if (seat != NULL && seat->member == member && seat->state == SEAT_ORDERED && (next == NULL || seat->heard_ns < next->heard_ns)) {
            next = seat;
        }
    }
    if (next != NULL) {
        next->state = SEAT_TAKEN;
        member_answer(crew, member, enc_slice(&next->order));
    }
}

static bool seat_lapsed(const struct repair_seat *seat, uint64_t now_ns)
{
    bool ordered = seat->state == SEAT_ORDERED || seat->state == SEAT_TAKEN;
    return ordered && (now_ns - seat->heard_ns > REPAIR_LEASE_MS * MS_NS || now_ns - seat->granted_ns > REPAIR_LEASE_MS_MAX * MS_NS);
}

static void on_tick(struct task *task)
{
    struct repair_crew *crew = container_of(task, struct repair_crew, timer.task);
    uint64_t now_ns = now_of(crew);
    bool more = false;
    crew->ticks = false;
    for (unsigned i = 0; i < crew->member_count; i++) {
        struct crew_member *member = &crew->members[i];
        if (now_ns - member->since_ns >= REPAIR_ASK_MS * MS_NS) {
            member_answer(crew, member, SLICE_EMPTY);
        }
        more = more || member->ask != NULL || member->worker.under_way > 0;
    }
    for (unsigned i = 0; i < REPAIR_LEASES_MAX; i++) {
        struct repair_seat *seat = crew->granted[i];
        if (seat != NULL && seat->heard_ns <= now_ns && seat_lapsed(seat, now_ns)) {
            member_answer(crew, seat->member, SLICE_EMPTY);
            seat->member->since_ns = 0; /* until it asks again */
            seat->on_ended(seat, NULL);
        }
    }
    seats_grant(crew);
    if (more || !list_empty(&crew->seeking)) {
        tick_want(crew);
    }
}

/* ---- calls ---- */

/* OK: the call is kept. */
static enum errc ask_take(struct repair_crew *crew, struct rpc_call *call)
{
    struct repair_ask ask;
    if (repair_ask_decode(call->head, &ask) != ERRC_OK) {
        return error_set(&call->error, ERRC_CORRUPT, "the request for work is malformed");
    }
    struct crew_member *member = member_find(crew, call->peer->node);
    member = member != NULL ? member : member_add(crew, call->peer);
    if (member == NULL) {
        return error_set(&call->error, ERRC_LIMIT, "%d repair workers are already active", REPAIR_CREW_MAX);
    }
    bool grown = ask.slots > member_slots(crew, member, now_of(crew));
    member_answer(crew, member, SLICE_EMPTY); /* one that it gave up, or of its life before */
    member->ask = call;
    member->since_ns = now_of(crew);
    member->worker.slots = ask.slots;
    member->serves = ask.serves;
    order_deliver(crew, member);
    tick_want(crew);
    if (grown) {
        seats_grant(crew);
        crew->on_grown(crew->data);
    }
    return ERRC_OK;
}

static enum errc report_take(struct repair_crew *crew, struct rpc_call *call)
{
    struct repair_report report;
    if (repair_report_decode(call->head, &report) != ERRC_OK) {
        return error_set(&call->error, ERRC_CORRUPT, "the report is malformed");
    }
    for (unsigned i = 0; i < REPAIR_LEASES_MAX; i++) {
        struct repair_seat *seat = crew->granted[i];
        if (seat == NULL || seat->state != SEAT_TAKEN || !repair_lease_equal(seat->lease, report.lease) ||
            !node_id_equal(seat->worker, call->peer->node)) {
            continue;
        }
        seat->heard_ns = now_of(crew);
        if (report.ended) {
            seat->on_ended(seat, &report);
        }
        return ERRC_OK;
    }
    return error_set(&call->error, ERRC_NOT_FOUND, "the lease has expired");
}

static void call_run(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    struct repair_crew *crew = call->service_data;
    if (crew->dismissed || call->peer == NULL) {
        rpc_call_finish(call, error_set(&call->error, ERRC_UNAVAILABLE, "this process does not assign repair work"));
    } else if (call->method == RPC_REPAIR_REPORT) {
        rpc_call_finish(call, report_take(crew, call));
    } else if (ask_take(crew, call) != ERRC_OK) {
        rpc_call_finish(call, call->error.code);
    }
}

static void on_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct repair_crew *crew = container_of(channel, struct repair_crew, channel);
    call->service_data = crew;
    call->task.run = call_run;
    executor_post(crew->executor, &call->task);
}

/* ---- doors ---- */

struct repair_crew *repair_crew_new(const struct repair_crew_config *config, struct executor *executor, void (*on_grown)(void *data),
                                    void *data)
{
    static const struct rpc_channel_vt vt = { on_call };
    struct repair_crew *crew = mem_zalloc(sizeof(*crew));
    crew->channel.vt = &vt;
    crew->config = *config;
    crew->executor = executor;
    crew->on_grown = on_grown;
    crew->data = data;
    crew->members[crew->member_count++].worker = (struct repair_crew_worker){ .node = config->self, .role = ROLE_METADATA, .slots = 1 };
    list_init(&crew->seeking);
    crew->timer.task.run = on_tick;
    return crew;
}

struct rpc_channel *repair_crew_channel(struct repair_crew *crew)
{
    return &crew->channel;
}

void repair_crew_dismiss(struct repair_crew *crew)
{
    crew->dismissed = true;
    for (unsigned i = 1; i < crew->member_count; i++) {
        member_answer(crew, &crew->members[i], SLICE_EMPTY);
        crew->members[i].since_ns = 0;
    }
}

void repair_crew_free(struct repair_crew *crew)
{
    ASSERT(list_empty(&crew->seeking));
    repair_crew_dismiss(crew);
    timer_stop(crew->executor, &crew->timer);
    mem_free(crew);
}

void repair_crew_seek(struct repair_crew *crew, struct repair_seat *seat)
{
    ASSERT(seat->state == SEAT_NONE);
    seat->state = SEAT_SEEKING;
    (seat->failed_count > 0 ? list_prepend : list_append)(&crew->seeking, &seat->node);
    tick_want(crew);
    seats_grant(crew);
}

static void addresses_fill(const struct repair_crew *crew, struct repair_place *places, uint32_t count,
                           char addresses[CODE_SHARDS_MAX][CLUSTER_ADDRESS_BYTES_MAX + 1])
{
    for (uint32_t i = 0; i < count; i++) {
        if (!node_id_is_zero(places[i].node)) {
            crew->config.address(crew->config.data, places[i].node, addresses[i]);
            places[i].address = slice_str(addresses[i]);
        }
    }
}

bool repair_crew_serves_clients(const struct repair_crew *crew)
{
    bool served = false;
    for (unsigned i = 1; i < crew->member_count && !served; i++) {
        served = crew->members[i].serves && member_lives(&crew->members[i], now_of(crew));
    }
    return served;
}

void repair_crew_order(struct repair_crew *crew, struct repair_seat *seat, const struct repair_order *order)
{
    char addresses[2][CODE_SHARDS_MAX][CLUSTER_ADDRESS_BYTES_MAX + 1];
    struct repair_order whole = *order;
    ASSERT(seat->state == SEAT_GRANTED && seat->member != &crew->members[0]);
    addresses_fill(crew, whole.sources, whole.source_count, addresses[0]);
    addresses_fill(crew, whole.places, whole.place_count, addresses[1]);
    whole.no_clients = !repair_crew_serves_clients(crew);
    repair_order_encode(&seat->order, &whole);
    seat->state = SEAT_ORDERED;
    seat->heard_ns = now_of(crew);
    order_deliver(crew, seat->member);
}

void repair_crew_credit(struct repair_crew *crew, struct repair_seat *seat, uint64_t bytes_written)
{
    unsigned failed_nodes = 0;
    seat->member->worker.extents++;
    seat->member->worker.bytes_written += bytes_written;
    seat->member->rest.last_ms = 0;
    for (unsigned i = 0; i < seat->failed_count; i++) {
        struct crew_member *member = member_find(crew, seat->failed[i]);
        if (member != NULL) {
            rest_begin(&member->rest, REST_MS_FIRST, now_of(crew));
            failed_nodes += member->worker.role == ROLE_STORAGE_NODE;
        }
    }
    if (failed_nodes == REPAIR_WORKER_TRIES) {
        rest_begin(&crew->nodes_rest, REST_MS_NODES, now_of(crew));
    }
}

void repair_crew_debit(struct repair_seat *seat)
{
    seat->member->worker.failed++;
    if (seat->failed_count < REPAIR_WORKER_TRIES) {
        seat->failed[seat->failed_count++] = seat->worker;
    }
}

void repair_crew_leave(struct repair_crew *crew, struct repair_seat *seat)
{
    if (seat->state == SEAT_SEEKING) {
        list_remove(&seat->node);
    } else if (seat->state != SEAT_NONE) {
        crew->granted[seat->place] = NULL;
        seat->member->worker.under_way--;
    }
    seat->state = SEAT_NONE;
    seat->member = NULL;
    enc_free(&seat->order);
    seats_grant(crew);
}

unsigned repair_crew_slots(const struct repair_crew *crew)
{
    uint64_t now_ns = now_of(crew);
    unsigned slots = 0;
    for (unsigned i = 1; i < crew->member_count; i++) {
        slots += member_slots(crew, &crew->members[i], now_ns);
    }
    return slots > 0 && crew->config.term(crew->config.data) > 0 ? slots : 0;
}

unsigned repair_crew_workers(const struct repair_crew *crew, struct repair_crew_worker ret_workers[REPAIR_CREW_MAX])
{
    bool shared = repair_crew_slots(crew) > 0;
    for (unsigned i = 0; i < crew->member_count; i++) {
        ret_workers[i] = crew->members[i].worker;
        ret_workers[i].slots = i == 0 ? !shared : shared ? member_slots(crew, &crew->members[i], now_of(crew)) : 0;
    }
    return crew->member_count;
}
