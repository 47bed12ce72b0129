/*
 * live_listing - connects listing_merge to the real source and the metadata service.
 */
#include "migration/live/live_order.h"

#include "migration/live/listing_merge.h"

#define LISTING_NS_MAX UINT64_C(300000000000) /* a source could send pages for ever */

static enum errc source_side(void *data, const struct remote_listing *listing, struct arena *arena, struct remote_page *ret,
                             struct error *e)
{
    struct live_order *live = data;
    struct remote_listing of_bucket = *listing;
    of_bucket.bucket = live->step.migration.source_bucket;
    if (atomic_load(live->order->is_abandoned)) {
        return error_set(e, ERRC_CANCELED, "the client has left");
    }
    if (env_now_ns(live->step.lane->process->env) - live->step.queued_ns > LISTING_NS_MAX) {
        return error_set(e, ERRC_UNAVAILABLE, "one page of a listing has read the source of the migration for five minutes");
    }
    enum errc rc = live_step_connect(&live->step, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = source_list(live->step.source, &of_bucket, arena, ret, e);
    if (rc != ERRC_OK || !listing->versions) {
        return rc;
    }
    return source_versions_adopt(ret, live->step.bucket.versioning != META_VERSIONING_UNSET, e);
}

static enum errc local_side(void *data, const struct meta_query *query, struct meta_call *call, struct error *e)
{
    const struct live_order *live = data;
    return meta_call_query(live->step.lane->process, call, query, e);
}

enum errc live_listing_answer(struct live_order *live, struct error *e)
{
    const struct listing_sides sides = {
        .source = source_side, .local = local_side, .data = live, .cipher = live->order->cipher, .bucket = &live->step.bucket
    };
    return listing_merge(&sides, &live->query, &live->order->reply, e);
}
