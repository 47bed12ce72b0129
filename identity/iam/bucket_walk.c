#include "identity/iam/bucket_walk.h"

#include "common/base/mem.h"
#include "service/service_context.h"

#include <stdio.h>

#define PAGE 1000
#define ARENA_BYTES (4u << 20)

struct user_ask {
    struct meta_op op;
    struct arena arena;
    struct waiter waiter;
};

static void on_answer(struct meta_op *op)
{
    waiter_wake(op->data, op->status);
}

static void user_ask(struct service_context *process, struct user_ask *ask, uint64_t bucket_id)
{
    const struct meta_query query = { .type = META_QRY_QUOTAS, .bucket_id = bucket_id };
    arena_init(&ask->arena, ARENA_BYTES);
    waiter_init(&ask->waiter);
    meta_op_init(&ask->op, process->completions, &ask->arena, on_answer, &ask->waiter);
    meta_query(process->meta, &ask->op, &query);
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
        rc = rc == ERRC_OK ? walk->see(walk->data, &buckets[i], status == ERRC_OK ? asks[i].op.quotas.user : SLICE_EMPTY, e) : rc;
        meta_op_release(&asks[i].op);
        arena_done(&asks[i].arena);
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
    char marker[BUCKET_NAME_BYTES_MAX + 1] = "";
    enum errc rc = ERRC_OK;
    for (bool more = true; more;) {
        struct arena arena;
        struct meta_op op;
        const struct meta_query ask = { .type = META_QRY_BUCKETS, .marker = slice_str(marker), .limit = PAGE };
        arena_init(&arena, ARENA_BYTES);
        rc = wait_query(process->meta, process->completions, &arena, &op, &ask, e);
        rc = rc == ERRC_OK ? page_see(process, walk, &op.buckets, e) : rc;
        more = rc == ERRC_OK && op.buckets.truncated && op.buckets.count > 0;
        if (more) {
            struct slice last = op.buckets.buckets[op.buckets.count - 1].name;
            (void)snprintf(marker, sizeof(marker), "%.*s", (int)last.len, (const char *)last.data);
        }
        meta_op_release(&op);
        arena_done(&arena);
    }
    return rc;
}
