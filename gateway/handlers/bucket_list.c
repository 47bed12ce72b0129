/*
 * ListBuckets.
 *
 *   ASKED -> (more wanted and there) ASKED ... -> answered
 *
 * Without parameters the whole list is sent (S3-SURFACE 3), gathered page by page.
 */
#include "gateway/request/operations.h"

#include "common/base/assert.h"
#include "common/base/id.h"

#define LOCATION_ACTION   "s3:GetBucketLocation" /* MinIO also lists the buckets for which the caller has only this */
#define CLUSTER_HEADER "x-amz-cairn-cluster" /* ours */
#define BUCKETS_PAGE 1000
#define BUCKETS_MAX 10000       /* of max-buckets, and the default where paging is asked for */
#define BUCKETS_WHOLE_MAX 100000 /* of a list without parameters */

struct buckets_state {
    struct slice prefix;
    bool has_prefix;
    bool shows_region; /* only to who asked with a parameter: API_ListBuckets */
    uint32_t max;
    struct slice marker;
    struct s3_bucket_entry *entries;
    size_t count, capacity;
    bool truncated;

    const struct meta_buckets_reply *page;
    uint32_t at;               /* of the page's buckets */
    struct access_check check; /* of that bucket, in a filtered list */
    struct task go_on;
};

static enum s3_error max_read(struct request *r, const struct s3_param *param, uint32_t *ret_max)
{
    uint32_t max = 0;
    bool bad = param->value.len == 0 || param->value.len > 5;
    for (size_t i = 0; i < param->value.len && !bad; i++) {
        bad = param->value.data[i] < '0' || param->value.data[i] > '9';
        max = max * 10 + (uint32_t)(param->value.data[i] - '0');
    }
    if (bad || max == 0 || max > BUCKETS_MAX) {
        return s3_fail_argument(&r->err, "max-buckets must be from 1 to 10000.", "max-buckets", param->value);
    }
    *ret_max = max;
    return S3_ERROR_NONE;
}

