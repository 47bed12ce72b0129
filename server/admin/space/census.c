#include "server/admin/space/census.h"

#include "common/base/mem.h"
#include "server/server.h"

#include <stdlib.h>

#define BUCKETS_PAGE 1000

struct counting {
    struct server *server;
    const atomic_bool *stop;
    struct census *census;
    struct census_bucket bucket; /* that is being read */
    struct error *e;
};

/* Doubles an array that is full. */
static void *with_room(void *items, size_t count, size_t item_bytes)
{
    return (count & (count - 1)) == 0 ? mem_realloc(items, (2 * count + 1) * item_bytes) : items;
}

static void sum_add(struct counting *counting, enum meta_space_holder holder, const struct meta_space_sum *more)
{
    struct census *census = counting->census;
    for (size_t i = counting->bucket.first_row; i < census->row_count; i++) {
        struct meta_space_sum *sum = &census->rows[i].sum;
        if (census->rows[i].holder == holder && meta_space_kind_equal(sum->kind, more->kind)) {
            sum->data_bytes += more->data_bytes;
            sum->parity_bytes += more->parity_bytes;
            sum->dead_bytes += more->dead_bytes;
            sum->shared_bytes += more->shared_bytes;
            sum->foreign_bytes += more->foreign_bytes;
            sum->compressed_bytes += more->compressed_bytes;
            sum->saved_bytes += more->saved_bytes;
            return;
        }
    }
    census->rows = with_room(census->rows, census->row_count, sizeof(*census->rows));
    census->rows[census->row_count++] = (struct census_row){ counting->bucket.id, holder, *more };
    counting->bucket.row_count++;
}

static enum errc holder_count(struct counting *counting, enum meta_space_holder holder)
{
    META_CALL(call);
    const struct meta_space_reply *page = &call.op.space;
    struct meta_query query = { .type = META_QRY_SPACE,
                                .from = holder,
                                .bucket_id = counting->bucket.id,
                                .range_first = counting->server->store.config.copies_bytes_max,
                                .range_length = META_SPACE_SAMPLE_VERSIONS };
    do {
        if (atomic_load(counting->stop)) {
            return error_set(counting->e, ERRC_CANCELED, "the server is stopping");
        }
        const enum errc rc = meta_call_query(&counting->server->context, &call, &query, counting->e);
        if (rc != ERRC_OK) {
            return rc;
        }
        for (uint32_t i = 0; i < page->count; i++) {
            sum_add(counting, holder, &page->sums[i]);
        }
        if (holder < META_SPACE_UPLOADS) {
            counting->bucket.unused[holder].data_bytes += page->unused.data_bytes;
            counting->bucket.unused[holder].parity_bytes += page->unused.parity_bytes;
        }
        counting->bucket.rows += page->rows;
        counting->bucket.is_sampled |= page->is_sampled;
        query.ids = page->next;
    } while (query.ids.len > 0);
    return ERRC_OK;
}

/* Bucket 0 stands for the queues. */
static enum errc bucket_count(struct counting *counting, const struct meta_bucket *bucket)
{
    struct census *census = counting->census;
    const uint64_t id = bucket->id;
    const unsigned end = id != 0 ? META_SPACE_RESTORED : META_SPACE_HOLDER_COUNT;
    counting->bucket = (struct census_bucket){ .id = id, .first_row = census->row_count };
    for (unsigned holder = id != 0 ? META_SPACE_CURRENT : META_SPACE_RESTORED; holder < end; holder++) {
        const enum errc rc = holder_count(counting, holder);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    if (id != 0) {
        counting->bucket.name = mem_format("%.*s", (int)bucket->name.len, (const char *)bucket->name.data);
        counting->bucket.owner = mem_format("%.*s", (int)bucket->owner.len, (const char *)bucket->owner.data);
    }
    census->is_sampled |= counting->bucket.is_sampled;
    census->buckets = with_room(census->buckets, census->bucket_count, sizeof(*census->buckets));
    census->buckets[census->bucket_count++] = counting->bucket;
    return ERRC_OK;
}

static int bucket_order(const void *left, const void *right)
{
    const struct census_bucket *a = left, *b = right;
    return (a->id > b->id) - (a->id < b->id);
}

enum errc census_take(struct server *server, const atomic_bool *stop, struct census *ret, struct error *e)
{
    struct counting counting = { .server = server, .stop = stop, .census = ret, .e = e };
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = BUCKETS_PAGE);
    const struct meta_buckets_reply *page = &pages.call.op.buckets;
    *ret = (struct census){ .began_ns = env_now_ns(server->env) };
    while (meta_pages_next(&server->context, &pages, e)) {
        for (uint32_t i = 0; i < page->count && pages.status == ERRC_OK; i++) {
            pages.status = bucket_count(&counting, &page->buckets[i]);
        }
    }
    if (pages.status != ERRC_OK) {
        return pages.status;
    }
    const enum errc rc = bucket_count(&counting, &(struct meta_bucket){ .id = 0 });
    if (rc != ERRC_OK) {
        return rc;
    }
    qsort(ret->buckets, ret->bucket_count, sizeof(*ret->buckets), bucket_order);
    ret->ended_ns = env_now_ns(server->env);
    return ERRC_OK;
}

void census_free(struct census *census)
{
    for (size_t i = 0; i < census->bucket_count; i++) {
        mem_free(census->buckets[i].name);
        mem_free(census->buckets[i].owner);
    }
    mem_free(census->rows);
    mem_free(census->buckets);
    *census = (struct census){ 0 };
}

struct census_bucket census_bucket_find(const struct census *census, uint64_t id)
{
    const struct census_bucket empty = { .id = id };
    const struct census_bucket *found = bsearch(&empty, census->buckets, census->bucket_count, sizeof(empty), bucket_order);
    return found != NULL ? *found : empty;
}
