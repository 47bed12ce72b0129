/*
 * bucket_view - a bucket with its access settings, and what the caller of a console action may learn about it.
 *
 * Functions that return bool for success set the call's error, as in features/identity/iam/query_call.h. Thread: one that may wait.
 */
#ifndef SERVER_CONSOLE_BUCKET_VIEW_H
#define SERVER_CONSOLE_BUCKET_VIEW_H

#include "features/identity/iam/query_call.h"
#include "features/service/meta_call.h"

struct bucket_view {
    struct query_call *call;
    const struct meta_bucket *bucket; /* NULL: there is none */
    struct bucket_access *access;
    struct slice policy_text; /* as it is stored */
    struct meta_call record, documents;
};

/* A bucket of another account than the caller's counts as missing. Close the view after a failure too. */
bool bucket_view_open(struct bucket_view *view, struct query_call *call, struct slice name);
void bucket_view_close(struct bucket_view *view);

/* For an action on a bucket of the caller's own account. Access that is granted to the public by an ACL does not count. */
bool bucket_view_allows(const struct bucket_view *view, const char *action);
/* Whether a Deny forbids this action on the bucket. */
bool bucket_view_denies(const struct bucket_view *view, const char *action);

/* Visits the buckets of one account (a canonical id), or all if `owner` is empty, until `visit` returns false. */
struct bucket_visitor {
    struct slice owner;
    bool needs_policy; /* buckets without a policy are left out */
    bool (*visit)(void *data, const struct bucket_view *view);
    void *data;
};
bool bucket_view_walk(struct query_call *call, const struct bucket_visitor *visitor);

#endif
