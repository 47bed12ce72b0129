#include "upkeep/repair_crew.h"

#include "common/base/assert.h"
#include "common/base/cluster_size.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "upkeep/rebuild_load.h"

#define MS_NS         UINT64_C(1000000)
#define TICK_MS       250
#define AGAIN_MS      1000 /* a worker that was answered and does not ask again within this is gone */
#define REST_MS_FIRST 2000
#define REST_MS_NODES 30000  /* the first of all storage nodes */
#define REST_MS_MAX   600000 /* far longer than an attempt takes to fail: its disks do nothing else meanwhile */

#define MEMBERS_MAX   (2 * CLUSTER_PROCESSES_MAX) /* including those that are gone */
#define CHOICES_MAX   32                          /* free workers of each kind that are compared for a seat, besides the extent's nodes */
#define SERVING_SHARE 40                          /* the cluster is busy with clients if one worker in so many is */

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
    struct list seats; /* granted */

    /* what member_recount() has added to the sums of its kind */
    struct list free_node;
    unsigned counted_slots;
    bool counts_as_alive, counts_as_serving;
};

struct member_entry {
    struct node_id node;
    struct crew_member *member;
};

/* Sums over the storage nodes or the gateways, so that no step for an extent looks at all workers. */
struct crew_kind {
    struct list free; /* members that take another seat */
    unsigned slots, alive_count, serving_count;
    struct rest rest; /* of all of them */
};

