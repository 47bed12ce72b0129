#include "metadata/machine/overlay.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"

struct kv_iterator {
    const struct overlay *overlay;
    const struct kv_vt *store_vt;
    struct kv_iterator *stored;
    struct enc first, end;
    const struct listed_row *cursors[OVERLAY_LAYERS_MAX];
    const struct listed_row *row; /* the current one; NULL: that of `stored` */
};

enum call_kind {
    CALL_PUT,
    CALL_DELETE,
    CALL_DELETE_RANGE, /* from `key` to `value` */
    CALL_KEY_IN_RANGE, /* follows it once for each key that it deletes */
};

struct overlay_call {
    struct overlay_call *next;
    enum call_kind kind;
    struct slice key, value;
};

struct kv_batch {
    struct overlay *overlay;
    struct overlay_call *first, **end;
    struct error error; /* of listing a range */
};

static struct overlay *overlay_of(struct kv *kv)
{
    return container_of(kv, struct overlay, kv);
}

static const struct listed_row *row_find(const struct overlay *overlay, struct slice key)
{
    for (unsigned i = 0; i < overlay->layer_count; i++) {
        const struct listed_row *row = row_list_find(overlay->layers[i], key);
        if (row != NULL) {
            return row;
        }
    }
    return row_list_find(overlay->read_ahead, key);
}

static enum errc overlay_get(struct kv *kv, struct slice key, bool cached_only, struct enc *ret_value, struct error *e)
{
    const struct overlay *overlay = overlay_of(kv);
    const struct listed_row *row = row_find(overlay, key);
    if (row == NULL) {
        return overlay->store->vt->get(overlay->store, key, cached_only, ret_value, e);
    }
    if (row->is_absent) {
        return ERRC_NOT_FOUND;
    }
    enc_raw(ret_value, row->value.data, row->value.len);
    return ERRC_OK;
}

/* ---- iterators ---- */

static struct kv_iterator *overlay_iterate(struct kv *kv, struct slice first, struct slice end)
{
    struct kv_iterator *it = mem_zalloc(sizeof(*it));
    it->overlay = overlay_of(kv);
    it->store_vt = it->overlay->store->vt;
    it->stored = it->store_vt->iterate(it->overlay->store, first, end);
    enc_raw(&it->first, first.data, first.len);
    enc_raw(&it->end, end.data, end.len);
    return it;
}

/* The least key of the layers within the bounds, from the newest layer that has it. */
static const struct listed_row *least_row(const struct kv_iterator *it)
{
    const struct listed_row *least = NULL;
    for (unsigned i = 0; i < it->overlay->layer_count; i++) {
        const struct listed_row *row = it->cursors[i];
        if (row != NULL && (least == NULL || slice_compare(row->key, least->key) < 0)) {
            least = row;
        }
    }
    const bool is_beyond = least != NULL && it->end.len > 0 && slice_compare(least->key, enc_slice(&it->end)) >= 0;
    return is_beyond ? NULL : least;
}

/* So does its failure: a caller that got a later row instead would never learn that some were left out. */
static bool store_comes_first(const struct kv_iterator *it, struct slice key)
{
    if (it->store_vt->iterator_valid(it->stored)) {
        return slice_compare(it->store_vt->iterator_key(it->stored), key) < 0;
    }
    return it->store_vt->iterator_error(it->stored, NULL) != ERRC_OK;
}

static void key_pass(struct kv_iterator *it, struct slice key)
{
    for (unsigned i = 0; i < it->overlay->layer_count; i++) {
        if (it->cursors[i] != NULL && slice_equal(it->cursors[i]->key, key)) {
            it->cursors[i] = it->cursors[i]->next[0];
        }
    }
    if (it->store_vt->iterator_valid(it->stored) && slice_equal(it->store_vt->iterator_key(it->stored), key)) {
        it->store_vt->iterator_next(it->stored);
    }
}

/* Passes deleted keys. NULL: the store's iterator has the next row, the end or an error. */
static const struct listed_row *current_row_find(struct kv_iterator *it)
{
    for (const struct listed_row *row = least_row(it); row != NULL && !store_comes_first(it, row->key); row = least_row(it)) {
        if (!row->is_absent) {
            return row;
        }
        key_pass(it, row->key);
    }
    return NULL;
}

static void iterator_seek(struct kv_iterator *it, struct slice key)
{
    if (slice_compare(key, enc_slice(&it->first)) < 0) {
        key = enc_slice(&it->first);
    }
    for (unsigned i = 0; i < it->overlay->layer_count; i++) {
        it->cursors[i] = row_list_seek(it->overlay->layers[i], key);
    }
    it->store_vt->iterator_seek(it->stored, key);
    it->row = current_row_find(it);
}

static void iterator_next(struct kv_iterator *it)
{
    if (it->row != NULL) {
        key_pass(it, it->row->key);
    } else {
        it->store_vt->iterator_next(it->stored);
    }
    it->row = current_row_find(it);
}

static bool iterator_valid(struct kv_iterator *it)
{
    return it->row != NULL || it->store_vt->iterator_valid(it->stored);
}

