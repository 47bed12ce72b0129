/*
 * bucket_rules - a bucket's lifecycle rules: do they act, and what have they done.
 *
 * Thread: an admin command's; it waits.  Memory: ended with bucket_rules_end(), also after an error.
 */
#ifndef SERVER_ADMIN_BUCKETS_BUCKET_RULES_H
#define SERVER_ADMIN_BUCKETS_BUCKET_RULES_H

#include "features/jobs/lifecycle/lifecycle_progress.h"
#include "features/service/meta_call.h"
#include "gateway/data/metadata_client.h"
#include "gateway/s3/documents/s3_lifecycle_rules.h"

#include <jansson.h>

struct server;

struct bucket_rules {
    struct arena arena;
    struct meta_call document, job; /* whose slices the others have */
    struct lifecycle_rules rules;   /* those that are Enabled */
    bool act;                       /* false: they were stored when nothing acted on them, and nobody has begun them since */
    bool is_paused;                 /* with the suspension of the bucket's account */
    bool unreadable;                /* what is stored is no document of rules: nothing acts on it */
    struct lifecycle_progress progress; /* if they act */
};

MUST_CHECK enum errc bucket_rules_get(struct server *server, uint64_t bucket_id, struct bucket_rules *ret, struct error *e);
/* Rules that are not stored, from the body of a PutBucketLifecycleConfiguration. Fails with INVALID. */
MUST_CHECK enum errc bucket_rules_draft(struct slice xml, struct bucket_rules *ret, struct error *e);
/* What bucket_rules_get() makes of the stored document and the bucket's job (NULL: it has none); *ret has its arena. */
void bucket_rules_read(struct bucket_rules *ret, struct slice document, const struct meta_job *job);
void bucket_rules_end(struct bucket_rules *rules);
/* Of a bucket that has rules: do they, or their transitions, wait for `cairn lifecycle start`? False also where that is not known. */
bool bucket_rules_sleep(struct server *server, uint64_t bucket_id);
/* "lifecycle_rules" of server/admin/openapi/lifecycle.yaml. Gives. */
json_t *bucket_rules_json(const struct bucket_rules *rules);

#endif
