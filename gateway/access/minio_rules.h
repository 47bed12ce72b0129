/*
 * minio_rules - what a bucket with MinIO's access rules requires beyond AWS's. Pure.
 *
 * They open no data, because policies that were written for AWS apply to such a bucket too. What MinIO allows in addition is written
 * into the policies that come from it (policy/minio_policy.h).
 */
#ifndef GATEWAY_ACCESS_MINIO_RULES_H
#define GATEWAY_ACCESS_MINIO_RULES_H

#include "gateway/access/access_decide.h"

enum minio_need {
    MINIO_ALSO_ALLOWED,
    MINIO_NOT_DENIED,
    MINIO_REPLACES_ACL_RIGHT, /* only while ACLs are ignored, so that the request has no effect */
};

struct minio_rule {
    const char *action;
    const char *minio_action; /* what MinIO checks for the same effect */
    enum access_on on;
    enum minio_need need;
};

const struct minio_rule *minio_rule_find(const char *action); /* NULL: there is none */
/* Whether this is a built-in policy whose namesake in MinIO lacks the action. */
bool minio_rule_withholds(const struct policy *policy, const char *action);

#endif