struct repair_crew {
    struct rpc_channel channel;
    struct repair_crew_config config;
    struct executor *executor;
    void (*on_grown)(void *data);
    void *data;
    struct rebuild_load *load;
    struct crew_member self;
    struct id_table members; /* the others, as member_entry */
    struct crew_kind nodes, gateways;
    struct list seeking; /* those at which a worker has failed come first */
    struct permit_places permits;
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

static bool is_node(const struct crew_member *member)
{
    return member->worker.role == ROLE_STORAGE_NODE;
}

/* After each change of the member, and at each tick for what time changes. */
static void member_recount(struct repair_crew *crew, struct crew_member *member)
{
    struct crew_kind *kind = is_node(member) ? &crew->nodes : &crew->gateways;
    const uint64_t now_ns = now_of(crew);
    const bool lives = member_lives(member, now_ns);
    const bool serves = lives && member->serves;
    const unsigned slots = lives && now_ns >= member->rest.until_ns ? member->worker.slots : 0;
    if (is_node(member) && serves != member->counts_as_serving) {
        rebuild_load_node_serving(crew->load, member->worker.node, serves);
    }
    kind->slots = kind->slots - member->counted_slots + slots;
    kind->alive_count = kind->alive_count - member->counts_as_alive + lives;
    kind->serving_count = kind->serving_count - member->counts_as_serving + serves;
    member->counted_slots = slots;
    member->counts_as_alive = lives;
    member->counts_as_serving = serves;
    if (member->worker.under_way >= slots) {
        list_remove(&member->free_node);
    } else if (list_empty(&member->free_node)) {
        list_append(&kind->free, &member->free_node);
    }
}

static unsigned kind_slots(const struct repair_crew *crew, const struct crew_kind *kind)
{
    return now_of(crew) >= kind->rest.until_ns ? kind->slots : 0;
}

/* `member` may be NULL. */
static unsigned member_slots(const struct repair_crew *crew, const struct crew_member *member)
{
    return member != NULL && kind_slots(crew, is_node(member) ? &crew->nodes : &crew->gateways) > 0 ? member->counted_slots : 0;
}

static struct crew_member *member_at(const struct repair_crew *crew, uint32_t index)
{
    return ((const struct member_entry *)id_table_at(&crew->members, index))->member;
}

static struct crew_member *member_find(const struct repair_crew *crew, struct node_id node)
{
    const struct member_entry *entry = id_table_find(&crew->members, node.bytes);
    return entry != NULL ? entry->member : NULL;
}

static void member_init(struct crew_member *member, struct node_id node, uint8_t role)
{
    *member = (struct crew_member){ .worker = { .node = node, .role = role } };
    list_init(&member->seats);
    list_init(&member->free_node);
}

static void members_forget_gone(struct repair_crew *crew)
{
    for (uint32_t i = crew->members.count; i-- > 0;) {
        struct crew_member *member = member_at(crew, i);
        if (!member->counts_as_alive && member->worker.under_way == 0) {
            id_table_remove(&crew->members, member->worker.node.bytes);
            mem_free(member);
        }
    }
}

/* NULL: there are too many. */
static struct crew_member *member_add(struct repair_crew *crew, const struct rpc_peer *peer)
{
    if (crew->members.count == MEMBERS_MAX) {
        members_forget_gone(crew);
    }
    if (crew->members.count == MEMBERS_MAX) {
        return NULL;
    }
    struct member_entry *entry = id_table_put(&crew->members, peer->node.bytes, sizeof(*entry));
    entry->member = mem_alloc(sizeof(*entry->member));
    member_init(entry->member, peer->node, peer->role);
    return entry->member;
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
    bool failed = false;
    for (unsigned i = 0; i < seat->failed_count; i++) {
        failed = failed || node_id_equal(seat->failed[i], member->worker.node);
    }
    return failed;
}

struct choice {
    const struct repair_seat *seat;
    struct crew_member *member;
    unsigned cost;
};

/* A gateway's time is its clients': of two alike the storage node is taken. */
static void choice_offer(struct choice *choice, struct crew_member *member)
{
    const unsigned cost = 2 * rebuild_claim_cost(choice->seat->claim, member->worker.node, member->worker.under_way) + !is_node(member);
    if (cost < choice->cost && !has_failed(choice->seat, member)) {
        choice->member = member;
        choice->cost = cost;
    }
}

/* The next seat is offered the members that follow these. */
static void choice_offer_free(struct choice *choice, struct crew_kind *kind)
{
    struct list *node = kind->free.next;
    for (unsigned i = 0; i < CHOICES_MAX && node != &kind->free; i++, node = node->next) {
        choice_offer(choice, container_of(node, struct crew_member, free_node));
    }
    if (node != &kind->free) {
        list_remove(&kind->free);
        list_append(node, &kind->free);
    }
}

/* Whether some other process could take the seat, now or when it has a free slot. */
static bool seat_has_takers(const struct repair_crew *crew, const struct repair_seat *seat)
{
    unsigned failed_slots = 0;
    for (unsigned i = 0; i < seat->failed_count; i++) {
        failed_slots += member_slots(crew, member_find(crew, seat->failed[i]));
    }
    return seat->failed_count < REPAIR_WORKER_TRIES && kind_slots(crew, &crew->nodes) + kind_slots(crew, &crew->gateways) > failed_slots;
}

/* NULL: it waits for one who is busy. */
static struct crew_member *seat_choose(struct repair_crew *crew, const struct repair_seat *seat, bool lends)
{
    if (!lends || !seat_has_takers(crew, seat)) {
        return crew->self.worker.under_way == 0 ? &crew->self : NULL;
    }
    struct choice choice = { .seat = seat, .cost = UINT32_MAX };
    struct node_id nodes[2 * CODE_SHARDS_MAX];
    if (kind_slots(crew, &crew->nodes) > 0) {
        choice_offer_free(&choice, &crew->nodes);
    }
    choice_offer_free(&choice, &crew->gateways);
    for (unsigned i = rebuild_claim_nodes(seat->claim, nodes); i-- > 0;) {
        struct crew_member *member = member_find(crew, nodes[i]);
        if (member != NULL && member->worker.under_way < member_slots(crew, member)) {
            choice_offer(&choice, member);
        }
    }
    return choice.member;
}

static void seat_grant(struct repair_crew *crew, struct repair_seat *seat, struct crew_member *member, uint64_t term)
{
    list_remove(&seat->node);
    list_append(&member->seats, &seat->node);
    member->worker.under_way++;
    member_recount(crew, member);
    seat->state = SEAT_GRANTED;
    seat->member = member;
    seat->worker = member->worker.node;
    seat->role = member->worker.role;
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
        } else if (seat->failed_count == 0) {
            return; /* nobody is free */
        }
    }
}

