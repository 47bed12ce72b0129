/*
 * claim_list - reads the claims of gateway/events/remote_claim.h from the metadata.
 *
 * A record that cannot be decoded is an error, because it may hold a claim. Thread: any that may block.
 */
#ifndef FEATURES_REMOTE_POOL_CLAIM_LIST_H
#define FEATURES_REMOTE_POOL_CLAIM_LIST_H

#include "gateway/events/remote_claim.h"

struct service_context;

#define CLAIM_LIST_BYTES_MAX (256u << 20)

/* Declares an empty `struct remote_claims` that ends with its scope. */
#define CLAIM_LIST(name)                                                                                                                   \
    __attribute__((cleanup(arena_done))) struct arena name##_arena = { .limit_bytes = CLAIM_LIST_BYTES_MAX };                              \
    struct remote_claims name = { .arena = &name##_arena }

/* The remotes, the tiers, the backup and the site. The other functions add to what this one has read. */
MUST_CHECK enum errc claim_list_read(const struct service_context *process, struct remote_claims *claims, struct error *e);
/* The migration whose source has this name, if there is one. */
MUST_CHECK enum errc claim_list_add_migration(const struct service_context *process, struct remote_claims *claims, struct slice bucket,
                                              struct error *e);
/* These two list all buckets. */
MUST_CHECK enum errc claim_list_add_migrations(const struct service_context *process, struct remote_claims *claims, struct error *e);
MUST_CHECK enum errc claim_list_add_rules(const struct service_context *process, struct remote_claims *claims, struct error *e);

#endif
