/*
 * admin_revision - the fields "revision" and "if_revision" of policies (docs/reference/s3.md).
 */
#ifndef SERVER_ADMIN_SECURITY_ADMIN_REVISION_H
#define SERVER_ADMIN_SECURITY_ADMIN_REVISION_H

#include "common/base/slice.h"
#include "features/identity/store/users_change.h"

/* Adds "revision" to `json`, and returns `json`. */
json_t *admin_revision_add(json_t *json, struct slice document);
/* Returns 200, 400 or 412. It is atomic with the write, because a change is decided again if any identity changes meanwhile. */
unsigned admin_revision_check(const struct users_change *change, struct slice document);

#endif
