#include "server/admin/space/census_keeper.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "server/server.h"

#define SMALL_STORE_ROWS 30000
#define ROWS_PER_BUCKET  30 /* what its queries cost */
#define REST_FACTOR      20
#define RECENT_NS        UINT64_C(10000000000)

/* The keeper and each view hold a reference. */
struct shared_census {
    struct census census;
    atomic_uint reference_count;
};

struct census_keeper {
    struct server *server;
    struct shared_census *last; /* NULL: none */
    struct executor *executor;  /* exists from the start of a background census until its result is taken */
    struct task task;
    atomic_bool stop, has_ended;
    struct shared_census *next; /* the executor's until has_ended, like the error */
    struct error error;
    struct kept_advice advice;
};

static pthread_mutex_t keeper_lock = PTHREAD_MUTEX_INITIALIZER; /* never held during a census */

static struct shared_census *shared_create(void)
{
    struct shared_census *shared = mem_zalloc(sizeof(*shared));
    atomic_init(&shared->reference_count, 1);
    return shared;
}

static void shared_drop(struct shared_census *shared)
{
    if (shared != NULL && atomic_fetch_sub(&shared->reference_count, 1) == 1) {
        census_free(&shared->census);
        mem_free(shared);
    }
}

void census_view_end(struct census_view *view)
{
    shared_drop(view->shared);
    *view = (struct census_view){ .census = NULL };
}

static void on_count(struct task *task)
{
    struct census_keeper *keeper = container_of(task, struct census_keeper, task);
    keeper->error.code = census_take(keeper->server, &keeper->stop, &keeper->next->census, &keeper->error);
    atomic_store(&keeper->has_ended, true);
}

static void background_begin(struct census_keeper *keeper)
{
    struct env *env = keeper->server->env;
    error_clear(&keeper->error);
    atomic_store(&keeper->has_ended, false);
    keeper->next = shared_create();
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
    struct shared_census *result = keeper->next;
    keeper->next = NULL;
    if (keeper->error.code != ERRC_OK) {
        shared_drop(result);
        return error_set(e, keeper->error.code, "the count of versions failed: %s", keeper->error.text);
    }
    shared_drop(keeper->last);
    keeper->last = result;
    return ERRC_OK;
}

static struct census_view large_store_view(struct census_keeper *keeper, enum census_need need)
{
    const struct census *last = keeper->last != NULL ? &keeper->last->census : &(const struct census){ 0 };
    const uint64_t age_ns = env_now_ns(keeper->server->env) - last->ended_ns, took_ns = last->ended_ns - last->began_ns;
    const bool is_usable = keeper->last != NULL && (need == CENSUS_ANY || age_ns < RECENT_NS + took_ns);
    if (keeper->executor == NULL && (!is_usable || age_ns >= RECENT_NS + REST_FACTOR * took_ns)) {
        background_begin(keeper);
    }
    struct census_view view = { .is_counting = keeper->executor != NULL };
    if (is_usable) {
        (void)atomic_fetch_add(&keeper->last->reference_count, 1);
        view.shared = keeper->last;
        view.census = &keeper->last->census;
    }
    return view;
}

static struct census_keeper *keeper_of(struct server *server)
{
    (void)pthread_mutex_lock(&keeper_lock);
    if (server->admin.census_keeper == NULL) {
        server->admin.census_keeper = mem_zalloc(sizeof(struct census_keeper));
        server->admin.census_keeper->server = server;
        server->admin.census_keeper->task.run = on_count;
    }
    (void)pthread_mutex_unlock(&keeper_lock);
    return server->admin.census_keeper;
}

struct kept_advice *census_keeper_advice(struct server *server)
{
    return &keeper_of(server)->advice;
}

static enum errc small_store_view(struct census_keeper *keeper, struct census_view *ret, struct error *e)
{
    struct shared_census *fresh = shared_create();
    *ret = (struct census_view){ .census = &fresh->census, .is_fresh = true, .shared = fresh };
    const enum errc rc = census_take(keeper->server, &keeper->stop, &fresh->census, e);
    if (rc == ERRC_OK) {
        (void)atomic_fetch_add(&fresh->reference_count, 1);
        (void)pthread_mutex_lock(&keeper_lock);
        shared_drop(keeper->last);
        keeper->last = fresh;
        (void)pthread_mutex_unlock(&keeper_lock);
    }
    return rc;
}

enum errc census_keeper_get(struct server *server, enum census_need need, struct census_view *ret, struct error *e)
{
    struct census_keeper *keeper = keeper_of(server);
    META_CALL(call);
    *ret = (struct census_view){ .census = NULL };
    if (meta_call_query(&server->context, &call, &(struct meta_query){ .type = META_QRY_STATUS }, e) != ERRC_OK) {
        return e->code;
    }
    const struct meta_status *store = &call.op.service_status;
    const bool is_large =
        store->versions + store->extents + store->uploads + store->gc_items + ROWS_PER_BUCKET * store->buckets > SMALL_STORE_ROWS;
    (void)pthread_mutex_lock(&keeper_lock);
    const enum errc rc = background_collect(keeper, e);
    if (rc == ERRC_OK && is_large) {
        *ret = large_store_view(keeper, need);
    }
    (void)pthread_mutex_unlock(&keeper_lock);
    return rc != ERRC_OK || is_large ? rc : small_store_view(keeper, ret, e);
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
    shared_drop(keeper->next);
    shared_drop(keeper->last);
    json_decref(keeper->advice.members);
    mem_free(keeper);
}
