#include "features/replication/site/site_cursor.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "features/replication/bucket/destination_walk.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- mirrors ---- */

static void hold_note(struct site_mirrors *mirrors, const struct destination_state *state)
{
    bool waits = state->progress.waiting_ms != 0 && (state->cursor < state->last || state->is_catching_up);
    bool has_problem = waits || state->lag.failed > 0;
    if (mirrors->held_by[0] == '\0' && (has_problem || state->is_catching_up)) {
        (void)snprintf(mirrors->held_by, sizeof(mirrors->held_by), "the bucket %.*s %s%.140s", (int)state->bucket.len,
                       (const char *)state->bucket.data,
                       waits         ? "waits: "
                       : has_problem ? "has failed versions: "
                                     : "is catching up",
                       has_problem ? state->progress.problem : "");
    }
}

static enum errc mirror_add(void *data, const struct destination_state *state, struct error *e)
{
    struct site_mirrors *mirrors = data;
    struct site_mirror mirror = { state->bucket_id, state->cursor, state->last, 0, state->is_catching_up };
    (void)e;
    if (state->slot != META_SLOT_MIRROR) {
        return ERRC_OK;
    }
    hold_note(mirrors, state);
    mirrors->pending += state->lag.pending;
    mirrors->failed += state->lag.failed;
    const uint64_t compared = state->progress.missed_compared;
    mirrors->deletes_lost += (state->missed > compared ? state->missed - compared : 0) + state->progress.deletes_refused;
    if (state->is_closed) {
        site_items_add(&mirrors->closed, state->bucket, SLICE_EMPTY);
        return ERRC_OK;
    }
    for (unsigned reason = REASON_NONE + 1; reason < REASON_END; reason++) {
        mirror.passed_over += reason_waits((enum reason)reason) ? 0 : state->progress.failures[reason];
    }
    if ((mirrors->count & (mirrors->count - 1)) == 0) {
        mirrors->all = mem_realloc(mirrors->all, (mirrors->count > 0 ? 2 * mirrors->count : 1) * sizeof(mirror));
    }
    mirrors->all[mirrors->count++] = mirror;
    return ERRC_OK;
}

enum errc site_mirrors_read(struct service_context *process, struct site_mirrors *ret, struct error *e)
{
    *ret = (struct site_mirrors){ .count = 0 };
    enum errc rc = destinations_visit(process, mirror_add, ret, e);
    site_items_sort(&ret->closed);
    return rc;
}

static int mirror_order(const void *id, const void *mirror)
{
    uint64_t x = *(const uint64_t *)id, y = ((const struct site_mirror *)mirror)->bucket_id;
    return (x > y) - (x < y);
}

const struct site_mirror *site_mirrors_find(const struct site_mirrors *mirrors, uint64_t bucket_id)
{
    return mirrors->count > 0 ? bsearch(&bucket_id, mirrors->all, mirrors->count, sizeof(*mirrors->all), mirror_order) : NULL;
}

void site_mirrors_end(struct site_mirrors *mirrors)
{
    mem_free(mirrors->all);
    site_items_end(&mirrors->closed);
}

/* ---- marks ---- */

void site_mark_end(struct site_mark *mark)
{
    mem_free(mark->all);
    *mark = (struct site_mark){ .wall_ms = 0 };
}

static int marked_order(const void *x, const void *y)
{
    return mirror_order(&((const struct site_mirror *)x)->bucket_id, y);
}

/* What a bucket has before its mirror begins is the first walk's. */
static void mark_take(struct site_mark *mark, uint64_t wall_ms, const struct site_items *buckets, const struct site_mirrors *mirrors)
{
    *mark = (struct site_mark){ wall_ms, mem_alloc((buckets->count + 1) * sizeof(*mark->all)), buckets->count };
    for (size_t i = 0; i < buckets->count; i++) {
        const struct site_mirror *mirror = site_mirrors_find(mirrors, buckets->all[i].id);
        mark->all[i] = mirror != NULL ? *mirror : (struct site_mirror){ .bucket_id = buckets->all[i].id };
    }
    qsort(mark->all, mark->count, sizeof(*mark->all), marked_order);
}

/* Ends a mark that is reached, and one that a reader may have passed without its version. A bucket that is gone is gone there too. */
static uint64_t mark_judge(struct site_mark *mark, const struct site_items *buckets, const struct site_mirrors *mirrors)
{
    bool is_reached = true, is_void = false;
    uint64_t wall_ms = mark->wall_ms;
    for (size_t i = 0; i < buckets->count && wall_ms != 0; i++) {
        const struct site_mirror *then = bsearch(&buckets->all[i].id, mark->all, mark->count, sizeof(*then), mirror_order);
        const struct site_mirror *now = site_mirrors_find(mirrors, buckets->all[i].id);
        is_reached = is_reached && (then == NULL || (now != NULL && !now->is_catching_up && now->cursor >= then->last));
        is_void = is_void || (then != NULL && now != NULL && now->passed_over != then->passed_over);
    }
    if (is_reached || is_void) {
        site_mark_end(mark);
    }
    return is_reached && !is_void ? wall_ms : 0;
}

uint64_t site_mark_follow(struct site_mark *mark, uint64_t wall_ms, const struct site_items *buckets, const struct site_mirrors *mirrors)
{
    ASSERT(IMPLIES(mark->wall_ms != 0, mark->all != NULL));
    if (mirrors->failed > 0 || mirrors->closed.count > 0) {
        return 0;
    }
    uint64_t reached_ms = mark_judge(mark, buckets, mirrors);
    if (mark->wall_ms != 0) {
        return 0;
    }
    mark_take(mark, wall_ms, buckets, mirrors);
    return mark_judge(mark, buckets, mirrors) != 0 ? wall_ms : reached_ms;
}
