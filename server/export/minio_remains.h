/* minio_remains - the buckets that only MinIO's files have, on the drives of a store that began on them. Blocks. */
#ifndef SERVER_EXPORT_MINIO_REMAINS_H
#define SERVER_EXPORT_MINIO_REMAINS_H

#include "server/export/stopped_store.h"

#include <jansson.h>

/*
 * Appends the name of each bucket whose import never began, was abandoned or forced, or ended before MinIO's last run. After an error
 * there may be more.
 */
MUST_CHECK enum errc minio_remains_list(struct stopped_store *store, json_t *names, struct error *e);

#endif
