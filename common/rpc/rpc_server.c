#include "common/rpc/rpc_server.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/io/log.h"
#include "common/rpc/rpc_server_parts.h"

#include <stdio.h>
#include <string.h>

static const struct rpc_server_limits defaults = {
    .connections = 32768, /* nine from each gateway and storage node of the largest cluster, and some that are being replaced */
    .strangers = 256,
    .requests = 8192,
    .bytes = 512u << 20,
    .connection_requests = 512,
    .connection_bytes = 64u << 20,
    .hello_ms = 10000,
    .idle_ms = 300000,
    .stranger_ms = 60000,
};

static void limits_set(struct rpc_server_limits *target, const struct rpc_server_limits *wanted)
{
    *target = *wanted;
#define DEFAULT(field) target->field = wanted->field != 0 ? wanted->field : defaults.field
    DEFAULT(connections);
    DEFAULT(strangers);
    DEFAULT(requests);
    DEFAULT(bytes);
    DEFAULT(connection_requests);
    DEFAULT(connection_bytes);
    target->bytes = memory_share(target->bytes, 4);
    target->connection_bytes = memory_share(target->connection_bytes, 32);
    DEFAULT(hello_ms);
    DEFAULT(idle_ms);
    DEFAULT(stranger_ms);
#undef DEFAULT
}

void server_refused(struct rpc_server *self, const char *address, const struct error *reason)
{
    (void)atomic_fetch_add(&self->refused, 1);
    if (self->config.on_refused != NULL) {
        self->config.on_refused(self->config.data, address, reason);
    } else {
        LOG_WARN(log_event("rpc_refused"), log_text("peer", address), log_text("code", errc_name(reason->code)),
                 log_error_of(reason));
    }
}

const struct route *server_route_find(const struct rpc_server *self, uint16_t method)
{
    for (unsigned i = self->route_count; i > 0; i--) {
        const struct route *route = &self->routes[i - 1];
        if (method >= route->first && method <= route->last) {
            return route->channel != NULL ? route : NULL;
        }
    }
    return NULL;
}

static void route_add(struct rpc_server *self, struct route route)
{
    ASSERT(self->route_count < RPC_SERVER_ROUTES_MAX);
    self->routes[self->route_count++] = route;
}

void rpc_server_route(struct rpc_server *self, uint16_t method_first, uint16_t method_last, struct rpc_channel *channel)
{
    route_add(self, (struct route){ method_first, method_last, channel, .is_parallel = false });
}

void rpc_server_route_parallel(struct rpc_server *self, uint16_t method_first, uint16_t method_last, struct rpc_channel *channel)
{
    route_add(self, (struct route){ method_first, method_last, channel, .is_parallel = true });
}

/* ---- nodes that were removed ---- */

struct bar {
    struct task task;
    struct rpc_loop *loop;
    unsigned count;
    struct node_id nodes[];
};

enum errc server_bar_error(struct error *e)
{
    return error_set(e, ERRC_DENIED, RPC_REMOVED_TEXT);
}

enum errc server_bar_check(const struct rpc_loop *loop, struct node_id node, struct error *e)
{
    return id_table_find(&loop->barred, node.bytes) != NULL ? server_bar_error(e) : ERRC_OK;
}

static void on_bar(struct task *task)
{
    struct bar *bar = container_of(task, struct bar, task);
    struct rpc_loop *self = bar->loop;
    id_table_free(&self->barred);
    for (unsigned i = 0; i < bar->count; i++) {
        (void)id_table_put(&self->barred, bar->nodes[i].bytes, sizeof(struct node_id));
    }
    list_for_each(node, &self->connections) {
        struct rpc_connection *connection = container_of(node, struct rpc_connection, link);
        if (connection->stream != NULL && connection->peer.role != ROLE_NONE &&
            server_bar_check(self, connection->peer.node, NULL) != ERRC_OK) {
            connection->barred = true;
            connection_settle(connection);
        }
    }
    mem_free(bar);
}

void rpc_server_expect(struct rpc_server *server, unsigned connection_count)
{
    atomic_store(&server->expected_count, connection_count);
}

void rpc_server_bar(struct rpc_server *self, const struct node_id *nodes, unsigned count)
{
    for (unsigned i = 0; i < self->loop_count; i++) {
        struct bar *bar = mem_alloc(sizeof(*bar) + count * sizeof(*nodes));
        *bar = (struct bar){ .task = { .run = on_bar }, .loop = &self->loops[i], .count = count };
        memcpy(bar->nodes, nodes, count * sizeof(*nodes));
        executor_post(self->loops[i].executor, &bar->task);
    }
}

/* ---- programs that are too old ---- */

