/*
 * ListTagsForResource, TagResource, UntagResource of S3 Control, for buckets: the same tags as GetBucketTagging's, one by one.
 *
 *   List:  ASKED -> answered
 *   Tag:   READING (document) -> ASKED -> PROPOSED -> answered
 *   Untag: ASKED -> PROPOSED -> answered
 *
 * Terraform's provider and Crossplane read the tags of every bucket so. The whole set is written anew: of two changes at the same moment
 * the later one counts, as with PutBucketTagging. Source: S3-SURFACE 3; AWS "API_control_TagResource".
 */
#include "gateway/request/document_load.h"
#include "gateway/request/operations.h"

#include "common/base/assert.h"

#define ACCOUNT_HEADER "x-amz-account-id"
#define TAGS_MAX (2 * S3_BUCKET_TAGS_MAX) /* those that are there, and as many new ones: refused then */

struct tags_state {
    struct s3_tag *sent; /* to add */
    size_t sent_count;
    struct access_document document;
    struct s3_tag tags[TAGS_MAX];
    size_t count;
};

/* The account that is named owns the bucket. Root may name any: configurations of clients often hold a made-up one. */
static bool account_fits(struct request *r)
{
    return r->auth.principal->kind == PRINCIPAL_ROOT || access_expected_owner(r, ACCOUNT_HEADER, r->bucket.owner) == S3_ERROR_NONE;
}

/* Those that the bucket has, to state->tags. False: the request is answered. */
static bool stored_read(struct request *r, struct tags_state *state)
{
    struct s3_tag *tags = NULL;
    size_t count = 0;
    if (r->document_status != ERRC_OK) {
        request_fail_errc(r, r->document_status, NULL);
        return false;
    }
    if (s3_tags_read(&r->scratch, s3_xml_child(r->document, "TagSet"), &tags, &count, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return false;
    }
    ASSERT(count <= S3_BUCKET_TAGS_MAX); /* of a checked document */
    for (; state->count < count; state->count++) {
        state->tags[state->count] = tags[state->count];
    }
    return true;
}

static void stored_ask(struct request *r, request_step *next)
{
    if (account_fits(r)) {
        document_load(r, META_DOC_TAGGING, &s3_document_tagging, next);
    } else {
        request_fail(r);
    }
}

/* ---- List ---- */

static void list_known(struct request *r)
{
    struct tags_state *state = r->state;
    if (stored_read(r, state)) {
        s3_result_resource_tags(&r->out, state->tags, state->count);
        request_reply_xml(r, 200);
    }
}

void resource_tags_list(struct request *r)
{
    r->state = request_zalloc(r, sizeof(struct tags_state));
    stored_ask(r, list_known);
}

/* ---- changes ---- */

static void change_decided(struct request *r)
{
    if (request_change_taken(r)) {
        request_reply_empty(r, 204);
    }
}

static void change_propose(struct request *r, const struct tags_state *state)
{
    struct meta_command command = { .type = META_CMD_DOCUMENT_PUT };
    if (state->count > 0) { /* else the document goes */
        s3_result_tagging(&r->out, state->tags, state->count);
    }
    command.document_put.bucket_id = r->bucket.id;
    command.document_put.remove = state->count == 0;
    command.document_put.document = (struct meta_document){ META_DOC_TAGGING, SLICE_EMPTY, enc_slice(&r->out) };
    (void)request_propose(r, &command, change_decided); /* encoded before it returns */
    enc_reset(&r->out);
}

static size_t tag_find(const struct tags_state *state, struct slice key)
{
    size_t at = 0;
    while (at < state->count && !slice_equal(state->tags[at].key, key)) {
        at++;
    }
    return at;
}

static void add_known(struct request *r)
{
    struct tags_state *state = r->state;
    if (!stored_read(r, state)) {
        return;
    }
    for (size_t i = 0; i < state->sent_count; i++) {
        size_t at = tag_find(state, state->sent[i].key);
        ASSERT(at < TAGS_MAX);
        state->tags[at] = state->sent[i];
        state->count += at == state->count;
    }
    if (s3_tags_check(state->tags, state->count, S3_BUCKET_TAGS_MAX, S3_ERROR_BAD_REQUEST, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
    } else {
        change_propose(r, state);
    }
}

static void add_allowed(struct request *r)
{
    stored_ask(r, add_known);
}

static void add_read(struct request *r)
{
    struct tags_state *state = r->state;
    if (s3_tags_read_request(&r->scratch, r->body.document, &state->sent, &state->sent_count, &r->err) != S3_ERROR_NONE ||
        s3_tags_check_stale(state->sent, state->sent_count, &r->err) != S3_ERROR_NONE ||
        s3_tags_check(state->sent, state->sent_count, S3_BUCKET_TAGS_MAX, S3_ERROR_BAD_REQUEST, &r->err) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    state->document = (struct access_document){ .tags = state->sent, .tag_count = state->sent_count };
    access_document(r, &state->document, add_allowed);
}

void resource_tags_add(struct request *r)
{
    r->state = request_zalloc(r, sizeof(struct tags_state));
    if (upload_body_prepare_document(r, S3_XML_BYTES_MAX, false) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    request_bucket_document(r, add_read);
}

static void remove_known(struct request *r)
{
    struct tags_state *state = r->state;
    if (!stored_read(r, state)) {
        return;
    }
    for (size_t i = 0; i < r->s3.param_count; i++) {
        size_t at = slice_equal_str(r->s3.params[i].name, "tagKeys") ? tag_find(state, r->s3.params[i].value) : state->count;
        if (at < state->count) {
            state->count--;
            memmove(&state->tags[at], &state->tags[at + 1], (state->count - at) * sizeof(state->tags[0]));
        }
    }
    change_propose(r, state);
}

void resource_tags_remove(struct request *r)
{
    r->state = request_zalloc(r, sizeof(struct tags_state));
    stored_ask(r, remove_known);
}
