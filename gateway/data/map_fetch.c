#include "gateway/data/map_fetch.h"

#include "common/base/mem.h"

#define STARTS_MAX        4
#define PAGES_MAX         2048 /* 1 GiB, several times the largest map */
#define WHOLE_ARENA_BYTES (8u << 20)

struct map_fetch *map_fetch_create(struct map_copy *known)
{
    struct map_fetch *fetch = mem_zalloc(sizeof(*fetch));
    if (known != NULL) {
        fetch->base = map_copy_ref(known);
        fetch->since = map_copy_stamp(known);
    }
    return fetch;
}

static void fetch_forget(struct map_fetch *fetch)
{
    map_copy_unref(fetch->base);
    fetch->base = NULL;
    fetch->since = (struct map_stamp){ 0 }; /* no state has revision 0 */
    enc_free(&fetch->changes);
    enc_free(&fetch->cursor);
}

void map_fetch_destroy(struct map_fetch *fetch)
{
    if (fetch != NULL) {
        fetch_forget(fetch);
        map_copy_unref(fetch->result);
        mem_free(fetch);
    }
}

struct meta_query map_fetch_query(const struct map_fetch *fetch)
{
    if (fetch->asks_whole) {
        return (struct meta_query){ .type = META_QRY_CLUSTER };
    }
    return (struct meta_query){
        .type = META_QRY_MAP, .from = fetch->since.revision, .marker_seq = fetch->since.digest, .marker = enc_slice(&fetch->cursor)
    };
}

bool map_fetch_fall_back(struct map_fetch *fetch)
{
    const bool can = !fetch->asks_whole;
    fetch_forget(fetch);
    fetch->asks_whole = true;
    return can;
}

static enum errc whole_take(struct map_fetch *fetch, struct slice answer)
{
    struct arena arena;
    struct meta_cluster_reply map;
    arena_init(&arena, WHOLE_ARENA_BYTES);
    enum errc rc = meta_cluster_reply_decode(answer, &arena, &map);
    if (rc == ERRC_OK) {
        rc = map_copy_of(&map, &fetch->result);
    }
    arena_done(&arena);
    return rc;
}

static bool copy_is(const struct map_copy *copy, struct map_stamp stamp)
{
    return copy != NULL && map_stamp_equal(map_copy_stamp(copy), stamp);
}

/* Leaves no result if the answers do not add up to `stamp`. */
static enum errc fetch_finish(struct map_fetch *fetch, struct map_stamp stamp, struct map_copy *newest)
{
    struct map_copy *copy = NULL;
    enum errc rc = ERRC_OK;
    if (copy_is(newest, stamp)) {
        copy = map_copy_ref(newest);
    } else {
        rc = map_copy_next(fetch->base, enc_slice(&fetch->changes), stamp.revision, &copy);
    }
    if (copy_is(copy, stamp)) {
        fetch->result = map_copy_ref(copy);
    }
    map_copy_unref(copy);
    fetch_forget(fetch);
    return rc;
}

static enum errc page_take(struct map_fetch *fetch, struct slice answer, struct map_copy *newest)
{
    struct map_page page;
    const enum errc rc = map_page_decode(answer, &page);
    if (rc != ERRC_OK) {
        return rc;
    }
    const bool starts = page.has_rows && fetch->cursor.len == 0;
    if (starts) {
        fetch_forget(fetch);
        fetch->start_count++;
    }
    if (starts || !page.has_rows) {
        fetch->since = page.stamp;
    }
    enc_raw(&fetch->changes, page.changes.data, page.changes.len);
    enc_reset(&fetch->cursor);
    enc_raw(&fetch->cursor, page.cursor.data, page.cursor.len);
    return page.is_last ? fetch_finish(fetch, page.stamp, newest) : ERRC_OK;
}

enum errc map_fetch_take(struct map_fetch *fetch, struct slice answer, struct map_copy *newest, struct error *e)
{
    const enum errc rc = fetch->asks_whole ? whole_take(fetch, answer) : page_take(fetch, answer, newest);
    if (rc != ERRC_OK) {
        return error_set(e, rc, "the cluster map cannot be decoded: %s", errc_text(rc));
    }
    if (fetch->result == NULL && (fetch->start_count > STARTS_MAX || ++fetch->page_count > PAGES_MAX)) {
        return error_set(e, ERRC_UNAVAILABLE, "no consistent cluster map could be read in %u pages", fetch->page_count);
    }
    return ERRC_OK;
}
