#include "server/admin/migration/source_errand.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "features/identity/store/users_change.h"
#include "features/remote/pool/remote_self.h"
#include "server/admin/admin_turn.h"
#include "server/server.h"

#define ERRANDS_MAX 16
#define WATCH_MS    200
#define DEADLINE_S  20 /* a voter that forwards a command waits for 25 s */

/* One block, because the turn frees it even if the command then fails before it asks again. */
struct errand_result {
    struct error error;
    size_t json_bytes;
    char json[];
};

struct errand {
    struct admin_turn *turn;
    struct executor *thread;
    struct task task;
    struct timer watch;
    uint64_t deadline_ns;
    atomic_bool stops;
    source_question *question;
    bool will_write;
    char *remote, *bucket, *prefix, *after;
    struct enc box;
    struct errand_result *result;
};

static atomic_uint errand_count;

static void on_watch(struct task *task)
{
    struct errand *errand = container_of(task, struct errand, watch.task);
    struct server *server = errand->turn->server;
    const bool is_unwanted = !atomic_load(&server->context.ready) || caller_watch_says_stop(&errand->turn->caller);
    if (is_unwanted || env_now_ns(server->env) >= errand->deadline_ns) {
        atomic_store(&errand->stops, true);
    }
    timer_start(server->admin_jobs, &errand->watch, WATCH_MS);
}

static void on_returned(struct task *task)
{
    struct errand *errand = container_of(task, struct errand, task);
    struct admin_turn *turn = errand->turn;
    timer_stop(turn->server->admin_jobs, &errand->watch);
    executor_destroy(errand->thread);
    turn->wait.state = errand->result;
    mem_free(errand->remote);
    enc_free(&errand->box);
    mem_free(errand->bucket);
    mem_free(errand->prefix);
    mem_free(errand->after);
    mem_free(errand);
    (void)atomic_fetch_sub(&errand_count, 1);
    admin_turn_resume(turn);
}

/* On the errand's thread. */
static void errand_run(struct task *task)
{
    struct errand *errand = container_of(task, struct errand, task);
    struct server *server = errand->turn->server;
    struct source_survey survey = { .env = server->env,
                                    .process = &server->context,
                                    .bucket = slice_str(errand->bucket),
                                    .prefix = slice_str(errand->prefix),
                                    .after = slice_str(errand->after) };
    struct error e = ERROR_INIT;
    json_t *answer = json_object();
    const struct target trial = { .name = slice_str(errand->remote), .box = enc_slice(&errand->box) };
    e.code = trial.box.len > 0 ? remote_open_with(server->context.sources, &trial, &errand->stops, &survey.source, &e)
                               : remote_open_fresh(server->context.sources, trial.name, &errand->stops, &survey.source, &e);
    if (e.code == ERRC_OK) {
        remote_persist(survey.source);
        if (errand->will_write) {
            e.code = remote_self_refuse(survey.process, survey.source, survey.bucket, survey.prefix, &e);
        }
        if (e.code == ERRC_OK && errand->question != NULL) {
            e.code = errand->question(&survey, answer, &e);
        }
        if ((e.code == ERRC_UNAVAILABLE || e.code == ERRC_CANCELED) && remote_was_throttled(survey.source)) {
            e.code = ERRC_WOULD_BLOCK;
        }
        remote_close(survey.source);
    }
    const size_t bytes = json_dumpb(answer, NULL, 0, JSON_COMPACT);
    errand->result = mem_alloc(sizeof(*errand->result) + bytes);
    errand->result->error = e;
    errand->result->json_bytes = json_dumpb(answer, errand->result->json, bytes, JSON_COMPACT);
    json_decref(answer);
    errand->task.run = on_returned;
    executor_post(server->admin_jobs, &errand->task);
}

static void errand_begin(struct task *task)
{
    struct errand *errand = container_of(task, struct errand, task);
    timer_start(errand->turn->server->admin_jobs, &errand->watch, WATCH_MS);
    errand->task.run = errand_run;
    executor_post(errand->thread, &errand->task);
}

