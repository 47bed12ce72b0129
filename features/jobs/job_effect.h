/*
 * job_effect - the condition keys of what a job does to one version, as if a request had asked for that result. Pure.
 */
#ifndef FEATURES_JOBS_JOB_EFFECT_H
#define FEATURES_JOBS_JOB_EFFECT_H

#include "gateway/access/acl.h"
#include "gateway/access/policy/policy.h"
#include "gateway/s3/s3_encryption.h"

struct job_encryption {
    enum sse_mode mode;
    struct slice key_arn;
};

/* What is empty has no key. Tags are pairs, not encrypted. */
struct job_effect {
    struct slice existing_tags;
    struct slice tags, acl, storage_class;
    struct acl_place acl_place;
    struct job_encryption encryption;
    struct slice bucket_account; /* its number */
    bool is_creation;
};

/* As policy_request.value. Values live in the arena, which must have room for JOB_EFFECT_VALUE_BYTES_MAX more. */
bool job_effect_value(const struct job_effect *effect, struct slice key, struct arena *arena, struct policy_values *ret);
#define JOB_EFFECT_VALUE_BYTES_MAX (256u << 10)

#endif
