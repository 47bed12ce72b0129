/*
 * access_trial - what would be decided about one action on a bucket or an object, without a request.
 *
 *   what -> the bucket and its documents -> access_decide(), as for a request: it asks for the object or the account's block -> again
 *
 * Functions that return `unsigned` return the HTTP status. Thread: one that may wait. What was found lives until access_trial_end().
 */
#ifndef FEATURES_IDENTITY_IAM_ACCESS_TRIAL_H
#define FEATURES_IDENTITY_IAM_ACCESS_TRIAL_H

#include "features/service/meta_call.h"
#include "features/service/wait.h"
#include "gateway/access/access_decide.h"

#define ACCESS_TRIAL_OPS_MAX 3 /* bucket, object, account */
#define ACCESS_TRIAL_ARN_PREFIX "arn:aws:s3:::"

struct service_context;

struct access_trial {
    struct service_context *process;
    struct error *e;
    struct arena arena;
    struct access_question question; /* the caller sets principal, value, data and ground */
    struct slice only_owner;         /* if the caller sets this canonical id, the buckets of other accounts count as absent */
    struct access_need need;
    struct slice bucket, key;
    struct bucket_access *documents; /* NULL: of the service */
    struct access_object object;
    struct public_access_block block;
    struct meta_call calls[ACCESS_TRIAL_OPS_MAX];
    unsigned op_count;
};

void access_trial_begin(struct access_trial *trial, struct service_context *process, struct error *e);
/* resource: BUCKET/KEY, or its ARN. Both are borrowed. 400: S3 has no such action, or no such name. */
unsigned access_trial_subject(struct access_trial *trial, const char *resource, const char *action);
/* Once. 404: there is no such bucket; 503. *ret_why: as of access_decide(). */
unsigned access_trial_decide(struct access_trial *trial, bool *ret_allowed, const char **ret_why);
/* In place of the two above, for a caller with many questions: completes `question` with all that is known of the bucket. 404; 503. */
unsigned access_trial_load(struct access_trial *trial, struct slice bucket);
void access_trial_end(struct access_trial *trial);

#endif
