/* minio_restrictions - MinIO's variables that restrict access. Ignoring one would widen access, so that never happens silently. */
#ifndef SERVER_CONFIG_MINIO_RESTRICTIONS_H
#define SERVER_CONFIG_MINIO_RESTRICTIONS_H

#include "common/base/slice.h"
#include "server/config/server_options.h"

/* Takes those that Cairn obeys, and logs an error for each of the others. */
void minio_restrictions_apply(struct server_options *options);
bool minio_restrictions_include(struct slice name);
/* ERRC_INVALID if one is set that Cairn does not obey. That stops a new store, whereas an existing one must still start. */
MUST_CHECK enum errc minio_restrictions_check(struct error *e);

#endif
