#include "common/rpc/rpc_client.h"

#include "common/base/assert.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/rpc/rpc_client_parts.h"
#include "common/rpc/rpc_epoch.h"
#include "common/rpc/rpc_urgency.h"

#include <string.h>

#define SMALL_CONNECTIONS 1
#define BULK_CONNECTIONS  8 /* at most: another is opened only while all have a call */
#define GATHERED_CALLS_MAX 32
#define GATHERED_BYTES_MAX (512u << 10)
#define SLOTS_FIRST       16
#define CALLS_MAX 8192
#define BYTES_MAX (256u << 20)
#define CONNECT_MS 3000
#define IDLE_MS 60000
#define LEVEL_PREFETCH    11u
#define RETIRED_MAX 16 /* beyond them, nothing new is connected before one has ended */

/* ---- the end of a call ---- */

static void call_free(struct client_call *self)
{
    struct rpc_client *client = self->client;
    for (unsigned i = 0; i < self->payload_count; i++) {
        buffer_unref(self->payloads[i]);
    }
    enc_free(&self->prefix);
    mem_free(self->head);
    mem_free(self);
    client->client_calls--;
    client_settle(client);
}

/* Out of its lane or link. Of a frame that has not begun to be written nothing will be. */
void client_call_detach(struct client_call *self)
{
    struct link *link = self->link;
    list_remove(&self->node);
    self->link = NULL;
    if (link != NULL) {
        link->call_count--;
        link->long_count -= self->is_long ? 1 : 0;
        link->call_bytes -= self->bytes;
        if (self->writing && tls_stream_take_back(link->stream, &self->write)) {
            self->writing = false;
            progress_withdrawn(link, self);
        }
        link_settle(link);
    }
}

/* Finishes the caller's call; the reply, if any, is in it. */
static void call_finish(struct client_call *self, enum errc status)
{
    struct rpc_client *client = self->client;
    struct rpc_call *call = self->call;
    self->call = NULL;
    sharing_end(self, false);
    timer_stop(client->executor, &self->timer);
    client->slots[self->slot] = NULL;
    client->slots_free[client->slots_free_count++] = self->slot;
    (void)atomic_fetch_sub(&client->calls, 1);
    (void)atomic_fetch_sub(&client->bytes, self->bytes);
    rpc_call_finish(call, status);
    if (!self->writing) {
        call_free(self);
    }
}

static void call_fail(struct client_call *self, enum errc code, const char *what, const struct error *reason)
{
    struct error *e = &self->call->error;
    const char *name = rpc_method_name(self->call->method);
    const char *address = self->client->address;
    if (reason != NULL && reason->code != ERRC_OK) {
        (void)error_set(e, code, "%s of %s: %s: %s", name, address, what, reason->text);
    } else {
        (void)error_set(e, code, "%s of %s: %s", name, address, what);
    }
    call_finish(self, code);
}

static void on_written(struct tls_write *write, enum errc status)
{
    struct client_call *self = container_of(write, struct client_call, write);
    (void)status; /* the link's end tells */
    self->writing = false;
    if (self->call == NULL) {
        call_free(self);
    }
}

void client_call_reply(struct client_call *self, struct rpc_frame *frame)
{
    struct rpc_call *call = self->call;
    call->served = self->link->peer;
    call->served.us = frame->header.served_us;
    progress_answered(self->link, self);
    client_call_detach(self);
    sharing_end(self, true);
    enum errc status = (enum errc)frame->header.status;
    if (status != ERRC_OK) {
        (void)error_set(&call->error, status, "%s", frame->text);
    }
    call->reply = (struct enc){ frame->head, frame->header.head_bytes, frame->header.head_bytes };
    frame->head = NULL;
    for (unsigned i = 0; i < frame->payload_count; i++) {
        call->reply_payloads[i] = frame->payloads[i];
    }
    call->reply_payload_count = frame->payload_count;
    frame->payload_count = 0;
    call_finish(self, status);
}

