#include "features/identity/iam/bucket_walk.h"

#include "common/base/mem.h"
#include "features/service/job_call.h"
#include "features/service/service_context.h"

#define PAGE 1000

struct user_ask {
    struct meta_call call;
    struct waiter waiter;
};

static void on_answer(struct meta_op *op)
{
    waiter_wake(op->data, op->status);
}

static void user_ask(struct service_context *process, struct user_ask *ask, uint64_t bucket_id)
{
    const struct meta_query query = { .type = META_QRY_QUOTAS, .bucket_id = bucket_id };
    waiter_init(&ask->waiter);
    job_call_query(&(struct job_caller){ process->meta, process->env, process->completions }, &ask->call, &query, on_answer, &ask->waiter);
}

/* FORMAT: voters below level 5, where no bucket has a user. */
static enum errc users_see(struct service_context *process, const struct bucket_walk *walk, const struct meta_bucket *buckets,
                           uint32_t count, struct error *e)
{
    struct user_ask *asks = mem_zalloc(count * sizeof(*asks));
    enum errc rc = ERRC_OK;
    for (uint32_t i = 0; i < count; i++) {
        user_ask(process, &asks[i], buckets[i].id);
    }
    for (uint32_t i = 0; i < count; i++) {
        enum errc status = waiter_wait(&asks[i].waiter);
        if (rc == ERRC_OK && status != ERRC_OK && status != ERRC_FORMAT) {
            rc = error_set(e, status, "metadata query: %s", errc_text(status));
        }
        rc = rc == ERRC_OK ? walk->see(walk->data, &buckets[i], status == ERRC_OK ? asks[i].call.op.quotas.user : SLICE_EMPTY, e) : rc;
        meta_call_end(&asks[i].call);
    }
    mem_free(asks);
    return rc;
}

static enum errc page_see(struct service_context *process, const struct bucket_walk *walk, const struct meta_buckets_reply *page,
                          struct error *e)
{
    enum errc rc = ERRC_OK;
    for (uint32_t at = 0; rc == ERRC_OK && at < page->count; at += walk->with_users ? BUCKET_WALK_ASKS : 1) {
        uint32_t left = page->count - at;
        rc = walk->with_users ? users_see(process, walk, &page->buckets[at], left < BUCKET_WALK_ASKS ? left : BUCKET_WALK_ASKS, e)
                              : walk->see(walk->data, &page->buckets[at], SLICE_EMPTY, e);
    }
    return rc;
}

enum errc bucket_walk_run(struct service_context *process, const struct bucket_walk *walk, struct error *e)
{
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = PAGE);
    while (meta_pages_next(process, &pages, e)) {
        pages.status = page_see(process, walk, &pages.call.op.buckets, e);
    }
    return pages.status;
}
