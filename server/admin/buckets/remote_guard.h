/*
 * remote_guard - what an admin command calls before it begins to use a remote, or changes one that is in use.
 *
 * An unsigned result is the HTTP status. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_BUCKETS_REMOTE_GUARD_H
#define SERVER_ADMIN_BUCKETS_REMOTE_GUARD_H

#include "gateway/events/remote_claim.h"
#include "server/admin/migration/source_errand.h"

/*
 * Checks the claim, and restricts the remote to root's account, because its keys can write to the place. The caller then stores its record.
 * For a use that writes, it first asks whether the remote is this store, and then `probe`, which may be NULL. It may therefore return
 * SOURCE_ERRAND_PENDING. *ret_found is the probe's answer or NULL, and is the caller's in any case.
 */
unsigned remote_guard_claim(const struct admin_query *query, struct remote_claim wanted, source_question *probe, json_t **ret_found,
                            struct error *e);
/* Only the check of that. 409: something is in the way. *ret_restricts: other accounts may use the remote until the claim. */
unsigned remote_guard_check(struct server *server, struct remote_claim wanted, bool *ret_restricts, struct error *e);

unsigned remote_guard_replace(const struct admin_query *query, const struct target *replaced, const struct target *added, struct error *e);
unsigned remote_guard_remove(struct server *server, struct slice remote, struct error *e);

bool remote_guard_is_restricted(const struct server *server, const struct target *remote);
/* For `cairn status`: the replication rules that lead into a claimed place. JSON's null if the claims cannot be read. */
json_t *remote_guard_paused_rules(struct server *server);

#endif