static struct slice iterator_key(struct kv_iterator *it)
{
    return it->row != NULL ? it->row->key : it->store_vt->iterator_key(it->stored);
}

static struct slice iterator_value(struct kv_iterator *it)
{
    return it->row != NULL ? it->row->value : it->store_vt->iterator_value(it->stored);
}

static enum errc iterator_error(struct kv_iterator *it, struct error *e)
{
    return it->store_vt->iterator_error(it->stored, e);
}

static void iterator_destroy(struct kv_iterator *it)
{
    if (it == NULL) {
        return;
    }
    it->store_vt->iterator_destroy(it->stored);
    enc_free(&it->first);
    enc_free(&it->end);
    mem_free(it);
}

/* ---- batches ---- */

static struct kv_batch *batch_create(struct kv *kv)
{
    struct kv_batch *batch = mem_zalloc(sizeof(*batch));
    batch->overlay = overlay_of(kv);
    batch->end = &batch->first;
    return batch;
}

static void batch_destroy(struct kv_batch *batch)
{
    mem_free(batch);
}

static void batch_clear(struct kv_batch *batch)
{
    batch->first = NULL;
    batch->end = &batch->first;
    error_clear(&batch->error);
}

static void batch_add(struct kv_batch *batch, enum call_kind kind, struct slice key, struct slice value)
{
    struct arena *arena = &batch->overlay->layers[0]->arena;
    struct overlay_call *call = arena_alloc(arena, sizeof(*call));
    *call = (struct overlay_call){ .kind = kind, .key = arena_copy(arena, key) };
    call->value = arena_copy(arena, value);
    *batch->end = call;
    batch->end = &call->next;
}

static void batch_put(struct kv_batch *batch, struct slice key, struct slice value)
{
    batch_add(batch, CALL_PUT, key, value);
}

static void batch_delete(struct kv_batch *batch, struct slice key)
{
    batch_add(batch, CALL_DELETE, key, SLICE_EMPTY);
}

static void batch_delete_range(struct kv_batch *batch, struct slice first, struct slice end)
{
    batch_add(batch, CALL_DELETE_RANGE, first, end);
    struct kv_iterator *it = overlay_iterate(&batch->overlay->kv, first, end);
    for (iterator_seek(it, first); iterator_valid(it); iterator_next(it)) {
        batch_add(batch, CALL_KEY_IN_RANGE, iterator_key(it), SLICE_EMPTY);
    }
    if (batch->error.code == ERRC_OK) {
        batch->error.code = iterator_error(it, &batch->error);
    }
    iterator_destroy(it);
}

const struct overlay_call *overlay_batch_calls(const struct kv_batch *batch)
{
    return batch->first;
}

void overlay_calls_repeat(const struct overlay_call *calls, const struct kv_vt *store_vt, struct kv_batch *store_batch)
{
    for (const struct overlay_call *call = calls; call != NULL; call = call->next) {
        if (call->kind == CALL_PUT) {
            store_vt->batch_put(store_batch, call->key, call->value);
        } else if (call->kind == CALL_DELETE) {
            store_vt->batch_delete(store_batch, call->key);
        } else if (call->kind == CALL_DELETE_RANGE) {
            store_vt->batch_delete_range(store_batch, call->key, call->value);
        }
    }
}

static enum errc overlay_write(struct kv *kv, struct kv_batch *batch, struct error *e)
{
    if (batch->error.code != ERRC_OK) {
        return error_set(e, batch->error.code, "%s", batch->error.text);
    }
    for (const struct overlay_call *call = batch->first; call != NULL; call = call->next) {
        if (call->kind != CALL_DELETE_RANGE) {
            row_list_put(overlay_of(kv)->layers[0], call->key, call->kind == CALL_PUT ? &call->value : NULL);
        }
    }
    return ERRC_OK;
}

static const struct kv_vt overlay_vt = {
    .get = overlay_get,
    .batch_create = batch_create,
    .batch_destroy = batch_destroy,
    .batch_clear = batch_clear,
    .batch_put = batch_put,
    .batch_delete = batch_delete,
    .batch_delete_range = batch_delete_range,
    .write = overlay_write,
    .iterate = overlay_iterate,
    .iterator_seek = iterator_seek,
    .iterator_next = iterator_next,
    .iterator_valid = iterator_valid,
    .iterator_key = iterator_key,
    .iterator_value = iterator_value,
    .iterator_error = iterator_error,
    .iterator_destroy = iterator_destroy,
};

void overlay_init(struct overlay *overlay, struct kv *store)
{
    *overlay = (struct overlay){ .kv.vt = &overlay_vt, .store = store };
}

void overlay_push(struct overlay *overlay, struct row_list *layer, const struct row_list *read_ahead)
{
    ASSERT(overlay->layer_count < OVERLAY_LAYERS_MAX);
    for (unsigned i = overlay->layer_count++; i > 0; i--) {
        overlay->layers[i] = overlay->layers[i - 1];
    }
    overlay->layers[0] = layer;
    overlay->read_ahead = read_ahead;
}

void overlay_drop_oldest(struct overlay *overlay)
{
    ASSERT(overlay->layer_count > 0);
    overlay->layer_count--;
}