enum errc server_level_check(const struct rpc_server *self, unsigned level, struct error *e)
{
    unsigned needed = self->config.level != NULL ? self->config.level(self->config.data) : 0;
    return level >= needed
               ? ERRC_OK
               : error_set(
                     e, ERRC_FORMAT,
                     "the cluster is at level %u and this program supports only level %u: install the version that the other processes run",
                     needed, level);
}

/* ---- stopping ---- */

void server_settle(struct rpc_loop *loop)
{
    struct rpc_server *server = loop->server;
    if (!loop->stopping || loop->stopped || !list_empty(&loop->connections)) {
        return;
    }
    loop->stopped = true;
    timer_stop(loop->executor, &loop->grace);
    if (atomic_fetch_sub(&server->running_loops, 1) == 1) {
        server->stopped(server->stopped_data);
    }
}

static void on_grace(struct task *task)
{
    struct rpc_loop *self = container_of(task, struct rpc_loop, grace.task);
    list_for_each(node, &self->connections) {
        struct rpc_connection *connection = container_of(node, struct rpc_connection, link);
        if (connection->stream != NULL) {
            connection->finishing = true;
            tls_stream_close(connection->stream);
        }
    }
}

static void on_loop_stop(struct task *task)
{
    struct rpc_loop *self = container_of(task, struct rpc_loop, stop_task);
    self->stopping = true;
    timer_start(self->executor, &self->grace, self->server->grace_ms);
    list_for_each(node, &self->connections) {
        struct rpc_connection *connection = container_of(node, struct rpc_connection, link);
        if (connection->requests == 0) {
            connection_finish(connection);
        }
    }
    server_settle(self);
}

/* The listener closes first, so that no loop gets a connection after its stop. */
static void on_stop(struct task *task)
{
    struct rpc_server *self = container_of(task, struct rpc_server, stop_task);
    tls_listener_close(self->listener);
    self->listener = NULL;
    for (unsigned i = 1; i < self->loop_count; i++) {
        executor_post(self->loops[i].executor, &self->loops[i].stop_task);
    }
    on_loop_stop(&self->loops[0].stop_task);
}

void rpc_server_stop(struct rpc_server *self, uint32_t grace_ms, void (*stopped)(void *data), void *data)
{
    ASSERT(self->stopped == NULL);
    self->stopped = stopped;
    self->stopped_data = data;
    self->grace_ms = grace_ms;
    self->stop_task.run = on_stop;
    executor_post(self->loops[0].executor, &self->stop_task);
}

void rpc_server_destroy(struct rpc_server *self)
{
    if (self == NULL) {
        return;
    }
    ASSERT(atomic_load(&self->running_loops) == 0);
    for (unsigned i = 0; i < self->loop_count; i++) {
        id_table_free(&self->loops[i].barred);
    }
    mem_free(self->loops);
    mem_free(self);
}

/* ---- opening ---- */

static void loops_init(struct rpc_server *self)
{
    self->loop_count = 1 + self->config.more_loop_count;
    self->loops = mem_zalloc(self->loop_count * sizeof(*self->loops));
    atomic_store(&self->running_loops, self->loop_count);
    for (unsigned i = 0; i < self->loop_count; i++) {
        struct rpc_loop *loop = &self->loops[i];
        loop->server = self;
        loop->executor = loop_executor(i == 0 ? self->config.loop : self->config.more_loops[i - 1]);
        loop->stop_task.run = on_loop_stop;
        loop->grace.task.run = on_grace;
        list_init(&loop->connections);
        list_init(&loop->strangers);
    }
}

enum errc rpc_server_open(const struct rpc_server_config *config, const char *address, struct rpc_server **ret_server,
                          struct error *e)
{
    struct rpc_server *self = mem_zalloc(sizeof(*self));
    self->config = *config;
    limits_set(&self->limits, &config->limits);
    loops_init(self);
    self->hello = rpc_hello_ours(config->cluster, config->node);
    enum errc rc = tls_listener_open(config->loop, config->tls, address, connection_accept, &self->loops[0], &self->listener, e);
    if (rc != ERRC_OK) {
        mem_free(self->loops);
        mem_free(self);
        return rc;
    }
    for (unsigned i = 1; i < self->loop_count; i++) {
        tls_listener_share(self->listener, config->more_loops[i - 1], &self->loops[i]);
    }
    self->port = tls_listener_port(self->listener);
    *ret_server = self;
    return ERRC_OK;
}

unsigned rpc_server_port(const struct rpc_server *self)
{
    return self->port;
}

void rpc_server_status(struct rpc_server *self, struct rpc_server_status *ret)
{
    *ret = (struct rpc_server_status){
        .connections = atomic_load(&self->connection_count),
        .requests = atomic_load(&self->requests),
        .bytes = atomic_load(&self->bytes),
        .calls = atomic_load(&self->calls),
        .refused = atomic_load(&self->refused),
        .slow_downs = atomic_load(&self->slow_downs),
    };
}