static void on_deadline(struct task *task)
{
    struct client_call *self = container_of(container_of(task, struct timer, task), struct client_call, timer);
    struct rpc_client *client = self->client;
    struct link *link = self->link;
    bool silent = link != NULL && (link->received_ns < self->sent_ns || link->received_ns <= self->moved_ns);
    client_call_detach(self);
    if (link != NULL && (self->writing || self->write.started)) {
        call_fail(self, ERRC_TIMEOUT, "no response before the timeout", NULL);
    } else if (self->repeated) {
        call_fail(self, ERRC_TIMEOUT, "the connection was lost and was not restored before the timeout", NULL);
    } else {
        call_fail(self, ERRC_UNAVAILABLE, "not sent before the timeout", &client->last_error);
    }
    if (silent) {
        link->silent = true;
        link_retire(link);
    }
}

static void on_progress_tick(struct task *task)
{
    struct client_call *self = container_of(task, struct client_call, timer.task);
    if (atomic_load(&self->call->progress.is_abandoned) && !self->write.started) {
        client_call_detach(self);
        call_fail(self, ERRC_CANCELED, "abandoned before it was sent", NULL);
    } else if (progress_check(self)) {
        timer_start(self->client->executor, &self->timer, PROGRESS_TICK_MS);
    } else {
        on_deadline(task);
    }
}

/* ---- lanes ---- */

/* Raft's messages overlap without end, so they would never leave a silent link. A shard's writes end with their first time-out. */
static bool link_may_be_followed(const struct link *link)
{
    return link->state == LINK_READY && !(link->silent && link->lane == &link->client->lanes[RPC_LANE_SMALL]);
}

static struct link *link_with(struct list *links, const struct lane *lane, uint64_t order)
{
    list_for_each(node, links) {
        struct link *link = container_of(node, struct link, node);
        for (struct list *at = link->calls.next; link->lane == lane && link_may_be_followed(link) && at != &link->calls; at = at->next) {
            if (container_of(at, struct client_call, node)->call->order == order) {
                return link;
            }
        }
    }
    return NULL;
}

/* The link, old certificate or not, that has an earlier call of the order unanswered: only behind it is the order kept. */
static struct link *lane_follow(struct lane *lane, struct rpc_client *client, uint64_t order)
{
    struct link *link = order != 0 ? link_with(&lane->links, lane, order) : NULL;
    return link == NULL && order != 0 ? link_with(&client->retired, lane, order) : link;
}

static bool link_is_freer(const struct link *a, const struct link *b, const struct client_call *call)
{
    if (!call->is_long && (a->long_count == 0) != (b->long_count == 0)) {
        return a->long_count == 0;
    }
    const uint64_t load_a = a->call_bytes + a->call_count, load_b = b->call_bytes + b->call_count;
    return load_a != load_b ? load_a < load_b : a->last_call_id < b->last_call_id;
}

/* Short calls stay together on the first link that has only a few of them, so that they share packets and system calls. */
static bool link_gathers(const struct link *link, const struct client_call *call)
{
    return link->lane == &link->client->lanes[RPC_LANE_BULK] && !call->is_long && link->long_count == 0 &&
           link->call_count < GATHERED_CALLS_MAX && link->call_bytes < GATHERED_BYTES_MAX;
}

/*
 * The ready link with the least load. Equals take turns, which spreads the work over the server's loops. A lane without calls uses its
 * first link, so that the others close when they are no longer needed. Those with an older certificate than ours are retired.
 */
static struct link *lane_pick(struct lane *lane, struct rpc_client *client, const struct client_call *call)
{
    struct link *first = NULL, *best = NULL;
    bool is_busy = false;
    uint64_t generation = tls_context_generation(client->config.tls);
    for (struct list *node = lane->links.next; node != &lane->links;) {
        struct link *link = container_of(node, struct link, node);
        node = node->next;
        if (link->generation != generation || link->own_epoch != rpc_epoch()) {
            if (link->state == LINK_READY) {
                link_retire(link);
            }
        } else if (link->state == LINK_READY && link_gathers(link, call)) {
            return link;
        } else if (link->state == LINK_READY) {
            first = first != NULL ? first : link;
            if (best == NULL || link_is_freer(link, best, call)) {
                best = link;
            }
            is_busy = is_busy || link->call_count > 0;
        }
    }
    return is_busy ? best : first;
}

static bool lane_is_connecting(const struct lane *lane)
{
    list_for_each(node, &lane->links) {
        const struct link *link = container_of(node, struct link, node);
        if ((link->state == LINK_CONNECTING || link->state == LINK_GREETING) && !link->is_late) {
            return true;
        }
    }
    return false;
}

