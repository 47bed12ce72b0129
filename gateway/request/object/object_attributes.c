#include "gateway/request/object/object_attributes.h"

#include "common/base/assert.h"
#include "gateway/request/access/acl_request.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/object/request_seal.h"
#include "gateway/request/request_migration.h"
#include "gateway/s3/s3_tag_header.h"
#include "gateway/s3/s3_time.h"

_Static_assert((int)S3_LOCK_GOVERNANCE == (int)META_LOCK_GOVERNANCE && (int)S3_LOCK_COMPLIANCE == (int)META_LOCK_COMPLIANCE,
               "modes are handed over as they are");
_Static_assert((int)S3_HOLD_ON == (int)META_HOLD_ON && (int)S3_HOLD_OFF == (int)META_HOLD_OFF, "holds too");

struct s3_lock object_lock_of(const struct meta_attributes *in)
{
    return (struct s3_lock){
        .mode = (enum s3_lock_mode)in->lock_mode,
        .retain_until_ms = in->retain_until_ms,
        .hold = (enum s3_hold)in->hold,
        .event_hold = (enum s3_hold)in->event_hold,
        .event = { in->event_days, in->event_years },
    };
}

struct meta_attributes object_lock_attributes(const struct s3_lock *lock)
{
    return (struct meta_attributes){
        .lock_mode = (uint8_t)lock->mode,
        .hold = (uint8_t)lock->hold,
        .retain_until_ms = lock->retain_until_ms,
        .event_hold = (uint8_t)lock->event_hold,
        .event_days = lock->event.days,
        .event_years = lock->event.years,
    };
}

/* ---- tags ---- */

struct slice object_tags_encode(struct request *r, const struct s3_tag *tags, size_t count)
{
    struct enc pairs = ENC_INIT;
    for (size_t i = 0; i < count; i++) {
        meta_pairs_append(&pairs, tags[i].key, tags[i].value);
    }
    struct slice copy = arena_copy(&r->scratch, enc_slice(&pairs)); /* bounded by s3_tags_check() */
    ASSERT(IMPLIES(copy.len > 0, copy.data != NULL));
    enc_free(&pairs);
    return copy;
}

size_t object_tags_decode(struct slice pairs, struct s3_tag tags[S3_OBJECT_TAGS_MAX])
{
    size_t count = 0;
    struct meta_pair pair;
    for (size_t at = 0; count < S3_OBJECT_TAGS_MAX && meta_pairs_next(pairs, &at, &pair);) {
        tags[count++] = (struct s3_tag){ pair.name, pair.value };
    }
    return count;
}

/* ---- writes of objects ---- */

