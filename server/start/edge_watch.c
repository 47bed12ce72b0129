#include "server/start/edge_watch.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "features/service/cluster_duty.h"
#include "gateway/request/access/access_check.h"
#include "gateway/request/object/edge_answers.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/server.h"

#define ROUND_MS 1000

struct edge_watch {
    struct server *server;
    struct executor *executor;
    struct cluster_duty duty;
    atomic_bool stops;
};

static bool block_check(struct server *server, const struct meta_bucket *bucket, struct arena *arena)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = access_block_setting(arena, bucket->owner) };
    META_CALL(call);
    struct error e = ERROR_INIT;
    const bool has_answer = meta_call_query(&server->context, &call, &query, &e) == ERRC_OK;
    if (has_answer && call.op.setting.outcome == META_OK) {
        edge_answers_block_set(server->s3.edge_answers, bucket, public_access_block_parse(call.op.setting.value));
    }
    return has_answer;
}

/* False: the metadata service does not answer. */
static bool bucket_check(struct server *server, struct slice name)
{
    META_CALL(call);
    struct error e = ERROR_INIT;
    bool has_answer = meta_call_bucket(&server->context, &call, name, &e) == ERRC_OK;
    if (has_answer) {
        const struct meta_bucket deleted = { .name = name };
        const struct meta_bucket *bucket = call.op.buckets.count > 0 ? &call.op.buckets.buckets[0] : &deleted;
        if (edge_answers_knows(server->s3.edge_answers, bucket)) { /* otherwise that has ended its answers */
            has_answer = block_check(server, bucket, &call.arena);
        }
    }
    return has_answer;
}

static void work(struct cluster_duty *duty)
{
    struct edge_watch *watch = container_of(duty, struct edge_watch, duty);
    char name[BUCKET_NAME_BYTES_MAX + 1];
    for (size_t at = 0; !atomic_load(&watch->stops) && edge_answers_bucket_next(watch->server->s3.edge_answers, &at, name);) {
        if (!bucket_check(watch->server, slice_str(name))) {
            break;
        }
    }
    cluster_duty_repeat(duty, ROUND_MS);
}

struct edge_watch *edge_watch_start(struct server *server)
{
    struct edge_watch *watch = mem_zalloc(sizeof(*watch));
    watch->server = server;
    watch->executor = server->env->vt->executor_create(server->env, "cache-watch", 1);
    cluster_duty_init(&watch->duty, watch->executor, work);
    cluster_duty_begin(&watch->duty);
    return watch;
}

void edge_watch_stop(struct edge_watch *watch)
{
    atomic_store(&watch->stops, true);
    cluster_duty_stop(&watch->duty);
    executor_destroy(watch->executor);
    mem_free(watch);
}
