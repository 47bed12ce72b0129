/*
 * minio_reclaim - starts the copy of one bucket that frees MinIO's files as it goes. Returns the HTTP status. Thread: an admin command's.
 *
 * | # | Step                                                     | After a crash here                                                 |
 * | 1 | The record of the import says that freeing has begun.    | No copy is pruned any more. MinIO can still start.                 |
 * | 2 | On each drive, format.json is copied, and then replaced. | Nothing is freed until all are. Repeating the command goes on.     |
 * | 3 | The job replaces the bucket's others.                    | It continues by itself (features/migration/copy/README.md).        |
 */
#ifndef SERVER_ADMIN_MIGRATION_MINIO_RECLAIM_H
#define SERVER_ADMIN_MIGRATION_MINIO_RECLAIM_H

#include "server/admin/migration/migration_view.h"

/* The bucket's migration is live. */
unsigned minio_reclaim_begin(const struct admin_query *query, struct migration_view *view, struct error *e);

#endif