static enum s3_error params_read(struct request *r, struct buckets_state *state)
{
    const struct s3_param *max = s3_param_get(&r->s3, "max-buckets");
    const struct s3_param *token = s3_param_get(&r->s3, "continuation-token");
    const struct s3_param *prefix = s3_param_get(&r->s3, "prefix");
    const struct s3_param *region = s3_param_get(&r->s3, "bucket-region");
    bool paged = max != NULL || token != NULL || prefix != NULL || region != NULL;
    state->shows_region = paged;
    state->max = paged ? BUCKETS_MAX : BUCKETS_WHOLE_MAX;
    if (max != NULL && max_read(r, max, &state->max) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if (region != NULL && region->value.len > 0 && !slice_equal(region->value, request_config(r)->s3.region)) {
        return s3_fail_argument(&r->err, "No such region here.", "bucket-region", region->value);
    }
    if (prefix != NULL) {
        state->prefix = prefix->value;
        state->has_prefix = true;
    }
    if (token != NULL && token->value.len > 0) { /* empty: from the beginning, unlike in ListObjectsV2 (S3-SURFACE E6) */
        struct s3_position position;
        if (!s3_token_decode(&r->scratch, request_config(r)->token_key, slice_str("buckets"), token->value,
                             &position)) {
            return s3_fail_argument(&r->err, "The continuation token is not valid.", "continuation-token",
                                    token->value);
        }
        state->marker = position.key;
    }
    return S3_ERROR_NONE;
}

/* Two clusters may have the same keys: who knows one by its admin port asks in this way whether this is its S3 port. */
static enum s3_error cluster_check(struct request *r)
{
    struct slice named;
    uint8_t id[ID_BYTES];
    if (!s3_value_get(&r->s3, CLUSTER_HEADER, &named) ||
        (id_from_hex((const char *)named.data, named.len, id) && load_le64(id) == request_config(r)->origin)) {
        return S3_ERROR_NONE;
    }
    return s3_fail_argument(&r->err, "This is the S3 port of another cluster.", CLUSTER_HEADER, named);
}

static void buckets_answer(struct request *r, struct buckets_state *state)
{
    struct s3_buckets_result result = {
        .owner = request_owner(r, r->auth.principal->account.canonical_id),
        .buckets = state->entries,
        .bucket_count = state->count,
        .region = state->shows_region ? request_config(r)->s3.region : SLICE_EMPTY,
        .prefix = state->prefix,
        .has_prefix = state->has_prefix,
    };
    if (state->truncated && state->count > 0) {
        struct s3_position position = { .key = state->entries[state->count - 1].name };
        result.continuation_token =
            s3_token_encode(&r->scratch, request_config(r)->token_key, slice_str("buckets"), &position);
    }
    s3_result_buckets(&r->out, &result);
    request_reply_xml(r, 200);
}

static bool entries_reserve(struct request *r, struct buckets_state *state, const struct meta_buckets_reply *reply)
{
    if (state->count + reply->count > state->capacity) {
        size_t capacity = 2 * (state->count + reply->count);
        struct s3_bucket_entry *entries = request_try_zalloc(r, capacity * sizeof(*entries));
        if (entries == NULL) {
            return false;
        }
        if (state->count > 0) {
            memcpy(entries, state->entries, state->count * sizeof(*entries));
        }
        state->entries = entries;
        state->capacity = capacity;
    }
    return true;
}

static void buckets_ask(struct request *r);
static void page_walk(struct request *r);

bool bucket_list_is_filtered(const struct request *r)
{
    const struct principal *principal = r->auth.principal;
    const bool is_denied_by_statement = r->access.ground.statement > 0 && !r->access.ground.allows && !request_config(r)->is_minio_exact;
    return r->s3.operation == S3_OPERATION_LIST_BUCKETS && !r->access.allowed && !is_denied_by_statement &&
           principal->kind != PRINCIPAL_ANONYMOUS && (principal->is_minio_user || request_config(r)->answers_as_minio);
}

static void entry_add(struct buckets_state *state, const struct meta_bucket *bucket)
{
    state->truncated = state->count == state->max;
    if (!state->truncated) {
        state->entries[state->count++] = (struct s3_bucket_entry){ bucket->name, bucket->created_ms };
    }
}

static void walk_resume(struct task *task)
{
    struct request *r = container_of(task, struct buckets_state, go_on)->check.request;
    request_resume(r);
    access_done(r); /* with the reply below: the request would otherwise keep the documents of all buckets in memory */
    if (r->calls->op.kind == META_QRY_DOCUMENTS) {
        request_call_release(r, r->calls);
    }
    if (r->scratch.used_bytes > REQUEST_SCRATCH_BYTES / 2) {
        request_fail_with(r, S3_ERROR_INTERNAL_ERROR, "Too many buckets to check in one request: specify a prefix.");
        return;
    }
    page_walk(r);
}

/* Goes on in a new task, so that a long list neither deepens the stack nor holds up the loop. */
static void bucket_checked(struct request *r)
{
    struct buckets_state *state = r->state;
    if (state->check.failed != S3_ERROR_NONE && state->check.failed != S3_ERROR_NO_SUCH_BUCKET) {
        request_fail_with(r, state->check.failed, NULL);
        return;
    }
    if (!state->check.allowed && state->check.failed == S3_ERROR_NONE && request_config(r)->is_minio_exact &&
        strcmp(state->check.needs[0].action, LOCATION_ACTION) != 0) {
        state->check.needs[0] = access_action_need(LOCATION_ACTION, ACCESS_ON_BUCKET);
        access_check_run(r, &state->check, bucket_checked);
        return;
    }
    if (state->check.allowed) {
        entry_add(state, &state->check.bucket);
    }
    request_hold(r);
    state->go_on = (struct task){ .run = walk_resume };
    executor_post(r->executor, &state->go_on);
}

static void page_walk(struct request *r)
{
    struct buckets_state *state = r->state;
    const struct meta_buckets_reply *page = state->page;
    while (state->at < page->count && !state->truncated) {
        const struct meta_bucket *bucket = &page->buckets[state->at++];
        if (!slice_equal(bucket->owner, r->auth.principal->account.canonical_id)) {
            continue;
        }
        if (!r->access.allowed) {
            state->check = (struct access_check){
                .bucket = *bucket, .bucket_name = bucket->name, .needs = { access_action_list() }, .need_count = 1, .is_one_of_many = true
            };
            access_check_run(r, &state->check, bucket_checked);
            return;
        }
        entry_add(state, bucket);
    }
    if (!state->truncated && page->truncated && page->count > 0) {
        state->marker = page->buckets[page->count - 1].name;
        buckets_ask(r);
    } else if (!r->access.allowed && state->count == 0) {
        access_refuse(r, &r->access);
    } else {
        buckets_answer(r, state);
    }
}

static void buckets_answered(struct request *r)
{
    struct buckets_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_buckets_reply *reply = &call->op.buckets;
    if (!entries_reserve(r, state, reply)) {
        request_fail_with(r, S3_ERROR_INTERNAL_ERROR, "Too many buckets for one response: use max-buckets or a prefix.");
        return;
    }
    state->page = reply;
    state->at = 0;
    page_walk(r);
}

static void buckets_ask(struct request *r)
{
    struct buckets_state *state = r->state;
    struct meta_query query = {
        .type = META_QRY_BUCKETS,
        .prefix = state->prefix,
        .marker = state->marker,
        .name = r->auth.principal->account.canonical_id,
        .limit = BUCKETS_PAGE,
    };
    (void)request_query(r, &query, buckets_answered); /* found again as r->calls */
}

void bucket_list(struct request *r)
{
    struct buckets_state *state = request_zalloc(r, sizeof(*state));
    r->state = state;
    if (cluster_check(r) != S3_ERROR_NONE || params_read(r, state) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    buckets_ask(r);
}
