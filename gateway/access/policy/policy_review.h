/*
 * policy_review - finds statements that do not do what their author probably meant. Pure.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_REVIEW_H
#define GATEWAY_ACCESS_POLICY_POLICY_REVIEW_H

#include "gateway/access/policy/policy.h"

struct policy_warning {
    size_t statement; /* 1 for the first */
    struct slice sid;
    const char *text; /* valid during the call */
};

typedef void policy_on_warning(void *data, const struct policy_warning *warning);

/*
 * Reports actions that grant nothing, an ignored Principal, a Deny that can never match, and an Allow that keeps its older, wider meaning
 * (policy_edition.h). owner: the canonical id of the bucket's account for a bucket policy; else empty.
 */
void policy_review(const struct policy *policy, struct slice owner, policy_on_warning *on_warning, void *data);
/* Warns of statements that favour a user or role whose name has passed, or can pass, to somebody else (name_pin.h). */
void policy_review_names(const struct policy *policy, policy_principal_find *find, policy_on_warning *on_warning, void *data);

#endif