static bool can_connect(const struct rpc_client *client)
{
    return !client->destroying && client->link_total < RETIRED_MAX + client->config.small_connections + client->config.bulk_connections &&
           (client->backoff_ms == 0 || env_now_ns(client->config.env) >= client->next_try_ns);
}

bool client_is_connected(struct rpc_client *client, bool connects)
{
    const struct client_call short_call = { .is_long = false };
    struct lane *small = &client->lanes[RPC_LANE_SMALL];
    if (lane_pick(small, client, &short_call) != NULL || lane_pick(&client->lanes[RPC_LANE_BULK], client, &short_call) != NULL) {
        return true;
    }
    if (connects && !lane_is_connecting(small) && can_connect(client)) {
        link_create(client, small);
    }
    return false;
}

static void lane_fail(struct lane *lane, enum errc code, const char *what, const struct error *reason)
{
    while (!list_empty(&lane->waiting)) {
        struct client_call *call = container_of(lane->waiting.next, struct client_call, node);
        client_call_detach(call);
        call_fail(call, call->repeated && code == ERRC_UNAVAILABLE ? ERRC_TIMEOUT : code, what, reason);
    }
}

/* An older node would log every prefetch and echo as a refused call, and only the link knows the node's level. */
static void call_send(struct client_call *self, struct link *link)
{
    list_remove(&self->node);
    if ((self->call->method == RPC_NODE_SHARD_PREFETCH && link->peer_level < LEVEL_PREFETCH) ||
        (self->call->method == RPC_NODE_ECHO && link->peer_level < LEVEL_MACHINES)) {
        call_fail(self, ERRC_UNSUPPORTED, "the peer is of an older release", NULL);
        return;
    }
    link_send(link, self);
}

/* A short transfer that would wait behind long ones takes the connection for small calls. If that is not ready, it will be for the next. */
static struct link *link_past_long_calls(struct link *link, const struct client_call *call)
{
    if (call->is_long || link->long_count == 0) {
        return link;
    }
    struct rpc_client *client = link->client;
    struct lane *small = &client->lanes[RPC_LANE_SMALL];
    struct link *other = lane_pick(small, client, call);
    if (other == NULL && !lane_is_connecting(small) && can_connect(client)) {
        link_create(client, small);
    }
    return other != NULL ? other : link;
}

void lane_pump(struct lane *lane, struct rpc_client *client)
{
    while (!list_empty(&lane->waiting)) {
        struct client_call *call = container_of(lane->waiting.next, struct client_call, node);
        struct link *link = lane_follow(lane, client, call->call->order);
        if (link != NULL) {
            call_send(call, link);
            continue;
        }
        link = lane_pick(lane, client, call);
        bool wants_more = link == NULL || (link->call_count > 0 && !link_gathers(link, call) && lane->link_count < lane->links_max);
        if (wants_more && !lane_is_connecting(lane)) {
            if (can_connect(client)) {
                link_create(client, lane);
            } else if (link == NULL) {
                lane_fail(lane, ERRC_UNAVAILABLE, "no connection", &client->last_error);
            }
        }
        if (link == NULL) {
            return; /* goes on when the link is ready or has failed */
        }
        call_send(call, link_past_long_calls(link, call));
    }
}

void client_connected(struct rpc_client *client)
{
    client->backoff_ms = 0;
    error_clear(&client->last_error);
    (void)atomic_fetch_add(&client->connects, 1);
}

void client_connect_failed(struct rpc_client *client, const struct error *reason)
{
    uint64_t doubled = (uint64_t)client->backoff_ms * 2;
    uint8_t random;
    client->backoff_ms = doubled < RPC_BACKOFF_MS_MIN   ? RPC_BACKOFF_MS_MIN
                         : doubled < RPC_BACKOFF_MS_MAX ? (uint32_t)doubled
                                                        : RPC_BACKOFF_MS_MAX;
    env_random(client->config.env, &random, sizeof(random));
    uint64_t wait_ms = client->backoff_ms - (uint64_t)client->backoff_ms * random / 1024; /* up to a quarter less */
    client->next_try_ns = env_now_ns(client->config.env) + wait_ms * 1000000u;
    client->last_error = *reason;
}

