/*
 * admin_transform - the verbs of transforms (docs/reference/admin-api.md). They return the HTTP status. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_TRANSFORM_H
#define SERVER_ADMIN_BUCKETS_ADMIN_TRANSFORM_H

#include "common/base/error.h"
#include "server/admin/admin_routes.h"

/* Ties the bindings of earlier releases to the accounts that own their buckets now. False: try again. */
bool admin_transform_owners_fill(struct server *server);

#endif
