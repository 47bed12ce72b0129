/*
 * bucket_plan - what starting the migration of one bucket would do. Making a plan changes nothing. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_MIGRATION_BUCKET_PLAN_H
#define SERVER_ADMIN_MIGRATION_BUCKET_PLAN_H

#include "features/migration/buckets/carried_settings.h"
#include "gateway/events/remote_claim.h"
#include "server/admin/migration/migration_view.h"

struct bucket_plan {
    /* The caller sets these. */
    const struct admin_query *query;
    const char *remote, *bucket;
    const char *account; /* NULL: root's, or the one that an earlier start named */
    bool reads_sample;

    struct migration_view here;
    char owner[CANONICAL_ID_BYTES + 1];
    struct error refusal; /* if it is set, the bucket cannot be migrated */
    bool has_started;     /* its settings were carried over before, and are not read again */
    bool restricts_remote; /* other accounts may use the remote, and the start ends that */
    struct carried_settings settings;

    struct identity_set *identities;
    struct meta_call targets_call;
    struct target_list targets;
};

/* 409 if no migration can start in this store. */
unsigned bucket_plan_store_check(struct server *server, struct error *e);
/* Returns the HTTP status, which may be SOURCE_ERRAND_PENDING. The plan is to be ended in any case. */
unsigned bucket_plan_make(struct bucket_plan *plan, struct error *e);
struct remote_claim bucket_plan_claim(const struct bucket_plan *plan);
json_t *bucket_plan_json(const struct bucket_plan *plan);
void bucket_plan_end(struct bucket_plan *plan);

#endif