/* Calls that certainly were not sent wait again; those that may be repeated do so once; the others end. */
void client_link_lost(struct rpc_client *client, struct link *link, const struct error *reason)
{
    while (!list_empty(&link->calls)) {
        struct client_call *call = container_of(list_pop(&link->calls), struct client_call, node);
        bool sent = call->write.started;
        bool once = call->info == NULL || call->info->retry == RPC_RETRY_ONCE;
        call->link = NULL;
        ASSERT(!call->writing); /* the stream has given all writes back */
        sharing_end(call, false);
        if (client->destroying) {
            call_fail(call, ERRC_CANCELED, "the client was closed", NULL);
        } else if (sent && (once || call->repeated)) {
            call_fail(call, ERRC_TIMEOUT, "the connection was lost before an answer", reason);
        } else {
            call->repeated = call->repeated || sent;
            (void)atomic_fetch_add(&client->repeats, sent ? 1 : 0);
            list_append(&link->lane->waiting, &call->node);
        }
    }
    link->call_count = 0;
    link->long_count = 0;
    link->call_bytes = 0;
}

/* ---- the beginning of a call ---- */

struct client_call *client_call_find(struct rpc_client *client, uint64_t id)
{
    uint32_t slot = (uint32_t)id;
    struct client_call *call = slot < client->slot_count ? client->slots[slot] : NULL;
    return call != NULL && call->id == id ? call : NULL;
}

uint32_t client_left_ms(struct rpc_client *client, uint64_t deadline_ns)
{
    uint64_t now = env_now_ns(client->config.env);
    uint64_t left_ms = deadline_ns > now ? (deadline_ns - now + 999999u) / 1000000u : 0;
    return left_ms < UINT32_MAX ? (uint32_t)left_ms : UINT32_MAX;
}

/* link_send() completes its header. */
enum errc client_call_frame(struct client_call *self, unsigned payload_count, struct error *e)
{
    const struct rpc_frame_parts parts = { SLICE_EMPTY, self->call->head, self->payloads, payload_count };
    enc_reset(&self->prefix);
    const enum errc rc = rpc_frame_prefix(&self->header, &parts, &self->prefix, e);
    self->parts[0] = enc_slice(&self->prefix);
    self->write = (struct tls_write){ .parts = self->parts, .count = payload_count + 2, .done = on_written };
    return rc;
}

/* The frame may outlive the caller. */
static enum errc call_copy(struct client_call *self, struct error *e)
{
    const struct rpc_call *call = self->call;
    self->header = (struct rpc_frame_header){
        .version = RPC_PROTOCOL_MAX,
        .kind = RPC_FRAME_REQUEST,
        .call_id = self->id,
        .method = call->method,
    };
    for (unsigned i = 0; i < call->payload_count; i++) {
        self->payloads[i] = buffer_ref(call->payloads[i]);
        self->parts[i + 2] = buffer_slice(call->payloads[i]);
    }
    self->payload_count = call->payload_count;
    const enum errc rc = client_call_frame(self, call->payload_count, e);
    if (rc == ERRC_OK && call->head.len > 0) {
        self->head = mem_alloc(call->head.len);
        memcpy(self->head, call->head.data, call->head.len);
        self->parts[1] = slice_of(self->head, call->head.len);
    }
    return rc;
}

static uint64_t call_bytes(const struct rpc_call *call)
{
    uint64_t bytes = call->head.len;
    for (unsigned i = 0; i < call->payload_count; i++) {
        bytes += call->payloads[i]->len;
    }
    return bytes;
}

/* OK, or why the call ends before it begins. */
static enum errc call_admit(struct rpc_client *client, const struct rpc_call *call, uint64_t bytes, struct error *e)
{
    const struct rpc_client_config *config = &client->config;
    if (client->destroying) {
        return error_set(e, ERRC_CANCELED, "the client is closed");
    }
    if (client->slot_count - client->slots_free_count >= config->calls_max ||
        (atomic_load(&client->calls) > 0 && atomic_load(&client->bytes) + bytes > config->bytes_max)) {
        return error_set(e, ERRC_LIMIT, "too many calls to %s are waiting", client->address);
    }
    if (call->progress.stall_ms == 0 && call->deadline_ns != 0 && call->deadline_ns <= env_now_ns(config->env)) {
        return error_set(e, ERRC_UNAVAILABLE, "%s to %s: the deadline had already passed", rpc_method_name(call->method), client->address);
    }
    return ERRC_OK;
}

