/* admin_compat - shows and changes the settings that make a bucket behave as MinIO's do, and the store's mode. Blocks. */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_COMPAT_H
#define SERVER_ADMIN_BUCKETS_ADMIN_COMPAT_H

#include "common/messages/metadata_messages.h"

#include <jansson.h>

struct server;

/* Both give. NULL: *e is set. */
json_t *admin_compat_settings(struct server *server, const struct meta_bucket *bucket, struct error *e);
/* Some buckets in which an ACL has granted public access, and about which the operator has yet to decide. */
json_t *admin_compat_public_grants(struct server *server, struct error *e);

#endif
