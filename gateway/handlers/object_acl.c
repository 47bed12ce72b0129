/*
 * GetObjectAcl, PutObjectAcl, of the current version or the one that versionId names.
 *
 *   Get: ASKED -> (public grants: are they ignored? ASKED ->) answered
 *   Put: READING (document, or none with headers) -> ASKED (whose is it?) -> (public: is that blocked? ASKED ->) PROPOSED -> answered
 */
#include "gateway/request/access/acl_request.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/operations.h"

static bool is_enforced(const struct request *r)
{
    return r->access.documents->ownership == OWNERSHIP_BUCKET_OWNER_ENFORCED;
}

struct acl_state {
    struct meta_object_reply object;   /* its slices live as long as the request */
    struct meta_attributes attributes; /* with the new ACL */
};

/* The object may have come, or become another's, since the request was allowed: a body can take its time. It is decided about what is
 * there now, and that version is what changes. */
static void decide_again(struct request *r, request_step *next)
{
    struct acl_state *state = request_zalloc(r, sizeof(*state));
    state->object = r->calls->op.object;
    r->state = state;
    access_object_read(r, &state->object, next);
}

/* ---- Get ---- */

static void get_answer(struct request *r, bool hides_public, request_step *again)
{
    const struct acl_state *state = r->state;
    acl_answer(r, is_enforced(r) ? SLICE_EMPTY : state->object.attributes.acl, state->object.row.owner, hides_public, again);
}

static void get_known(struct request *r)
{
    get_answer(r, r->access.account_block.ignore_acls, get_known);
}

static void get_decided(struct request *r)
{
    const struct acl_state *state = r->state;
    if (!is_enforced(r) && acl_is_public(state->object.attributes.acl)) {
        access_block_ask(r, get_known);
    } else {
        get_answer(r, false, get_decided);
    }
}

static void get_asked(struct request *r)
{
    decide_again(r, get_decided);
}

void object_acl_get(struct request *r)
{
    object_attributes_ask(r, get_asked);
}

/* ---- Put ---- */

static void put_allowed(struct request *r)
{
    const struct acl_state *state = r->state;
    object_attributes_set(r, META_SET_ACL, &state->attributes, &state->object.row, 200);
}

static void put_decided(struct request *r)
{
    struct acl_state *state = r->state;
    struct slice owner = state->object.row.owner;
    struct acl_place place = { .owner = is_enforced(r) || owner.len == 0 ? r->bucket.owner : owner, .bucket_owner = r->bucket.owner };
    r->header_count -= state->object.bucket.versioning != META_VERSIONING_UNSET; /* x-amz-version-id comes with the change again */
    if (acl_body_resolve(r, &place, &state->attributes.acl) != S3_ERROR_NONE) {
        request_fail(r);
    } else if (is_enforced(r)) {
        request_reply_empty(r, 200); /* it changes nothing */
    } else {
        acl_guard(r, state->attributes.acl, put_allowed);
    }
}

static void put_asked(struct request *r)
{
    decide_again(r, put_decided);
}

static void put_read(struct request *r)
{
    if (acl_grantees_await(r, put_read)) {
        return;
    }
    if (r->err.code != S3_ERROR_NONE || acl_body_check(r) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    object_attributes_ask(r, put_asked);
}

void object_acl_put(struct request *r)
{
    if (upload_body_prepare_document(r, S3_XML_BYTES_MAX, false) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    upload_body_run(r, NULL, put_read);
}