/* One order with each answer; the oldest first. */
static void order_deliver(struct repair_crew *crew, struct crew_member *member)
{
    struct repair_seat *next = NULL;
    list_for_each(node, &member->seats)
    {
        struct repair_seat *seat = container_of(node, struct repair_seat, node);
        if (member->ask != NULL && seat->state == SEAT_ORDERED && (next == NULL || seat->heard_ns < next->heard_ns)) {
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

static struct repair_seat *lapsed_find(const struct crew_member *member, uint64_t now_ns)
{
    list_for_each(node, &member->seats)
    {
        struct repair_seat *seat = container_of(node, struct repair_seat, node);
        if (seat->heard_ns <= now_ns && seat_lapsed(seat, now_ns)) {
            return seat;
        }
    }
    return NULL;
}

/* It gets nothing until it asks again. */
static void member_drop(struct repair_crew *crew, struct crew_member *member)
{
    member_answer(crew, member, SLICE_EMPTY);
    member->since_ns = 0;
    member_recount(crew, member);
}

static void member_tick(struct repair_crew *crew, struct crew_member *member)
{
    const uint64_t now_ns = now_of(crew);
    if (now_ns - member->since_ns >= REPAIR_ASK_MS * MS_NS) {
        member_answer(crew, member, SLICE_EMPTY);
    }
    member_recount(crew, member);
    for (struct repair_seat *seat = lapsed_find(member, now_ns); seat != NULL; seat = lapsed_find(member, now_ns)) {
        member_drop(crew, member);
        seat->on_ended(seat, NULL);
    }
}

static void on_tick(struct task *task)
{
    struct repair_crew *crew = container_of(task, struct repair_crew, timer.task);
    bool more = false;
    crew->ticks = false;
    for (uint32_t i = 0; i < crew->members.count; i++) {
        struct crew_member *member = member_at(crew, i);
        member_tick(crew, member);
        more = more || member->counts_as_alive || member->worker.under_way > 0;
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
        return error_set(&call->error, ERRC_LIMIT, "%d repair workers are already active", MEMBERS_MAX);
    }
    bool grown = ask.slots > member_slots(crew, member);
    member_answer(crew, member, SLICE_EMPTY); /* one that it gave up, or of its life before */
    member->ask = call;
    member->since_ns = now_of(crew);
    member->worker.slots = ask.slots;
    member->serves = ask.serves;
    member_recount(crew, member);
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
    const struct crew_member *member = member_find(crew, call->peer->node);
    if (member == NULL) {
        return error_set(&call->error, ERRC_NOT_FOUND, "the lease has expired");
    }
    list_for_each(node, &member->seats)
    {
        struct repair_seat *seat = container_of(node, struct repair_seat, node);
        if (seat->state != SEAT_TAKEN || !repair_lease_equal(seat->lease, report.lease)) {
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

struct repair_crew *repair_crew_new(const struct repair_crew_config *config, struct executor *executor, struct rebuild_load *load,
                                    void (*on_grown)(void *data), void *data)
{
    static const struct rpc_channel_vt vt = { on_call };
    struct repair_crew *crew = mem_zalloc(sizeof(*crew));
    crew->channel.vt = &vt;
    crew->config = *config;
    crew->executor = executor;
    crew->on_grown = on_grown;
    crew->data = data;
    crew->load = load;
    member_init(&crew->self, config->self, ROLE_METADATA);
    list_init(&crew->nodes.free);
    list_init(&crew->gateways.free);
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
    for (uint32_t i = 0; i < crew->members.count; i++) {
        member_drop(crew, member_at(crew, i));
    }
}

void repair_crew_free(struct repair_crew *crew)
{
    ASSERT(list_empty(&crew->seeking));
    repair_crew_dismiss(crew);
    timer_stop(crew->executor, &crew->timer);
    members_forget_gone(crew);
    id_table_free(&crew->members);
    permit_places_done(&crew->permits);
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

bool repair_crew_permit(struct repair_crew *crew, struct repair_seat *seat, struct node_id node, bool is_needed, uint8_t *ret_place)
{
    ASSERT(seat->state == SEAT_GRANTED && seat->permit_count < CODE_SHARDS_MAX);
    if (!permit_places_take(&crew->permits, node, is_needed, &seat->permits[seat->permit_count])) {
        return false;
    }
    *ret_place = seat->permits[seat->permit_count++].place;
    return true;
}

bool repair_crew_serves_clients(const struct repair_crew *crew)
{
    const unsigned serving_count = crew->nodes.serving_count + crew->gateways.serving_count;
    return serving_count > 0 && serving_count * SERVING_SHARE >= crew->nodes.alive_count + crew->gateways.alive_count;
}

static bool seat_meets_clients(const struct repair_crew *crew, const struct repair_seat *seat)
{
    struct node_id nodes[2 * CODE_SHARDS_MAX];
    for (unsigned i = rebuild_claim_nodes(seat->claim, nodes); i-- > 0;) {
        const struct crew_member *member = member_find(crew, nodes[i]);
        if (member != NULL && member->counts_as_serving) {
            return true;
        }
    }
    return seat->member->counts_as_serving || repair_crew_serves_clients(crew);
}

void repair_crew_order(struct repair_crew *crew, struct repair_seat *seat, const struct repair_order *order)
{
    char addresses[2][CODE_SHARDS_MAX][CLUSTER_ADDRESS_BYTES_MAX + 1];
    struct repair_order whole = *order;
    ASSERT(seat->state == SEAT_GRANTED && seat->member != &crew->self);
    addresses_fill(crew, whole.sources, whole.source_count, addresses[0]);
    addresses_fill(crew, whole.places, whole.place_count, addresses[1]);
    whole.no_clients = !seat_meets_clients(crew, seat);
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
            member_recount(crew, member);
            failed_nodes += is_node(member);
        }
    }
    if (failed_nodes == REPAIR_WORKER_TRIES) {
        rest_begin(&crew->nodes.rest, REST_MS_NODES, now_of(crew));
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
    if (seat->state != SEAT_NONE) {
        list_remove(&seat->node);
    }
    if (seat->member != NULL) {
        seat->member->worker.under_way--;
        member_recount(crew, seat->member);
    }
    while (seat->permit_count > 0) {
        permit_places_give(&crew->permits, seat->permits[--seat->permit_count]);
    }
    seat->state = SEAT_NONE;
    seat->member = NULL;
    enc_free(&seat->order);
    seats_grant(crew);
}

unsigned repair_crew_slots(const struct repair_crew *crew)
{
    const unsigned slots = kind_slots(crew, &crew->nodes) + kind_slots(crew, &crew->gateways);
    return slots > 0 && crew->config.term(crew->config.data) > 0 ? slots : 0;
}

unsigned repair_crew_workers(const struct repair_crew *crew, struct repair_crew_worker **ret_workers)
{
    const bool shared = repair_crew_slots(crew) > 0;
    struct repair_crew_worker *workers = mem_alloc((crew->members.count + 1) * sizeof(*workers));
    workers[0] = crew->self.worker;
    workers[0].slots = !shared;
    for (uint32_t i = 0; i < crew->members.count; i++) {
        workers[i + 1] = member_at(crew, i)->worker;
        workers[i + 1].slots = shared ? member_slots(crew, member_at(crew, i)) : 0;
    }
    *ret_workers = workers;
    return crew->members.count + 1;
}
