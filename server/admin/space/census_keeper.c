#include "server/admin/space/census_keeper.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "server/server.h"

#define SMALL_STORE_ROWS 30000
#define ROWS_PER_BUCKET  30 /* what its queries cost */
#define REST_FACTOR      20
#define RECENT_NS        UINT64_C(10000000000)

struct census_keeper {
    struct server *server;
    struct census last;        /* none while its ended_ns is 0 */
    struct executor *executor; /* exists from the start of a background census until its result is taken */
    struct task task;
    atomic_bool stop, has_ended;
    struct census next; /* the executor's until has_ended, like the error */
    struct error error;
    struct kept_advice advice;
};

static void on_count(struct task *task)
{
    struct census_keeper *keeper = container_of(task, struct census_keeper, task);
    keeper->error.code = census_take(keeper->server, &keeper->stop, &keeper->next, &keeper->error);
    atomic_store(&keeper->has_ended, true);
}

static void background_begin(struct census_keeper *keeper)
{
    struct env *env = keeper->server->env;
    error_clear(&keeper->error);
    atomic_store(&keeper->has_ended, false);
    keeper->executor = env->vt->executor_create(env, "census", 1);
    executor_post(keeper->executor, &keeper->task);
}

static enum errc background_collect(struct census_keeper *keeper, struct error *e)
{
    if (keeper->executor == NULL || !atomic_load(&keeper->has_ended)) {
        return ERRC_OK;
    }
    executor_destroy(keeper->executor);
    keeper->executor = NULL;
    if (keeper->error.code != ERRC_OK) {
        census_free(&keeper->next);
        return error_set(e, keeper->error.code, "the count of versions failed: %s", keeper->error.text);
    }
    census_free(&keeper->last);
    keeper->last = keeper->next;
    keeper->next = (struct census){ 0 };
    return ERRC_OK;
}

static struct census_view large_store_view(struct census_keeper *keeper, enum census_need need)
{
    const struct census *last = &keeper->last;
    const uint64_t age_ns = env_now_ns(keeper->server->env) - last->ended_ns, took_ns = last->ended_ns - last->began_ns;
    const bool is_usable = last->ended_ns != 0 && (need == CENSUS_ANY || age_ns < RECENT_NS + took_ns);
    if (keeper->executor == NULL && (!is_usable || age_ns >= RECENT_NS + REST_FACTOR * took_ns)) {
        background_begin(keeper);
    }
    return (struct census_view){ .census = is_usable ? last : NULL, .is_counting = keeper->executor != NULL };
}

static struct census_keeper *keeper_of(struct server *server)
{
    if (server->admin.census_keeper == NULL) {
        server->admin.census_keeper = mem_zalloc(sizeof(struct census_keeper));
        server->admin.census_keeper->server = server;
        server->admin.census_keeper->task.run = on_count;
    }
    return server->admin.census_keeper;
}

struct kept_advice *census_keeper_advice(struct server *server)
{
    return &keeper_of(server)->advice;
}

enum errc census_keeper_get(struct server *server, enum census_need need, struct census_view *ret, struct error *e)
{
    struct census_keeper *keeper = keeper_of(server);
    META_CALL(call);
    if (background_collect(keeper, e) != ERRC_OK ||
        meta_call_query(&server->context, &call, &(struct meta_query){ .type = META_QRY_STATUS }, e) != ERRC_OK) {
        return e->code;
    }
    const struct meta_status *store = &call.op.service_status;
    if (store->versions + store->extents + store->uploads + store->gc_items + ROWS_PER_BUCKET * store->buckets > SMALL_STORE_ROWS) {
        *ret = large_store_view(keeper, need);
        return ERRC_OK;
    }
    census_free(&keeper->last);
    *ret = (struct census_view){ .census = &keeper->last, .is_fresh = true };
    return census_take(server, &keeper->stop, &keeper->last, e);
}

void census_keeper_stop(struct census_keeper *keeper)
{
    if (keeper == NULL) {
        return;
    }
    atomic_store(&keeper->stop, true);
    if (keeper->executor != NULL) {
        executor_destroy(keeper->executor);
    }
    census_free(&keeper->next);
    census_free(&keeper->last);
    json_decref(keeper->advice.largest);
    mem_free(keeper);
}
