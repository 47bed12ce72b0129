/*
 * live_object - answers a query for an object that has not arrived, as the metadata will answer it afterwards.
 */
#include "features/migration/live/live_order.h"

#include "features/migration/copy/lane_key.h"
#include "features/migration/live/served_key.h"
#include "features/migration/live/source_rows.h"
#include "features/migration/source/source_object.h"
#include "features/remote/pool/local_source.h"
#include "gateway/request/handler_request.h"

static struct source_request request_of(const struct live_order *live)
{
    const bool names_version = live->query.has_version && live->step.bucket.versioning != META_VERSIONING_UNSET;
    return (struct source_request){ .bucket = live->step.migration.source_bucket,
                                    .key = live->query.key,
                                    .version_id = names_version ? live->order->version_id : SLICE_EMPTY };
}

static enum errc row_fill(const struct live_order *live, const struct source_object *object, struct meta_row *ret, struct error *e)
{
    const struct remote_entry entry = { .is_marker = object->is_marker,
                                        .version_id = object->version_id,
                                        .mtime_ms = object->mtime_ms,
                                        .size = object->size,
                                        .etag = object->etag,
                                        .storage_class = object->storage_class };
    return source_row_make(live->order->cipher, &entry, ret, e);
}

/* Sets the reply's outcome and row. */
static enum errc version_find(struct live_order *live, struct source_object *object, struct meta_object_reply *reply, struct error *e)
{
    const struct source_request request = request_of(live);
    const struct meta_query *query = &live->query;
    reply->outcome = query->has_version ? META_NO_VERSION : META_NO_KEY;
    enum errc rc = source_head(live->step.source, &request, &live->arena, object, e);
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    error_clear(e);
    if (rc == ERRC_NOT_FOUND && !object->is_marker) {
        return ERRC_OK;
    }
    if (live->step.bucket.versioning == META_VERSIONING_UNSET) { /* Google and R2 name a version nevertheless */
        object->version_id = slice_str("null");
    }
    struct meta_row row;
    rc = row_fill(live, object, &row, e);
    if (rc != ERRC_OK || (query->has_version && !meta_row_is(&row, &query->version))) {
        return rc;
    }
    reply->row = row;
    if (query->has_version || !object->is_marker) {
        reply->outcome = META_OK;
    }
    return ERRC_OK;
}

