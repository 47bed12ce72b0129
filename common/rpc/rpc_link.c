/*
 * One connection of a client: connect, handshake, who is there, HELLO, then calls.
 */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/rpc/rpc_client_parts.h"
#include "common/rpc/rpc_epoch.h"
#include "common/rpc/rpc_urgency.h"

#include <stdio.h>
#include <string.h>

#define REFUSAL_LOG_NS UINT64_C(60000000000)
#define TCP_ONLY_NS    UINT64_C(60000000000)
#define TIMEOUTS_MAX   3 /* of one handshake; together they come close to the server's limit */

static void link_fail(struct link *self, const struct error *reason)
{
    if (self->reason.code == ERRC_OK) {
        self->reason = *reason;
    }
    if (self->stream != NULL) {
        tls_stream_close(self->stream);
    }
}

void link_retire(struct link *self)
{
    if (!self->retired) {
        self->retired = true;
        self->lane->link_count--;
        list_remove(&self->node);
        list_append(&self->client->retired, &self->node);
    }
    link_settle(self);
}

void link_abandon(struct link *self)
{
    self->is_late = true;
    self->has_verdict = true;
    tls_stream_close(self->stream);
}

/* A call that has ended here must not begin there when the network is back: it may have been done elsewhere since. */
void link_settle(struct link *self)
{
    if (!self->retired || self->call_count > 0 || self->stream == NULL) {
        return;
    }
    if (self->silent) {
        tls_stream_reset(self->stream);
    } else {
        tls_stream_finish(self->stream);
    }
}

/* Any process of our user can take the name of a Unix socket, so after a failure there the port gets its turn. If that fails too, the
 * peer is down, and its socket may work when it is back. Returns whether TCP is next. */
static bool route_switch(struct link *self)
{
    const bool was_local = tls_stream_is_local(self->stream);
    self->client->tcp_until_ns = was_local ? env_now_ns(self->client->config.env) + TCP_ONLY_NS : 0;
    return was_local;
}

/* ---- HELLO ---- */

static void on_hello_written(struct tls_write *write, enum errc status)
{
    struct link *self = container_of(write, struct link, hello_write);
    (void)status;
    enc_free(&self->hello);
}

static void hello_send(struct link *self)
{
    struct enc hello = ENC_INIT;
    struct rpc_hello ours = self->client->hello;
    ours.epoch = self->own_epoch;
    rpc_hello_encode(&hello, &ours);
    struct rpc_frame_header header = { .version = RPC_PROTOCOL_MAX, .kind = RPC_FRAME_HELLO };
    struct rpc_frame_parts parts = { .head = enc_slice(&hello) };
    enum errc rc = rpc_frame_prefix(&header, &parts, &self->hello, NULL);
    ASSERT(rc == ERRC_OK);
    enc_raw(&self->hello, hello.data, hello.len);
    enc_free(&hello);
    self->hello_part = enc_slice(&self->hello);
    self->hello_write = (struct tls_write){ .parts = &self->hello_part, .count = 1, .done = on_hello_written };
    tls_stream_write(self->stream, &self->hello_write);
}