/* A process has a client for each node, and most of them have few calls at once. */
static uint32_t slot_take(struct rpc_client *client)
{
    if (client->slots_free_count == 0) {
        const uint32_t count = client->slot_count > 0 ? 2 * client->slot_count : SLOTS_FIRST;
        client->slots = mem_realloc(client->slots, count * sizeof(struct client_call *));
        client->slots_free = mem_realloc(client->slots_free, count * sizeof(uint32_t));
        for (uint32_t slot = count; slot-- > client->slot_count;) {
            client->slots[slot] = NULL;
            client->slots_free[client->slots_free_count++] = slot;
        }
        client->slot_count = count;
    }
    return client->slots_free[--client->slots_free_count];
}

static void call_begin(struct rpc_client *client, struct rpc_call *call)
{
    uint64_t bytes = call_bytes(call);
    enum errc rc = call_admit(client, call, bytes, &call->error);
    if (rc != ERRC_OK) {
        rpc_call_finish(call, rc);
        return;
    }
    struct client_call *self = mem_zalloc(sizeof(*self));
    self->client = client;
    self->call = call;
    self->bytes = bytes;
    self->info = rpc_method_find(call->method);
    self->timer.task.run = on_deadline;
    list_init(&self->node);
    self->slot = slot_take(client);
    self->id = ++client->id_count << 32 | self->slot;
    client->slots[self->slot] = self;
    client->client_calls++;
    (void)atomic_fetch_add(&client->calls, 1);
    (void)atomic_fetch_add(&client->bytes, bytes);
    rc = call_copy(self, &call->error);
    if (rc != ERRC_OK) {
        call_finish(self, rc);
        return;
    }
    if (call->progress.stall_ms != 0) {
        self->moved_ns = env_now_ns(client->config.env);
        self->timer.task.run = on_progress_tick;
        timer_start(client->executor, &self->timer, PROGRESS_TICK_MS);
    } else if (call->deadline_ns != 0) {
        timer_start(client->executor, &self->timer, client_left_ms(client, call->deadline_ns));
    }
    struct lane *lane = &client->lanes[self->info != NULL ? self->info->lane : RPC_LANE_SMALL];
    self->is_long = lane == &client->lanes[RPC_LANE_BULK] && !rpc_urgency_is_short(call);
    list_append(&lane->waiting, &self->node);
    lane_pump(lane, client);
}

static void on_call(struct task *task)
{
    struct rpc_call *call = container_of(task, struct rpc_call, task);
    call_begin(call->service_data, call);
}

static void client_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct rpc_client *client = family_choose(container_of(channel, struct rpc_client, channel), call);
    call->service_data = client;
    call->task.run = on_call;
    executor_post(client->executor, &call->task);
}

/* ---- life ---- */

static const struct rpc_channel_vt channel_vt = { client_call };

struct rpc_client *client_of_channel(struct rpc_channel *channel)
{
    return channel != NULL && channel->vt == &channel_vt ? container_of(channel, struct rpc_client, channel) : NULL;
}

struct rpc_client *rpc_client_create(const struct rpc_client_config *config)
{
    struct rpc_client *self = mem_zalloc(sizeof(*self));
    self->channel.vt = &channel_vt;
    self->config = *config;
#define DEFAULT(field, value) self->config.field = config->field != 0 ? config->field : (value)
    DEFAULT(small_connections, SMALL_CONNECTIONS);
    DEFAULT(bulk_connections, BULK_CONNECTIONS);
    DEFAULT(calls_max, CALLS_MAX);
    DEFAULT(bytes_max, BYTES_MAX);
    DEFAULT(connect_ms, CONNECT_MS);
    DEFAULT(idle_ms, IDLE_MS);
#undef DEFAULT
    self->executor = loop_executor(config->loop);
    self->address = mem_strdup(config->address);
    self->config.address = self->address;
    self->family = config->allows_own_links ? family_create(config) : NULL;
    self->hello = rpc_hello_ours(config->cluster, config->self);
    self->lanes[RPC_LANE_SMALL].links_max = self->config.small_connections;
    self->lanes[RPC_LANE_BULK].links_max = self->config.bulk_connections;
    list_init(&self->retired);
    for (unsigned i = 0; i < RPC_LANE_COUNT; i++) {
        list_init(&self->lanes[i].waiting);
        list_init(&self->lanes[i].links);
    }
    return self;
}