enum s3_error object_attributes_read(struct request *r, struct meta_attributes *ret)
{
    struct s3_tag *tags;
    size_t count;
    struct s3_lock lock;
    if (s3_tag_header_read(&r->s3, &tags, &count, &r->err) != S3_ERROR_NONE ||
        s3_lock_headers_read(&r->s3, r->wall_ms, &lock, &r->err) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if ((lock.mode != S3_LOCK_NONE || lock.hold != S3_HOLD_UNSET) && !r->bucket.lock.enabled) {
        return s3_fail(&r->err, S3_ERROR_INVALID_REQUEST, "Bucket is missing Object Lock Configuration");
    }
    struct slice owner = acl_object_owner(r);
    struct acl_place place = { .owner = owner.len > 0 ? owner : r->bucket.owner, .bucket_owner = r->bucket.owner };
    struct slice acl = SLICE_EMPTY;
    if (!r->access.documents->ignores_acls && acl_headers_resolve(r, &place, r->access.documents->ownership, &acl) != S3_ERROR_NONE) {
        return r->err.code;
    }
    *ret = object_lock_attributes(&lock);
    ret->tags = object_tags_encode(r, tags, count);
    ret->acl = acl;
    request_meter_tags(r, ret->tags);
    return S3_ERROR_NONE;
}

enum s3_error object_lock_integrity(struct request *r, const struct meta_attributes *attributes)
{
    bool locked = attributes->lock_mode != META_LOCK_NONE || attributes->hold != META_HOLD_UNSET ||
                  (r->bucket.lock.mode != META_LOCK_NONE && !request_config(r)->answers_as_minio);
    if (!locked || s3_has_integrity(r->parent != NULL ? &r->parent->s3 : &r->s3)) {
        return S3_ERROR_NONE;
    }
    return s3_fail(&r->err, S3_ERROR_INVALID_REQUEST,
                   "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock parameters");
}

bool object_lock_bypass(const struct request *r)
{
    struct slice text;
    return r->bucket.lock.enabled /* only then was the right checked */ &&
           s3_value_get(&r->s3, "x-amz-bypass-governance-retention", &text) && s3_name_equal(text, "true");
}

static void retention_headers(struct request *r, const struct meta_attributes *attributes)
{
    char until[S3_TIME_ISO_BYTES];
    s3_time_iso(meta_retained_until(attributes, r->wall_ms), until);
    request_header_str(r, "x-amz-object-lock-mode", s3_lock_mode_name((enum s3_lock_mode)attributes->lock_mode));
    request_header_str(r, "x-amz-object-lock-retain-until-date", until);
    if (attributes->event_hold != META_HOLD_UNSET) {
        request_header_str(r, "x-amz-object-lock-event-hold", s3_hold_name((enum s3_hold)attributes->event_hold));
    }
    if (attributes->event_days > 0) {
        request_header_u64(r, "x-amz-object-lock-event-hold-duration-days", attributes->event_days);
    } else if (attributes->event_years > 0) {
        request_header_u64(r, "x-amz-object-lock-event-hold-duration-years", attributes->event_years);
    }
}

/* This is how `mc cp -a` learns the tags that it copies. */
static void minio_tags_header(struct request *r, const struct s3_tag *tags, size_t count)
{
    struct slice directive;
    if (!request_config(r)->answers_as_minio || !s3_value_get(&r->s3, "x-amz-tagging-directive", &directive) ||
        !slice_equal_str(directive, "ACCESS")) {
        return;
    }
    struct enc text = ENC_INIT;
    s3_tag_header_write(&text, tags, count);
    (void)request_header(r, "x-amz-tagging", enc_slice(&text)); /* encoded, so it is valid */
    enc_free(&text);
}

void object_attributes_headers(struct request *r, const struct meta_attributes *attributes)
{
    struct s3_tag tags[S3_OBJECT_TAGS_MAX];
    size_t count = object_tags_decode(attributes->tags, tags);
    if (count > 0 && access_may_see(r, ACCESS_SEE_TAG_COUNT)) {
        request_header_u64(r, "x-amz-tagging-count", count);
        minio_tags_header(r, tags, count);
    }
    if (attributes->lock_mode != META_LOCK_NONE && access_may_see(r, ACCESS_SEE_RETENTION)) {
        retention_headers(r, attributes);
    }
    if (attributes->hold != META_HOLD_UNSET && access_may_see(r, ACCESS_SEE_LEGAL_HOLD)) {
        request_header_str(r, "x-amz-object-lock-legal-hold", s3_hold_name((enum s3_hold)attributes->hold));
    }
}

/* ---- one version ---- */

void object_marker_refuse(struct request *r, const struct meta_row *marker)
{
    request_header_str(r, "x-amz-delete-marker", "true");
    request_header_version(r, "x-amz-version-id", marker);
    if (marker->mtime_ms != 0) { /* the source of a migration may not tell it */
        request_header_time(r, "Last-Modified", marker->mtime_ms);
    }
    request_header_str(r, "Allow", "DELETE");
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    (void)s3_fail(&r->err, S3_ERROR_METHOD_NOT_ALLOWED, NULL); /* returns the code that was given */
    s3_error_add(&r->err, "Method", r->s3.method);
    s3_error_add(&r->err, "ResourceType", slice_str("DeleteMarker"));
    request_fail(r);
}

struct attributes_state {
    request_step *next; /* of a question */
    unsigned status;    /* of a change */
    struct meta_command command;
    struct meta_attributes attributes;
    struct access_document document;
};

static void attributes_asked(struct request *r)
{
    const struct attributes_state *state = r->state;
    const struct request_call *call = r->calls;
    const enum migration_work work = r->s3.operation == S3_OPERATION_PUT_OBJECT_ACL ? MIGRATION_PULL : MIGRATION_DESCRIBE;
    if (request_call_failed(r, call) || request_migration_awaits(r, work, r->access.version_id, attributes_asked)) {
        return;
    }
    const struct meta_object_reply *reply = &call->op.object;
    bool is_absence = r->s3.operation == S3_OPERATION_GET_OBJECT_ACL && s3_param_get(&r->s3, "versionId") == NULL; /* S3-SURFACE E18 */
    if (reply->row.delete_marker && !is_absence) {
        object_marker_refuse(r, &reply->row);
        return;
    }
    if (reply->outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)reply->outcome);
        return;
    }
    if (reply->bucket.versioning != META_VERSIONING_UNSET) {
        request_header_version(r, "x-amz-version-id", &reply->row);
    }
    state->next(r);
}