static enum errc peer_check(struct link *self, struct error *e)
{
    const struct rpc_client_config *config = &self->client->config;
    struct certificate_identity identity;
    enum errc rc = tls_stream_peer(self->stream, &identity, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (!cluster_id_is_zero(config->cluster) && !cluster_id_equal(identity.cluster, config->cluster)) {
        return error_set(e, ERRC_DENIED, "it belongs to another cluster");
    }
    if (config->role != ROLE_NONE && identity.role != config->role) {
        return error_set(e, ERRC_DENIED, "it is a %s, not a %s", cluster_role_name(identity.role),
                         cluster_role_name(config->role));
    }
    if (!node_id_is_zero(config->node) && !node_id_equal(identity.node, config->node)) {
        char found[ID_HEX_BYTES];
        char wanted[ID_HEX_BYTES];
        id_hex(identity.node.bytes, found);
        id_hex(config->node.bytes, wanted);
        return error_set(e, ERRC_DENIED, "it is node %s, not %s", found, wanted);
    }
    self->peer =
        (struct rpc_served){ .role = (uint8_t)identity.role, .node = identity.node, .is_local = tls_stream_is_local(self->stream) };
    return ERRC_OK;
}

static void on_opened(void *data)
{
    struct link *self = data;
    struct error e = ERROR_INIT;
    if (peer_check(self, &e) != ERRC_OK) {
        link_fail(self, &e);
        return;
    }
    self->state = LINK_GREETING;
    hello_send(self);
}

/* Once a minute for each client: it is tried again and again. */
static void refusal_log(struct rpc_client *client, const struct error *reason)
{
    uint64_t now_ns = env_now_ns(client->config.env);
    if (client->refusal_logged_ns == 0 || now_ns - client->refusal_logged_ns >= REFUSAL_LOG_NS) {
        client->refusal_logged_ns = now_ns;
        LOG_WARN(log_event("refused_by_peer"), log_text("peer", client->address), log_error_of(reason));
    }
}

/* A storage node is worth calling before it has heard of a restore. A former voter is not. */
static enum errc epoch_check(const struct link *self, unsigned level, uint64_t epoch, struct error *e)
{
    return self->peer.role == ROLE_METADATA ? rpc_epoch_check(ROLE_METADATA, level, epoch, e) : ERRC_OK;
}

static void refusal_take(struct link *self, const struct rpc_frame *frame, const struct error *reason)
{
    const struct rpc_client_config *config = &self->client->config;
    struct rpc_hello theirs;
    if (config->on_later_epoch != NULL && rpc_hello_decode(slice_of(frame->head, frame->header.head_bytes), &theirs, NULL) == ERRC_OK &&
        theirs.epoch > self->own_epoch) {
        config->on_later_epoch(config->data, theirs.epoch);
    }
    if (self->own_epoch == rpc_epoch()) {
        refusal_log(self->client, reason);
    }
}

/* The answer to ours, or the reason why the peer closes. */
static void hello_received(struct link *self, const struct rpc_frame *frame)
{
    struct error e = ERROR_INIT;
    struct rpc_hello theirs;
    uint16_t version;
    if (frame->header.status != ERRC_OK) {
        (void)error_set(&e, (enum errc)frame->header.status, "refused by the peer: %s", frame->text);
        self->has_verdict = true;
        refusal_take(self, frame, &e);
    } else if (self->state != LINK_GREETING) {
        (void)error_set(&e, ERRC_INVALID, "unexpected HELLO");
    } else if (rpc_hello_decode(slice_of(frame->head, frame->header.head_bytes), &theirs, &e) == ERRC_OK &&
               rpc_hello_agree(&self->client->hello, &theirs, &version, &e) == ERRC_OK &&
               epoch_check(self, theirs.level, theirs.epoch, &e) == ERRC_OK) {
        self->peer_epoch = theirs.epoch;
        self->reader.version = version;
        self->peer_level = theirs.level;
        self->state = LINK_READY;
        self->is_late = false;
        (void)atomic_fetch_add(&self->client->connections, 1);
        timer_start(self->client->executor, &self->clock, self->client->config.idle_ms);
        if (self->client->config.on_hello != NULL) {
            self->client->config.on_hello(self->client->config.data, &theirs);
        }
        client_connected(self->client);
        sharing_offer(self);
        lane_pump(self->lane, self->client);
        return;
    }
    link_fail(self, &e);
}

/* ---- reading ---- */

static uint8_t *on_target(void *data, size_t *ret_len)
{
    struct link *self = data;
    return rpc_reader_target(&self->reader, ret_len);
}

static void frame_received(struct link *self)
{
    struct rpc_frame frame;
    bool unwanted = self->reader.discard; /* nobody waited when its header came; a call begun since has not its body */
    rpc_reader_take(&self->reader, &frame);
    if (frame.header.kind == RPC_FRAME_HELLO) {
        hello_received(self, &frame);
    } else if (frame.header.kind == RPC_FRAME_SHARE) {
        self->shares_memory = frame.header.status == ERRC_OK && self->client->config.shares_memory && tls_stream_is_plain(self->stream);
    } else if (epoch_check(self, self->peer_level, self->peer_epoch, NULL) != ERRC_OK) {
        link_fail(self, &(struct error){ .code = ERRC_UNAVAILABLE, .text = "the voter was replaced by a restore" });
    } else if (!unwanted) {
        struct client_call *call = client_call_find(self->client, frame.header.call_id);
        if (call != NULL && call->link == self && !sharing_reply_take(call, &frame)) {
            link_fail(self, &(struct error){ .code = ERRC_INVALID, .text = "a reply names memory that its request did not offer" });
        } else if (call != NULL && call->link == self) {
            client_call_reply(call, &frame);
        } /* otherwise its caller has given up */
    }
    rpc_frame_drop(&frame);
}

static void on_received(void *data, size_t len)
{
    struct link *self = data;
    struct error e = ERROR_INIT;
    progress_received(self);
    enum rpc_read_event event = rpc_reader_received(&self->reader, len, &e);
    if (event == RPC_READ_HEADER) {
        const struct rpc_frame_header *header = &self->reader.frame.header;
        if (header->kind == RPC_FRAME_REQUEST || (header->kind != RPC_FRAME_HELLO && self->state != LINK_READY)) {
            (void)error_set(&e, ERRC_INVALID, "unexpected frame");
            event = RPC_READ_FAILED;
        } else {
            if (header->kind == RPC_FRAME_REPLY && client_call_find(self->client, header->call_id) == NULL) {
                rpc_reader_discard(&self->reader);
            }
            event = rpc_reader_received(&self->reader, 0, &e);
        }
    }
    if (event == RPC_READ_FAILED) {
        link_fail(self, &e);
    } else if (event == RPC_READ_FRAME) {
        frame_received(self);
    }
}

/* ---- end ---- */

static void on_closed(void *data, const struct error *reason)
{
    struct link *self = data;
    struct rpc_client *client = self->client;
    struct lane *lane = self->lane;
    bool was_ready = self->state == LINK_READY;
    const struct error *why = self->reason.code != ERRC_OK ? &self->reason : reason;
    const bool tries_tcp = !was_ready && !self->has_verdict && route_switch(self);
    self->stream = NULL;
    self->state = LINK_CLOSED;
    timer_stop(client->executor, &self->clock);
    list_remove(&self->node);
    lane->link_count -= self->retired ? 0 : 1;
    if (was_ready) {
        (void)atomic_fetch_sub(&client->connections, 1);
        client_link_lost(client, self, why);
    } else if (!client->destroying && !tries_tcp && !self->is_late) {
        client_connect_failed(client, why);
    }
    rpc_reader_done(&self->reader);
    enc_free(&self->hello);
    client->link_total--;
    mem_free(self);
    lane_pump(lane, client);
    client_settle(client);
}

static const struct tls_stream_events stream_events = { on_opened, on_target, on_received, on_closed };

/* A peer that has accepted the connection may only be busy with other handshakes. If all its clients started again, it would never
 * complete one. So the waiting calls fail, but the handshake goes on. */
static void attempt_time_out(struct link *self)
{
    struct rpc_client *client = self->client;
    struct error e = ERROR_INIT;
    (void)error_set(&e, ERRC_UNAVAILABLE, "%s within %u ms", self->state == LINK_CONNECTING ? "no connection" : "no HELLO",
                    client->config.connect_ms);
    self->timeout_count++;
    if (self->timeout_count == TIMEOUTS_MAX || !tls_stream_is_connected(self->stream) || tls_stream_is_local(self->stream)) {
        self->has_verdict = true;
        (void)route_switch(self);
        link_fail(self, &e);
        return;
    }
    timer_start(client->executor, &self->clock, client->config.connect_ms);
    if (!self->is_late) {
        self->is_late = true;
        client_connect_failed(client, &e);
        lane_pump(self->lane, client);
    }
}

static bool late_attempt_continue(struct rpc_client *client, struct lane *lane)
{
    list_for_each(node, &lane->links) {
        struct link *link = container_of(node, struct link, node);
        if (link->is_late && tls_stream_is_connected(link->stream)) {
            link->is_late = false;
            timer_start(client->executor, &link->clock, client->config.connect_ms);
            return true;
        }
    }
    return false;
}

static void on_clock(struct task *task)
{
    struct link *self = container_of(container_of(task, struct timer, task), struct link, clock);
    if (self->state != LINK_READY) {
        attempt_time_out(self);
        return;
    }
    uint64_t idle_ns = (uint64_t)self->client->config.idle_ms * 1000000u;
    if (self->call_count == 0 && env_now_ns(self->client->config.env) - self->received_ns >= idle_ns) {
        link_retire(self);
    } else {
        timer_start(self->client->executor, &self->clock, self->client->config.idle_ms);
    }
}

void link_create(struct rpc_client *client, struct lane *lane)
{
    if (late_attempt_continue(client, lane)) {
        return;
    }
    struct link *self = mem_zalloc(sizeof(*self));
    self->client = client;
    self->lane = lane;
    self->clock.task.run = on_clock;
    list_init(&self->calls);
    rpc_reader_init(&self->reader, RPC_PROTOCOL_MAX);
    list_append(&lane->links, &self->node);
    lane->link_count++;
    client->link_total++;
    self->own_epoch = rpc_epoch();
    self->generation = tls_context_generation(client->config.tls);
    timer_start(client->executor, &self->clock, client->config.connect_ms);
    const enum tls_route route = env_now_ns(client->config.env) < client->tcp_until_ns ? TLS_ROUTE_TCP : TLS_ROUTE_NEAREST;
    self->stream = tls_stream_connect(client->config.loop, client->config.tls, client->address, route, &stream_events, self);
}

void link_send(struct link *self, struct client_call *call)
{
    sharing_begin(self, call);
    progress_sent(self, call);
    call->link = self;
    list_append(&self->calls, &call->node);
    self->call_count++;
    self->long_count += call->is_long ? 1 : 0;
    self->last_call_id = call->id;
    self->call_bytes += call->bytes;
    call->sent_ns = env_now_ns(self->client->config.env);
    call->writing = true;
    struct rpc_frame_header header = rpc_frame_header_for(call->header, self->reader.version, call->payloads);
    if (call->call->progress.stall_ms != 0) {
        header.deadline_ms = call->call->progress.stall_ms;
    } else if (call->call->deadline_ns != 0) {
        uint32_t left_ms = client_left_ms(self->client, call->call->deadline_ns);
        header.deadline_ms = left_ms > 0 ? left_ms : 1; /* 0 is for none; its timer is about to run */
    }
    rpc_frame_header_encode(&header, call->prefix.data);
    if (rpc_urgency_has_priority(call->info)) {
        tls_stream_prioritize(self->stream);
    }
    tls_stream_write(self->stream, &call->write);
}
