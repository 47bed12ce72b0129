/*   the role -> (of a primary) the report -> the answer   */
#include "server/admin/writable_check.h"

#include "common/base/mem.h"
#include "features/replication/site/site_decision.h"
#include "server/admin/admin_call.h"
#include "server/cluster/gateway_readiness.h"
#include "server/server.h"

#define DEADLINE_NS UINT64_C(2000000000)
#define ARENA_BYTES (64u << 10)

struct writable_check {
    struct server *server;
    struct admin_call *call;
    uint64_t deadline_ns;
    struct meta_op op;
    struct arena arena;
    struct site_state state;
    struct site_report report;
};

/* obstacle NULL: there is none. */
static void call_reply(struct admin_call *call, const char *obstacle)
{
    char *text = obstacle != NULL ? mem_format("not writable\n%s\n", obstacle) : mem_strdup("writable\n");
    admin_call_reply(call, obstacle != NULL ? 503 : 200, "text/plain", slice_str(text));
    mem_free(text);
}

static void check_end(struct writable_check *check, bool is_known)
{
    struct server *server = check->server;
    if (!is_known) {
        call_reply(check->call, "metadata: the role of this site is unknown");
    } else if (!site_serves_clients(&check->state, &check->report)) {
        call_reply(check->call, "site: this is not the primary site, or the roles are changing");
    } else {
        call_reply(check->call, NULL);
    }
    arena_done(&check->arena);
    mem_free(check);
    (void)atomic_fetch_sub(&server->admin.verbs, 1);
}

static void setting_ask(struct writable_check *check, const char *name, void (*done)(struct meta_op *op))
{
    meta_op_init(&check->op, check->call->http->executor, &check->arena, done, check);
    check->op.deadline_ns = check->deadline_ns;
    meta_query(&check->server->meta, &check->op, &(struct meta_query){ .type = META_QRY_SETTING, .name = slice_str(name) });
}

static void on_report(struct meta_op *op)
{
    struct writable_check *check = op->data;
    const bool is_known = op->status == ERRC_OK && site_report_decode(op->setting.value, &check->report);
    meta_op_release(op);
    check_end(check, is_known);
}

static void on_role(struct meta_op *op)
{
    struct writable_check *check = op->data;
    const bool is_known = op->status == ERRC_OK && (op->setting.value.len == 0 || site_state_decode(op->setting.value, &check->state));
    meta_op_release(op);
    if (is_known && site_has_standby(&check->state)) {
        setting_ask(check, SITE_REPORT_SETTING, on_report);
        return;
    }
    check_end(check, is_known);
}

void writable_check_answer(struct server *server, struct admin_call *call)
{
    if (!gateway_readiness_holds(server)) {
        call_reply(call, "this process is not ready: see /readyz");
        return;
    }
    struct writable_check *check = mem_alloc(sizeof(*check));
    *check = (struct writable_check){ .server = server, .call = call, .deadline_ns = env_now_ns(server->env) + DEADLINE_NS };
    arena_init(&check->arena, ARENA_BYTES);
    (void)atomic_fetch_add(&server->admin.verbs, 1); /* the loop must outlive the queries */
    setting_ask(check, META_SETTING_SITE, on_role);
}
