#include "server/supervisor/waiting_page.h"

#include "common/base/mem.h"
#include "common/http/http_front.h"
#include "common/http/http_tls.h"
#include "common/io/log.h"
#include "common/io/loop.h"
#include "features/service/json_set.h"
#include "features/service/wait.h"
#include "server/admin/admin_call.h"
#include "server/start/service_notify.h"
#include "server/supervisor/peers/peer_socket.h"

#include <stdarg.h>
#include <stdlib.h>

#define CONNECTIONS_MAX 64
#define IDLE_MS         5000
#define QUIET_MS        2000 /* a healthy start passes through several short waits, whose advice would mislead */
#define DRAIN_MS        500

struct waiting_page {
    struct loop *loop;
    struct http_tls *tls;
    struct http_front *front;
};

static void on_call(void *data, struct admin_call *call)
{
    if (slice_equal_str(call->request.path, "/healthz")) {
        admin_call_reply(call, 200, "text/plain", slice_str("ok\n"));
        return;
    }
    json_auto_t *json = json_pack("{s:o,s:b}", "error", supervisor_published(data, "waiting"), "starting", true);
    if (slice_starts(call->request.path, slice_str("/admin/"))) {
        char *text = json_dumps(json, JSON_COMPACT);
        admin_call_reply(call, 503, "application/json", slice_str(text != NULL ? text : "{}"));
        free(text);
        return;
    }
    char *text = mem_format("not ready\n%s\n", member_text(json, "error"));
    admin_call_reply(call, 503, "text/plain", slice_str(text));
    mem_free(text);
}

static void on_request(void *data, struct http_request *http)
{
    admin_call_bare(http, on_call, data);
}

static void page_close(struct supervisor *supervisor)
{
    struct waiting_page *page = supervisor->waiting_page;
    if (page->front != NULL) {
        struct waiter waiter;
        waiter_init(&waiter);
        http_front_drain(page->front, DRAIN_MS, waiter_on_done, &waiter);
        (void)waiter_wait(&waiter); /* always OK */
        http_front_destroy(page->front);
    }
    if (page->loop != NULL) {
        loop_stop(page->loop);
        loop_destroy(page->loop);
    }
    if (page->tls != NULL) {
        http_tls_close(page->tls);
    }
    mem_free(page);
    supervisor->waiting_page = NULL;
}

static bool page_opens(struct supervisor *supervisor)
{
    const struct server_options *options = supervisor->options;
    struct waiting_page *page = supervisor->waiting_page = mem_zalloc(sizeof(*page));
    struct error e = ERROR_INIT;
    if (options->tls_cert != NULL && http_tls_open(options->tls_cert, options->tls_key, options->tls_policy, &page->tls, &e) != ERRC_OK) {
        return false;
    }
    const struct http_front_options front = { .env = env_real(),
                                              .loops = &page->loop,
                                              .loop_count = 1,
                                              .address = server_address_listen_host(&options->admin_listen),
                                              .port = options->admin_listen.port,
                                              .tls = page->tls,
                                              .handler = { on_request, admin_call_bad, supervisor },
                                              .connections_max = CONNECTIONS_MAX,
                                              .idle_deadline_ms = IDLE_MS,
                                              .body_deadline_ms = IDLE_MS };
    return loop_create(env_real(), "admin-wait", &page->loop, &e) == ERRC_OK && loop_start(page->loop, &e) == ERRC_OK &&
           http_front_start(&front, &page->front, &e) == ERRC_OK;
}

static void text_show(struct supervisor *supervisor, const char *text)
{
    const struct role_process *gateway = &supervisor->roles.of[CHILD_GATEWAY];
    json_auto_t *before = supervisor_published(supervisor, "waiting");
    json_auto_t *now = json_safe_text(slice_str(text));
    if (json_equal(before, now)) {
        return;
    }
    supervisor->quiet_until_ns = peer_deadline_ns(QUIET_MS);
    char *status = mem_format("STATUS=%s", text);
    service_notify(status);
    mem_free(status);
    supervisor_publish(supervisor, "waiting", json_copy(now));
    if (gateway->pid != 0) {
        supervision_text_write(&gateway->shared->waiting, text);
    }
}

void waiting_say(struct supervisor *supervisor, const char *format, ...)
{
    char text[SUPERVISION_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    text_show(supervisor, text);
    if (peer_deadline_ns(0) >= supervisor->quiet_until_ns && supervisor_is_news(supervisor, text)) {
        LOG_WARN(log_event("machine_waits"), log_text("note", text));
    }
    if (supervisor->waiting_page == NULL && supervisor->roles.of[CHILD_GATEWAY].pid == 0 && !page_opens(supervisor)) {
        page_close(supervisor); /* the gateway will meet the same problem, and report it */
    }
}

void waiting_end(struct supervisor *supervisor)
{
    if (supervisor->waiting_page != NULL) {
        page_close(supervisor);
    }
    text_show(supervisor, "");
}

enum errc waiting_for(struct supervisor *supervisor, waiting_step *step, struct error *e)
{
    enum errc rc = step(supervisor, e);
    if (rc == ERRC_UNAVAILABLE && !supervisor->options->inits_cluster) {
        service_notify("READY=1"); /* `systemctl start` must return, also from a wait that comes before the usual notification */
        do {
            waiting_say(supervisor, "%s", e->text);
            error_clear(e);
            supervisor_pause(supervisor, SUPERVISOR_WAIT_MS);
        } while ((rc = step(supervisor, e)) == ERRC_UNAVAILABLE);
        waiting_end(supervisor);
    }
    e->code = rc;
    return rc;
}