void object_attributes_ask(struct request *r, request_step *next)
{
    struct attributes_state *state = request_zalloc(r, sizeof(*state));
    struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = r->bucket.id, .key = r->s3.key };
    r->state = state;
    state->next = next;
    if (object_version_read(r, &query.has_version, &query.version) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    (void)request_query(r, &query, attributes_asked); /* found again as r->calls */
}

static void attributes_decided(struct request *r)
{
    const struct attributes_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_result *result = &call->op.result;
    if (result->outcome == META_NO_KEY && result->delete_marker) {
        const struct meta_row marker = meta_result_row(result);
        object_marker_refuse(r, &marker);
        return;
    }
    if (result->outcome == META_BUCKET_STATE) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST, "Bucket is missing Object Lock Configuration");
        return;
    }
    if (result->outcome == META_INVALID && state->attributes.event_hold == META_HOLD_OFF) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST,
                          "There is no event hold to release. Without one, setting the event hold to OFF requires a retain until date.");
        return;
    }
    if (result->outcome != META_OK) {
        bool is_replaced = result->outcome == META_NO_VERSION && r->access.version_id.len == 0;
        request_fail_outcome(r, is_replaced ? META_STALE : (enum meta_outcome)result->outcome);
        return;
    }
    object_version_header(r, result);
    request_reply_empty(r, state->status);
}

static void attributes_propose(struct request *r)
{
    const struct attributes_state *state = r->state;
    (void)request_propose(r, &state->command, attributes_decided); /* found again as r->calls */
}

static void seal_asked(struct request *r)
{
    struct meta_attributes *attributes = &((struct attributes_state *)r->state)->command.version_set.attributes;
    if (request_call_failed(r, r->calls) || request_migration_awaits(r, MIGRATION_PULL, r->access.version_id, seal_asked)) {
        return;
    }
    if (meta_is_envelope(r->calls->op.object.body.user_metadata)) {
        attributes->tags = request_tags_close(r, attributes->tags);
    }
    attributes_propose(r);
}

static void attributes_allowed(struct request *r)
{
    const struct meta_version_set *set = &((const struct attributes_state *)r->state)->command.version_set;
    const struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = set->bucket_id, .key = set->key,
                                      .has_version = set->has_version, .version = set->version, .want_body = true };
    if (set->attributes.tags.len > 0) {
        (void)request_query(r, &query, seal_asked); /* found again as r->calls */
    } else {
        attributes_propose(r);
    }
}

void object_attributes_set(struct request *r, unsigned parts, const struct meta_attributes *attributes, const struct meta_row *row,
                           unsigned status)
{
    struct attributes_state *state = request_zalloc(r, sizeof(*state));
    struct meta_version_set *set = &state->command.version_set;
    r->state = state;
    state->status = status;
    state->attributes = *attributes;
    state->document.attributes = &state->attributes;
    state->command.type = META_CMD_VERSION_SET;
    *set = (struct meta_version_set){
        .bucket_id = r->bucket.id,
        .key = r->s3.key,
        .parts = (uint8_t)parts,
        .bypass = object_lock_bypass(r),
        .attributes = *attributes,
    };
    if (object_version_read(r, &set->has_version, &set->version) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    if (row != NULL) {
        set->has_version = true;
        set->version = (struct meta_version_ref){ .seq = row->seq, .nonce = row->nonce };
        attributes_allowed(r);
    } else {
        access_document(r, &state->document, attributes_allowed);
    }
}
