/*
 * live_listing - connects listing_merge to the real source and the metadata service.
 */
#include "features/migration/live/live_order.h"

#include "features/migration/live/listing_merge.h"
#include "features/migration/live/served_key.h"

static enum errc source_side(void *data, const struct remote_listing *listing, struct arena *arena, struct remote_page *ret,
                             struct error *e)
{
    struct live_order *live = data;
    struct remote_listing of_bucket = *listing;
    of_bucket.bucket = live->step.migration.source_bucket;
    of_bucket.deadline_ns = live->step.queued_ns + SOURCE_LISTING_NS_MAX;
    if (atomic_load(live->order->is_abandoned)) {
        return error_set(e, ERRC_CANCELED, "the client has left");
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

/* A listing of a folder can show keys that the listing of the bucket hides. One of them is enough to make the comparison fail. */
enum errc live_listing_answer(struct live_order *live, struct error *e)
{
    __attribute__((cleanup(enc_free))) struct enc key = ENC_INIT;
    const struct listing_sides sides = { .source = source_side,
                                         .local = local_side,
                                         .data = live,
                                         .cipher = live->order->cipher,
                                         .bucket = &live->step.bucket,
                                         .source_key = &key };
    const struct slice prefix = live->query.prefix;
    enum errc rc = listing_merge(&sides, &live->query, &live->order->reply, e);
    if (rc != ERRC_OK || key.len == 0 || prefix.len == 0 || memchr(prefix.data, '/', prefix.len) == NULL) {
        return rc;
    }
    rc = served_key_record(&live->step, enc_slice(&key), e);
    if (rc != ERRC_CONFLICT) {
        return rc;
    }
    enc_reset(&live->order->reply);
    return listing_merge(&sides, &live->query, &live->order->reply, e); /* now it takes only the local rows */
}
