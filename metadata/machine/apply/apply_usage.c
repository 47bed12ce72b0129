/*
 * Usage over time: points of series, the newest first. Only a change is stored, so what stands still costs one row.
 */
#include "metadata/machine/machine_state.h"

#define TRIM_ROWS_MAX 16 /* of one series in one command; it gains one */

static bool is_same(struct meta_amount a, struct meta_amount b)
{
    return a.bytes == b.bytes && a.objects == b.objects;
}

/* What the series said at this hour: nothing, if it has no point so early. `it` stands at that point. */
static enum errc amount_at(struct apply *a, struct kv_iterator *it, struct slice series, uint32_t hour, struct meta_amount *ret_amount)
{
    const struct kv_vt *vt = a->m->kv->vt;
    struct key key;
    key_usage(&key, series, hour);
    vt->iterator_seek(it, key_slice(&key));
    *ret_amount = (struct meta_amount){ 0, 0 };
    if (!vt->iterator_valid(it)) {
        return vt->iterator_error(it, a->e);
    }
    enum errc rc = record_amount_decode(vt->iterator_value(it), ret_amount);
    return rc == ERRC_OK ? ERRC_OK : record_error(a->e, rc, "a point of usage");
}

/* The point that holds at the first hour that is kept stays, unless it says "nothing" and is the last. */
static enum errc series_trim(struct apply *a, struct kv_iterator *it, struct slice series, uint32_t first_hour)
{
    const struct kv_vt *vt = a->m->kv->vt;
    struct meta_amount then;
    struct key holding = { .len = 0 };
    enum errc rc = amount_at(a, it, series, first_hour, &then);
    if (rc != ERRC_OK || !vt->iterator_valid(it)) {
        return rc;
    }
    key_raw(&holding, vt->iterator_key(it).data, vt->iterator_key(it).len);
    vt->iterator_next(it);
    for (unsigned i = 0; i < TRIM_ROWS_MAX && vt->iterator_valid(it); i++, vt->iterator_next(it)) {
        vt->batch_delete(a->m->batch, vt->iterator_key(it));
    }
    if (vt->iterator_valid(it)) {
        return ERRC_OK;
    }
    if (is_same(then, (struct meta_amount){ 0, 0 })) {
        apply_delete(a, &holding);
    }
    return vt->iterator_error(it, a->e);
}

static enum errc point_put(struct apply *a, const struct meta_usage_point *point)
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    struct meta_amount before;
    key_usage(&first, point->series, UINT32_MAX);
    key_usage_after(&end, point->series);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    enum errc rc = amount_at(a, it, point->series, point->hour, &before);
    if (rc == ERRC_OK && !is_same(before, point->amount)) {
        struct enc *record = machine_record(a->m);
        key_usage(&first, point->series, point->hour);
        record_amount_encode(record, &point->amount);
        apply_put(a, &first, record);
    }
    if (rc == ERRC_OK && point->hour > META_USAGE_HOURS_KEPT) {
        rc = series_trim(a, it, point->series, point->hour - META_USAGE_HOURS_KEPT);
    }
    kv->vt->iterator_destroy(it);
    return rc;
}

enum errc apply_usage_put(struct apply *a, const struct meta_usage_put *cmd)
{
    enum errc rc = ERRC_OK;
    for (uint32_t i = 0; i < cmd->count && rc == ERRC_OK; i++) {
        if (i > 0 && slice_compare(cmd->points[i - 1].series, cmd->points[i].series) >= 0) {
            apply_outcome(a, META_INVALID);
            return ERRC_OK;
        }
        rc = point_put(a, &cmd->points[i]);
    }
    return rc;
}
