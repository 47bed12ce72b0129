/* remote_settings - shows a remote's settings, and checks those that are to replace them. Thread: an admin command's. */
#ifndef SERVER_ADMIN_BUCKETS_REMOTE_SETTINGS_H
#define SERVER_ADMIN_BUCKETS_REMOTE_SETTINGS_H

#include "common/messages/metadata_targets.h"
#include "features/service/admin_query.h"

/* Without the URL. A value that may hold a secret is null. */
json_t *remote_settings_json(const struct service_context *process, const struct target *remote);
/* The same for those that the request leaves out. */
json_t *remote_settings_dropped(const struct admin_query *query, const struct target *replaced);
/* Tests a new address or new keys at the places of classes and backups. Returns the HTTP status, or SOURCE_ERRAND_PENDING. */
unsigned remote_settings_try(const struct admin_query *query, const struct target *replaced, const struct target *added, struct error *e);

#endif
