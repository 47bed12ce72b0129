/*
 * ListObjects and ListObjectsV2: one query, one document.
 *
 *   ASKED -> answered
 */
#include "gateway/handlers/listing_metadata.h"
#include "gateway/handlers/listing_rows.h"
#include "gateway/request/operations.h"

#include "common/base/assert.h"

struct list_state {
    struct s3_list_params params;
    struct listing_metadata *metadata;
    bool is_v2;
};

static struct slice token_scope(const struct request *r)
{
    return r->s3.bucket;
}

/* Where the page begins; InvalidArgument for a token that is not ours. */
static enum s3_error start_find(struct request *r, const struct list_state *state, struct listing_start *ret)
{
    const struct s3_list_params *params = &state->params;
    struct slice after = state->is_v2 ? params->start_after : params->marker;
    if (!state->is_v2 || !params->has_token) {
        *ret = listing_start_after(&r->scratch, after, params->prefix, params->delimiter);
        return S3_ERROR_NONE;
    }
    struct s3_position position;
    if (!s3_token_decode(&r->scratch, request_config(r)->token_key, token_scope(r), params->token, &position)) {
        return s3_fail_argument(&r->err, "The continuation token provided is incorrect", "continuation-token",
                                params->token);
    }
    *ret = position.is_prefix ? listing_start_past(&r->scratch, position.key)
                              : (struct listing_start){ .marker = position.key };
    return S3_ERROR_NONE;
}

static void list_answer(struct request *r, const struct list_state *state, const struct meta_list_reply *reply)
{
    bool none = state->params.max == 0 || reply == NULL;
    uint32_t count = none ? 0 : reply->count;
    struct s3_list_entry *entries = request_zalloc(r, (count + 1) * sizeof(*entries));
    for (uint32_t i = 0; i < count; i++) {
        entries[i] = listing_entry(r, &reply->entries[i], false);
    }
    struct s3_list_result result = {
        .bucket = r->s3.bucket,
        .params = &state->params,
        .entries = entries,
        .entry_count = count,
        .is_truncated = count > 0 && reply->truncated,
        .hides_owners = r->auth.principal->kind == PRINCIPAL_ANONYMOUS, /* S3-SURFACE E3 */
    };
    if (result.is_truncated) {
        const struct s3_list_entry *last = &entries[count - 1];
        struct s3_position position = { .key = last->key, .is_prefix = last->is_prefix };
        result.next_marker = last->key;
        result.next_token = s3_token_encode(&r->scratch, request_config(r)->token_key, token_scope(r), &position);
    }
    result.entry_count = listing_metadata_apply(state->metadata, entries, count);
    listing_reply(r, &result, state->is_v2 ? s3_result_list_v2 : s3_result_list);
}

static void list_answered(struct request *r)
{
    struct list_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    if (call->op.list.outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)call->op.list.outcome);
        return;
    }
    if (listing_metadata_await(r, &state->metadata, list_answered)) {
        return;
    }
    if ((!state->is_v2 || state->params.fetch_owner) && listing_owners_await(r, &call->op.list, list_answered)) {
        return;
    }
    list_answer(r, state, &call->op.list);
}

void objects_list(struct request *r)
{
    struct list_state *state = request_zalloc(r, sizeof(*state));
    struct listing_start start = { .nothing = false };
    r->state = state;
    state->is_v2 = r->s3.operation == S3_OPERATION_LIST_OBJECTS_V2;
    if (s3_list_params_read(&r->s3, &state->params, &r->err) != S3_ERROR_NONE ||
        start_find(r, state, &start) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    if (state->params.max == 0 || start.nothing) {
        list_answer(r, state, NULL);
        return;
    }
    struct meta_query query = {
        .type = META_QRY_LIST,
        .bucket_id = r->bucket.id,
        .prefix = state->params.prefix,
        .delimiter = state->params.delimiter,
        .marker = start.marker,
        .marker_inclusive = start.inclusive,
        .limit = state->params.max,
    };
    (void)request_query(r, &query, list_answered); /* found again as r->calls */
}
