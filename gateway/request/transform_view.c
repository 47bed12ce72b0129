#include "gateway/request/transform_view.h"

#include "common/base/mem.h"
#include "gateway/events/account_use.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/handler_request.h"
#include "gateway/s3/metric_text.h"

#include <inttypes.h>

#define ARENA_BYTES (8u << 20)

/* Never changed, once it is shared. */
struct transform_snapshot {
    atomic_uint references;
    struct arena arena;
    struct transform_list list;
};

static void snapshot_unref(struct transform_snapshot *snapshot)
{
    if (snapshot != NULL && atomic_fetch_sub(&snapshot->references, 1) == 1) {
        arena_done(&snapshot->arena);
        mem_free(snapshot);
    }
}

static struct transform_snapshot *snapshot_ref(struct transform_view *view)
{
    spin_lock_take(&view->lock);
    struct transform_snapshot *snapshot = view->snapshot;
    if (snapshot != NULL) {
        snapshot->references++;
    }
    spin_lock_give(&view->lock);
    return snapshot;
}

void transform_view_init(struct transform_view *view, bool is_used)
{
    spin_lock_init(&view->lock);
    view->cache.lease_ms = TRANSFORM_LEASE_MS;
    atomic_store(&view->cache.until_ns, is_used ? 0 : UINT64_MAX);
}

void transform_view_done(struct transform_view *view)
{
    snapshot_unref(view->snapshot);
}

void transform_view_metrics_write(struct transform_view *view, struct enc *out)
{
    static const char *const names[TRANSFORM_RESULTS] = { "ok", "refused", "failed", "busy", "abandoned" };
    metric_text_family(out, "cairn_transforms_active", "gauge", "Transformed GETs in progress.");
    enc_format(out, "cairn_transforms_active %" PRIu64 "\n", atomic_load(&view->active));
    metric_text_family(out, "cairn_transforms_total", "counter", "Transformed GETs, by how they ended.");
    for (int i = 0; i < TRANSFORM_RESULTS; i++) {
        enc_format(out, "cairn_transforms_total{result=\"%s\"} %" PRIu64 "\n", names[i], atomic_load(&view->results[i]));
    }
}

enum errc gateway_transforms_set(struct gateway *gateway, struct slice setting, uint64_t asked_ns)
{
    struct transform_view *view = &gateway->transforms;
    struct transform_snapshot *spare = mem_zalloc(sizeof(*spare));
    atomic_init(&spare->references, 1);
    arena_init(&spare->arena, ARENA_BYTES);
    struct slice kept = arena_copy(&spare->arena, setting);
    enum errc rc = setting.len > 0 && kept.data == NULL ? ERRC_CORRUPT : transform_list_decode(kept, &spare->arena, &spare->list);
    spin_lock_take(&view->lock);
    if (rc == ERRC_OK && leased_cache_is_newer(&view->cache, asked_ns)) { /* answers may overtake one another */
        struct transform_snapshot *newest = spare;
        spare = view->snapshot;
        view->snapshot = newest;
        atomic_store(&view->has_paths, newest->list.path_count > 0);
        leased_cache_renew(&view->cache, asked_ns);
    }
    spin_lock_give(&view->lock);
    snapshot_unref(spare);
    return rc;
}

/* ---- for requests ---- */

static void transforms_asked(struct request *r)
{
    const struct meta_setting_reply *reply = &r->calls->op.setting;
    if (request_call_failed(r, r->calls)) {
        return;
    }
    if (gateway_transforms_set(r->gateway, reply->outcome == META_OK ? reply->value : SLICE_EMPTY, r->http->started_ns) != ERRC_OK) {
        request_fail_with(r, S3_ERROR_INTERNAL_ERROR, "The list of transforms cannot be read.");
        return;
    }
    r->transforms_next(r);
}

void request_transforms_ask(struct request *r, request_step *next)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(TRANSFORMS_SETTING) };
    r->transforms_next = next;
    (void)request_query(r, &query, transforms_asked); /* found again as r->calls */
}

const struct transform *request_transform_find(struct request *r, struct slice bucket, struct slice owner, struct slice key,
                                               struct slice name)
{
    struct transform_snapshot *snapshot = snapshot_ref(&r->gateway->transforms);
    if (snapshot == NULL) {
        return NULL;
    }
    const struct transform_path *path = transform_list_path(&snapshot->list, bucket, owner, key);
    const struct transform *found = transform_list_find(&snapshot->list, path != NULL ? path->name : name);
    if (path == NULL && found != NULL && !account_may_use(found->accounts, owner)) {
        found = NULL;
    }
    struct transform *copy = found != NULL ? request_zalloc(r, sizeof(*copy) + found->name.len + found->box.len) : NULL;
    if (copy != NULL) {
        uint8_t *bytes = (uint8_t *)(copy + 1);
        *copy = *found;
        copy->place = copy->accounts = SLICE_EMPTY;
        copy->name.data = memcpy(bytes, found->name.data, found->name.len);
        copy->box.data = memcpy(bytes + found->name.len, found->box.data, found->box.len);
    }
    snapshot_unref(snapshot);
    return copy;
}

bool request_transform_forbids(struct request *r, struct slice bucket, struct slice owner, struct slice key)
{
    if (!atomic_load(&r->gateway->transforms.has_paths) || request_transform_find(r, bucket, owner, key, SLICE_EMPTY) == NULL) {
        return false;
    }
    request_fail_with(r, S3_ERROR_ACCESS_DENIED, "The object is under a path that is bound to a transform, so only GetObject can read it.");
    return true;
}