static unsigned result_take(const struct errand_result *result, json_t **ret_json, struct error *e)
{
    switch (result->error.code) {
    case ERRC_OK:
        *ret_json = json_loadb(result->json, result->json_bytes, JSON_ALLOW_NUL, NULL);
        return 200;
    case ERRC_INVALID:
        return server_fail(e, 400, result->error.text);
    case ERRC_NOT_FOUND:
        return server_fail(e, 404, result->error.text);
    case ERRC_WOULD_BLOCK:
        return identity_fail(e, 429, "the remote is throttling requests (%s)", result->error.text);
    case ERRC_CANCELED:
        return identity_fail(e, 504, "the remote has not answered within %d s, or this server is stopping", DEADLINE_S);
    default:
        return server_fail(e, 502, result->error.text);
    }
}

struct errand_order {
    struct target remote;
    struct slice bucket, prefix;
    source_question *question;
    bool will_write;
};

static char *text_copy(struct slice text)
{
    return text.len > 0 ? mem_strndup((const char *)text.data, text.len) : mem_strdup("");
}

/* The start of a server has no client, and no other command to make way for. */
static unsigned ask_directly(struct server *server, const struct errand_order *order, json_t **ret_json, struct error *e)
{
    struct source_survey survey = { .env = server->env, .process = &server->context, .bucket = order->bucket };
    ASSERT(!order->will_write && order->remote.box.len == 0);
    if (remote_open_fresh(server->context.sources, order->remote.name, NULL, &survey.source, e) != ERRC_OK) {
        return 502;
    }
    json_auto_t *answer = json_object();
    const enum errc rc = order->question(&survey, answer, e);
    remote_close(survey.source);
    *ret_json = rc == ERRC_OK ? json_incref(answer) : NULL;
    return rc == ERRC_OK ? 200 : 502;
}

static unsigned errand_ask(const struct admin_query *query, const struct errand_order *order, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    if (query->wait == NULL) {
        return ask_directly(server, order, ret_json, e);
    }
    if (query->wait->state != NULL) {
        return result_take(query->wait->state, ret_json, e);
    }
    if (!atomic_load(&server->context.ready) || atomic_load(&errand_count) >= ERRANDS_MAX) {
        return server_fail(e, 503, "the server is not ready, or too many commands are waiting for a remote: try again");
    }
    struct errand *errand = mem_alloc(sizeof(*errand));
    *errand = (struct errand){ .turn = container_of(query->wait, struct admin_turn, wait),
                               .thread = server->env->vt->executor_create(server->env, "source-errand", 1),
                               .task.run = errand_begin,
                               .watch.task.run = on_watch,
                               .deadline_ns = env_now_ns(server->env) + DEADLINE_S * UINT64_C(1000000000),
                               .question = order->question,
                               .will_write = order->will_write,
                               .remote = text_copy(order->remote.name),
                               .bucket = text_copy(order->bucket),
                               .prefix = text_copy(order->prefix),
                               .after = mem_strdup(admin_param_or(query, "after", "")) };
    enc_raw(&errand->box, order->remote.box.data, order->remote.box.len);
    (void)atomic_fetch_add(&errand_count, 1);
    admin_turn_suspend(errand->turn, &errand->task);
    return SOURCE_ERRAND_PENDING;
}

unsigned source_errand_ask(const struct admin_query *query, const char *remote, const char *bucket, source_question *question,
                           json_t **ret_json, struct error *e)
{
    const struct errand_order order = { .remote.name = slice_str(remote), .bucket = slice_str(bucket), .question = question };
    return errand_ask(query, &order, ret_json, e);
}

unsigned source_errand_ask_before_writing(const struct admin_query *query, struct slice remote, struct slice bucket, struct slice prefix,
                                          source_question *question, json_t **ret_json, struct error *e)
{
    return errand_ask(query, &(const struct errand_order){ { .name = remote }, bucket, prefix, question, .will_write = true }, ret_json, e);
}

unsigned source_errand_try(const struct admin_query *query, const struct target *remote, source_question *question, json_t **ret_json,
                           struct error *e)
{
    return errand_ask(query, &(const struct errand_order){ .remote = *remote, .question = question }, ret_json, e);
}
