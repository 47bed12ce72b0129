/*
 * policy_view - a request as one evaluation sees it: values of condition keys, and what variables stand for.
 *
 * Memory: the caller of policy_view_done() owns it; what it hands out stays until then.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_VIEW_H
#define GATEWAY_ACCESS_POLICY_POLICY_VIEW_H

#include "common/base/arena.h"
#include "gateway/access/policy/policy.h"
#include "gateway/access/policy/policy_pattern.h"

struct policy_view {
    const struct policy_request *request;
    struct arena arena; /* expanded patterns; most policies need none */
    bool failed;        /* it was full: what was found since may be wrong */
    size_t steps;       /* of the request's budget; likewise from POLICY_STEPS_MAX on */
};

void policy_view_init(struct policy_view *view, const struct policy_request *request);
void policy_view_done(struct policy_view *view);

/* At least one value, or false: the request doesn't have the key. `room` holds the one value of a principal's key. */
bool policy_view_values(struct policy_view *view, struct slice key, struct slice *room, struct policy_values *ret);
/* Has the key more values than those? See SESSION_PARTIAL_KEYS. */
bool policy_view_is_partial(struct policy_view *view, struct slice key);
/* The pattern for this request; false: it fits nothing. */
bool policy_view_expand(struct policy_view *view, const struct policy_pattern *pattern, struct slice *ret);

#endif
