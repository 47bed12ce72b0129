/* Usage over time: of each series its points from the newest back to the one that holds at some hour. */
#include "common/base/bytes.h"
#include "metadata/machine/read.h"

#define HOUR_BYTES 4

static enum errc point_take(struct reader *r, struct kv_iterator *it, struct meta_usage_point *ret_point)
{
    uint8_t series[KEY_BYTES_MAX];
    size_t len;
    struct slice key = r->kv->vt->iterator_key(it);
    size_t used = key_unescape(key, 1, series, &len);
    bool whole = used > 0 && len > 0 && key.len == 1 + used + HOUR_BYTES;
    enum errc rc = whole ? record_amount_decode(r->kv->vt->iterator_value(it), &ret_point->amount) : ERRC_CORRUPT;
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "a point of usage");
    }
    ret_point->hour = ~load_be32(key.data + 1 + used);
    ret_point->series = arena_copy(r->arena, slice_of(series, len));
    return ret_point->series.data != NULL ? ERRC_OK : error_set(r->e, ERRC_LIMIT, "metadata query: too large");
}

/* Behind this point: at the next older one if that is wanted, else at the next series. */
static void key_behind(struct key *key, struct slice series, uint64_t hour, uint64_t first_hour)
{
    if (hour > first_hour && hour <= UINT32_MAX) {
        key_usage(key, series, (uint32_t)hour - 1);
    } else {
        key_usage_after(key, series);
    }
}

static enum errc points_take(struct reader *r, struct kv_iterator *it, uint32_t limit, struct meta_usage_reply *reply)
{
    const struct kv_vt *vt = r->kv->vt;
    while (reply->count < limit && vt->iterator_valid(it)) {
        struct meta_usage_point *point = &reply->points[reply->count++];
        enum errc rc = point_take(r, it, point);
        if (rc != ERRC_OK) {
            return rc;
        }
        if (point->hour > r->query->from) {
            vt->iterator_next(it);
        } else {
            struct key next;
            key_usage_after(&next, point->series);
            vt->iterator_seek(it, key_slice(&next));
        }
    }
    reply->truncated = vt->iterator_valid(it);
    return ERRC_OK;
}

enum errc read_usage_query(struct reader *r)
{
    const struct meta_query *query = r->query;
    struct key first, end, behind;
    struct kv_iterator *it;
    uint32_t limit = read_limit(r, META_USAGE_POINTS_MAX);
    struct meta_usage_reply reply = { .points = arena_zalloc(r->arena, limit * sizeof(*reply.points)) };
    if (reply.points == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    key_begin(&first, TABLE_USAGE);
    key_escaped(&first, query->prefix);
    end = first;
    key_successor(&end);
    key_behind(&behind, query->marker, query->marker_seq, query->from);
    enum errc rc = read_walk(r, &first, &end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (slice_compare(key_slice(&behind), key_slice(&first)) > 0) {
        r->kv->vt->iterator_seek(it, key_slice(&behind));
    }
    rc = read_walk_end(r, it, points_take(r, it, limit, &reply));
    if (rc == ERRC_OK) {
        meta_usage_reply_encode(r->reply, &reply);
    }
    return rc;
}
