#include "server/start/waiting_port.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/io/loop.h"
#include "features/service/cluster_duty.h"
#include "server/admin/admin_api.h"
#include "server/admin/admin_call.h"
#include "server/admin/cluster/quorum_view.h"
#include "server/admin/security/sign_in_report.h"
#include "server/cluster/cluster.h"
#include "server/cluster/keys/key_keeper.h"
#include "server/server.h"
#include "server/start/server_steps.h"

#include <stdlib.h>

#define OPEN_AFTER_MS   4000
#define LOG_EVERY_MS    30000
#define CONNECTIONS_MAX 64
#define IDLE_MS         5000
#define DRAIN_MS        1000

struct waiting_port {
    struct server *server;
    struct cluster_duty duty; /* on admin_jobs */
    struct sign_in_guard *sign_ins; /* its own, because the audit has not started */
    bool has_waited;
    struct loop *loop;
    struct http_front *front;
};

static void json_reply(struct admin_call *call, unsigned status, json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT);
    admin_call_reply(call, status, "application/json", slice_str(text != NULL ? text : "{}"));
    free(text);
    json_decref(json);
}

static void on_call(void *data, struct admin_call *call)
{
    struct waiting_port *port = data;
    struct server *server = port->server;
    const struct slice path = call->request.path;
    if (slice_equal_str(path, "/healthz")) {
        admin_call_reply(call, 200, "text/plain", slice_str("ok\n"));
    } else if (slice_equal_str(path, "/readyz")) {
        admin_call_reply(call, 503, "text/plain", slice_str("not ready\n"));
    } else if (slice_equal_str(path, "/admin/v1/metadata") && atomic_load(&server->keeper->is_open) &&
               admin_authenticate(server, port->sign_ins, call)) {
        json_reply(call, 200, quorum_view_json(server));
    } else {
        char *text = quorum_view_waiting_text(server);
        json_reply(call, 503, json_pack("{s:s,s:b}", "error", text, "starting", true));
        mem_free(text);
    }
}

static void on_request(void *data, struct http_request *http)
{
    admin_call_bare(http, on_call, data);
}

static enum errc front_open(struct waiting_port *port, struct error *e)
{
    struct server *server = port->server;
    const struct http_front_options options = {
        .env = server->env,
        .loops = &port->loop,
        .loop_count = 1,
        .address = server_address_listen_host(&server->options.admin_listen),
        .port = server->options.admin_listen.port,
        .tls = server->tls,
        .handler = { on_request, admin_call_bad, port },
        .connections_max = CONNECTIONS_MAX,
        .idle_deadline_ms = IDLE_MS,
        .body_deadline_ms = IDLE_MS,
    };
    return http_front_start(&options, &port->front, e);
}

static void on_duty(struct cluster_duty *duty)
{
    struct waiting_port *port = container_of(duty, struct waiting_port, duty);
    struct error e = ERROR_INIT;
    if (!port->has_waited) {
        port->has_waited = true;
        cluster_duty_sleep(duty, OPEN_AFTER_MS);
        return;
    }
    char *text = quorum_view_waiting_text(port->server);
    if (port->front == NULL && front_open(port, &e) != ERRC_OK) {
        LOG_WARN(log_event("waits_for_voters"), log_text("note", text), log_error_of(&e));
    } else {
        LOG_WARN(log_event("waits_for_voters"), log_text("note", text));
    }
    mem_free(text);
    cluster_duty_sleep(duty, LOG_EVERY_MS);
}

enum errc waiting_port_begin(struct server *server, struct error *e)
{
    struct waiting_port *port = mem_zalloc(sizeof(*port));
    port->server = server;
    port->sign_ins = sign_in_report_guard_create(server, false);
    server->cluster->waiting_port = port;
    server_admin_auth_prepare(server);
    cluster_duty_init(&port->duty, server->admin_jobs, on_duty);
    enum errc rc = loop_create(server->env, "admin-wait", &port->loop, e);
    rc = rc == ERRC_OK ? loop_start(port->loop, e) : rc;
    if (rc == ERRC_OK) {
        cluster_duty_begin(&port->duty);
    }
    return rc;
}

void waiting_port_end(struct server *server)
{
    struct waiting_port *port = server->cluster != NULL ? server->cluster->waiting_port : NULL;
    if (port == NULL) {
        return;
    }
    cluster_duty_stop(&port->duty);
    if (port->front != NULL) {
        struct waiter waiter;
        waiter_init(&waiter);
        http_front_drain(port->front, DRAIN_MS, waiter_on_done, &waiter);
        (void)waiter_wait(&waiter); /* always OK */
        http_front_destroy(port->front);
    }
    if (port->loop != NULL) {
        loop_stop(port->loop);
        loop_destroy(port->loop);
    }
    sign_in_guard_destroy(port->sign_ins);
    mem_free(port);
    server->cluster->waiting_port = NULL;
}