struct rpc_channel *rpc_client_channel(struct rpc_client *self)
{
    return &self->channel;
}

void rpc_client_status(struct rpc_client *self, struct rpc_client_status *ret)
{
    *ret = (struct rpc_client_status){
        .calls = atomic_load(&self->calls),
        .bytes = atomic_load(&self->bytes),
        .connections = atomic_load(&self->connections),
        .connects = atomic_load(&self->connects),
        .repeats = atomic_load(&self->repeats),
    };
}

struct client_move {
    struct task task;
    struct rpc_client *client;
    char *address;
};

void client_move_now(struct rpc_client *self, char *address)
{
    mem_free(self->address);
    self->config.address = self->address = address;
    self->backoff_ms = 0;
    for (unsigned i = 0; i < RPC_LANE_COUNT; i++) {
        struct list *links = &self->lanes[i].links;
        for (struct list *node = links->next; node != links;) {
            struct link *link = container_of(node, struct link, node);
            node = node->next;
            if (link->state == LINK_READY) {
                link_retire(link);
            } else {
                link_abandon(link);
            }
        }
    }
}

static void on_move(struct task *task)
{
    struct client_move *move = container_of(task, struct client_move, task);
    client_move_now(move->client, move->address);
    mem_free(move);
}

void rpc_client_move(struct rpc_client *self, const char *address)
{
    if (self->family != NULL) {
        family_move(self->family, address);
    }
    struct client_move *move = mem_alloc(sizeof(*move));
    *move = (struct client_move){ .task.run = on_move, .client = self, .address = mem_strdup(address) };
    executor_post(self->executor, &move->task);
}

static void on_peer_back(struct task *task)
{
    struct client_move *news = container_of(task, struct client_move, task);
    news->client->backoff_ms = 0;
    for (unsigned i = 0; i < RPC_LANE_COUNT; i++) {
        list_for_each(node, &news->client->lanes[i].links) {
            struct link *link = container_of(node, struct link, node);
            if (link->is_late) { /* the peer may have restarted since it accepted this one */
                link_abandon(link);
            }
        }
    }
    mem_free(news);
}

void rpc_client_peer_is_back(struct rpc_client *self)
{
    struct client_move *news = mem_alloc(sizeof(*news));
    *news = (struct client_move){ .task.run = on_peer_back, .client = self };
    executor_post(self->executor, &news->task);
}

void client_settle(struct rpc_client *self)
{
    if (!self->destroying || self->link_total > 0 || self->client_calls > 0) {
        return;
    }
    void (*destroyed)(void *data) = self->destroyed;
    void *data = self->destroyed_data;
    if (self->config.allows_own_links) {
        family_destroy(self->family);
    }
    mem_free(self->slots);
    mem_free(self->slots_free);
    mem_free(self->address);
    mem_free(self);
    if (destroyed != NULL) {
        destroyed(data);
    }
}

static void links_close(struct list *links)
{
    list_for_each(node, links) {
        tls_stream_close(container_of(node, struct link, node)->stream);
    }
}

static void on_destroy(struct task *task)
{
    struct rpc_client *self = container_of(task, struct rpc_client, destroy_task);
    self->client_calls++; /* keeps us until the last line */
    self->destroying = true;
    for (unsigned i = 0; i < RPC_LANE_COUNT; i++) {
        lane_fail(&self->lanes[i], ERRC_CANCELED, "the client was closed", NULL);
        links_close(&self->lanes[i].links);
    }
    links_close(&self->retired);
    self->client_calls--;
    client_settle(self);
}

void rpc_client_destroy(struct rpc_client *self, void (*destroyed)(void *data), void *data)
{
    self->destroyed = destroyed;
    self->destroyed_data = data;
    self->destroy_task.run = on_destroy;
    executor_post(self->executor, &self->destroy_task);
}