static enum errc part_find(struct live_order *live, struct source_object *part, struct meta_object_reply *reply, struct error *e)
{
    struct source_request request = request_of(live);
    request.part_number = live->query.part_number;
    if (request.part_number > 1 && request.part_number > reply->parts_count) {
        reply->outcome = META_NO_PART;
        return ERRC_OK;
    }
    if (request.part_number == 0 || reply->parts_count == 0) {
        return ERRC_OK;
    }
    const enum errc rc = source_head(live->step.source, &request, &live->arena, part, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (part->first > reply->row.size || part->length > reply->row.size - part->first) {
        return error_set(e, ERRC_CORRUPT, "the source reports a part outside its object");
    }
    reply->part_offset = part->first;
    reply->part_size = part->length;
    reply->part_checksum = checksum_to_meta(&part->checksum);
    return ERRC_OK;
}

static enum errc attributes_find(struct live_order *live, const struct source_object *object, struct meta_object_reply *reply,
                                 struct error *e)
{
    const struct source_request request = request_of(live);
    enum errc rc = ERRC_OK;
    struct source_object tagged = *object;
    if (object->tag_count > 0 || live->order->needs_tags) {
        rc = source_tags(live->step.source, &request, &live->arena, &tagged, e);
    }
    reply->attributes = tagged.attributes;
    reply->row.has_attributes = meta_attributes_any(&reply->attributes);
    return rc;
}

static enum errc version_pull(struct live_order *live, struct error *e)
{
    META_CALL(call);
    enum errc rc = live_pull(live->pulls, &live->step, live->query.key, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = meta_call_query(live->step.lane->process, &call, &live->query, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (call.op.object.outcome == META_NOT_ARRIVED) {
        return error_set(e, ERRC_UNAVAILABLE, "the key has not arrived from the source of the migration");
    }
    enc_raw(&live->order->reply, call.op.call.reply.data, call.op.call.reply.len);
    return ERRC_OK;
}

struct description {
    struct live_order *live;
    const struct source_object *object;
    struct meta_object_reply reply;
};

static enum errc record_seal(struct copy_lane *lane, void *data)
{
    struct description *description = data;
    struct lane_key key = { .is_used = false };
    enum errc rc = lane_key_make(lane, &key, description->live->query.key, description->object);
    if (rc == ERRC_OK) {
        rc = lane_key_seal(lane, &key, &description->live->arena, &description->reply.body, &description->reply.attributes);
    }
    lane_key_end(&key);
    return rc;
}

/*
 * The record is encrypted as the copy's will be, with an object key that serves only this request. The gateway then reports the same
 * encryption, and demands the same right to a KMS key, before and after the object arrives.
 */
static enum errc description_send(struct description *description, struct error *e)
{
    struct live_order *live = description->live;
    struct copy_lane lane = { .copier = live->step.lane->process->copier,
                              .bucket_id = live->step.bucket_id,
                              .stops = &live->step.lane->stops };
    const enum errc rc = live->query.want_body ? copy_lane_attempt(&lane, record_seal, description) : ERRC_OK;
    copy_lane_end(&lane);
    if (lane.has_ended) { /* the migration has just finished, so the local answer is final */
        return version_pull(live, e);
    }
    if (rc != ERRC_OK) {
        return error_set(e, ERRC_UNAVAILABLE, "%s", lane.error.text);
    }
    meta_object_reply_encode(&live->order->reply, &description->reply);
    return ERRC_OK;
}

static enum errc version_describe(struct live_order *live, const struct source_object *object, struct meta_object_reply reply,
                                  struct error *e)
{
    struct source_object part;
    reply.body = (struct meta_body){ .headers = object->headers,
                                     .user_metadata = object->user_metadata,
                                     .checksum = checksum_to_meta(&object->checksum) };
    if (object->may_be_composite) { /* a client would take it for that of the whole object */
        reply.body.checksum = (struct meta_checksum){ .algorithm = CHECKSUM_NONE };
    }
    reply.parts_count = object->part_count;
    enum errc rc = attributes_find(live, object, &reply, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = part_find(live, &part, &reply, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (live->query.part_number > 0 && reply.parts_count > 1 && reply.part_size == reply.row.size) {
        return version_pull(live, e); /* the source ignores the number, so only the copy can tell where its parts are */
    }
    return description_send(&(struct description){ live, object, reply }, e);
}

static enum errc source_answer(struct live_order *live, struct error *e)
{
    struct source_object object = { .is_marker = false };
    struct meta_object_reply reply = { .bucket = live->step.bucket };
    enum errc rc = version_find(live, &object, &reply, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (reply.outcome != META_OK || object.is_marker) {
        meta_object_reply_encode(&live->order->reply, &reply);
        return ERRC_OK;
    }
    rc = served_key_record(&live->step, live->query.key, e);
    if (rc == ERRC_CONFLICT) { /* the local answer is final now */
        return version_pull(live, e);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    return live->order->work == MIGRATION_PULL ? version_pull(live, e) : version_describe(live, &object, reply, e);
}

/* A key arrives before its original is freed. So if it still has not arrived, the source has answered for the whole key. */
static enum errc arrival_prefer(struct live_order *live, enum errc source_rc, struct error *e)
{
    META_CALL(call);
    const enum errc rc = meta_call_query(live->step.lane->process, &call, &live->query, e);
    if (rc != ERRC_OK || call.op.object.outcome == META_NOT_ARRIVED) {
        return rc != ERRC_OK ? rc : source_rc;
    }
    error_clear(e);
    enc_reset(&live->order->reply);
    enc_raw(&live->order->reply, call.op.call.reply.data, call.op.call.reply.len);
    return ERRC_OK;
}

enum errc live_object_answer(struct live_order *live, struct error *e)
{
    enum errc rc = live_step_connect(&live->step, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = source_answer(live, e);
    return remote_is_being_freed(live->step.source) ? arrival_prefer(live, rc, e) : rc;
}
