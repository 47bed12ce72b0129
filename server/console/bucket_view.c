#include "server/console/bucket_view.h"

#include "gateway/access/access_actions.h"
#include "gateway/request/access/access_check.h"

#include <stdio.h>

#define PAGE_ROWS  1000
#define ARN_PREFIX "arn:aws:s3:::"

/* The record with the counters comes from a query for buckets, because a reply with documents lacks them. */
static bool documents_read(struct bucket_view *view, const struct meta_bucket *bucket)
{
    struct bucket_documents documents = { .kinds = bucket->documents };
    if ((bucket->documents & ACCESS_DOCUMENTS) != 0) {
        const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = bucket->id, .from = ACCESS_DOCUMENTS };
        struct error e = ERROR_INIT;
        if (meta_call_query(view->call->process, &view->documents, &query, &e) != ERRC_OK) {
            return query_fail_unavailable(view->call, &e);
        }
        if (view->documents.op.documents.outcome != META_OK) { /* it was deleted meanwhile */
            return true;
        }
        documents = access_documents(&view->documents.op.documents);
    }
    view->bucket = bucket;
    view->access = bucket_access_create(bucket->name, &documents);
    view->policy_text = documents.policy;
    return true;
}

bool bucket_view_open(struct bucket_view *view, struct query_call *call, struct slice name)
{
    const struct meta_buckets_reply *reply = &view->record.op.buckets;
    struct error e = ERROR_INIT;
    *view = (struct bucket_view){ .call = call };
    if (name.len == 0 || name.len > BUCKET_NAME_BYTES_MAX) {
        return true;
    }
    if (meta_call_bucket(call->process, &view->record, name, &e) != ERRC_OK) {
        return query_fail_unavailable(call, &e);
    }
    const bool is_own = reply->count > 0 && slice_equal(reply->buckets[0].owner, call->principal->account.canonical_id);
    return !is_own || documents_read(view, &reply->buckets[0]);
}

void bucket_view_close(struct bucket_view *view)
{
    bucket_access_unref(view->access);
    meta_call_end(&view->documents);
    meta_call_end(&view->record);
}

/* ---- decisions ---- */

struct bucket_arn {
    char text[sizeof(ARN_PREFIX) + BUCKET_NAME_BYTES_MAX];
};

static struct access_question question_of(const struct bucket_view *view, const char *action, struct bucket_arn *arn)
{
    static const struct public_access_block all_blocked = { true, true, true, true };
    (void)snprintf(arn->text, sizeof(arn->text), ARN_PREFIX "%.*s", (int)view->bucket->name.len, (const char *)view->bucket->name.data);
    const struct policy_request request = query_request(view->call, action, slice_str(arn->text));
    return (struct access_question){ .principal = request.principal,
                                     .resource = request.resource,
                                     .bucket = view->access,
                                     .bucket_owner = view->bucket->owner,
                                     .is_versioned = view->bucket->versioning != META_VERSIONING_UNSET,
                                     .account_block = &all_blocked,
                                     .value = request.value,
                                     .data = request.data,
                                     .lookup_steps = request.lookup_steps };
}

bool bucket_view_allows(const struct bucket_view *view, const char *action)
{
    struct bucket_arn arn;
    const struct access_question question = question_of(view, action, &arn);
    const struct access_need need = access_action_need(action, ACCESS_ON_BUCKET);
    const char *why;
    return access_decide(&question, &need, &why) == ACCESS_ALLOWED;
}

bool bucket_view_denies(const struct bucket_view *view, const char *action)
{
    struct bucket_arn arn;
    const struct access_question question = question_of(view, action, &arn);
    const struct access_need need = access_action_need(action, ACCESS_ON_BUCKET);
    return access_denies(&question, &need);
}

/* ---- many buckets ---- */

enum walk_step { WALK_GOES_ON, WALK_STOPPED, WALK_FAILED };

static bool is_wanted(const struct bucket_visitor *visitor, const struct meta_bucket *bucket)
{
    return (visitor->owner.len == 0 || slice_equal(bucket->owner, visitor->owner)) &&
           (!visitor->needs_policy || (bucket->documents & META_DOC_BIT(META_DOC_POLICY)) != 0);
}

static enum walk_step bucket_visit(struct query_call *call, const struct bucket_visitor *visitor, const struct meta_bucket *listed)
{
    struct bucket_view view = { .call = call };
    enum walk_step step = WALK_GOES_ON;
    if (!query_has_client(call) || !documents_read(&view, listed)) {
        step = WALK_FAILED;
    } else if (view.bucket != NULL && !visitor->visit(visitor->data, &view)) {
        step = WALK_STOPPED;
    }
    bucket_view_close(&view);
    return step;
}

bool bucket_view_walk(struct query_call *call, const struct bucket_visitor *visitor)
{
    META_PAGES(pages, .type = META_QRY_BUCKETS, .name = visitor->owner, .limit = PAGE_ROWS);
    const struct meta_buckets_reply *page = &pages.call.op.buckets;
    struct error e = ERROR_INIT;
    enum walk_step step = WALK_GOES_ON;
    while (step == WALK_GOES_ON && meta_pages_next(call->process, &pages, &e)) {
        for (uint32_t i = 0; step == WALK_GOES_ON && i < page->count; i++) {
            if (is_wanted(visitor, &page->buckets[i])) {
                step = bucket_visit(call, visitor, &page->buckets[i]);
            }
        }
    }
    return pages.status == ERRC_OK ? step != WALK_FAILED : query_fail_unavailable(call, &e);
}
