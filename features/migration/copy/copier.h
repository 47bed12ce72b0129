/*
 * copier - the part of a process that copies keys from a source, for the migration job and for requests that need a key now.
 */
#ifndef FEATURES_MIGRATION_COPY_COPIER_H
#define FEATURES_MIGRATION_COPY_COPIER_H

#include "features/service/service_context.h"
#include "gateway/access/principal.h"
#include "gateway/data/data_store.h"

struct block_cipher;
struct copier;

struct copier_config {
    struct service_context *process;
    struct data_store *store;
    struct account_source accounts;
    struct block_cipher *cipher; /* of version ids; the copier takes it */
    unsigned (*current_mirror_count)(struct service_context *process);            /* of a single server's metadata; 0: one is behind */
    uint64_t (*dead_bytes)(struct service_context *process, struct disk_id disk); /* of one of its disks, which compaction can free */
};

struct copier *copier_create(const struct copier_config *config);
/* After the job worker has stopped and every pull has returned. Blocks. */
void copier_destroy(struct copier *copier);
void copier_metrics_write(struct copier *copier, struct enc *text);

/*
 * Copies all versions of one key, regardless of the bandwidth setting. It may run at the same time as the job and other pulls.
 * OK: the local metadata now has all that the source has of this key, which may be nothing, or the bucket is not migrating.
 * Otherwise it returns a result of features/remote/pool/remote_pool.h, NO_SPACE, or LIMIT for a quota. `stops` may be NULL.
 * Thread: any that may block.
 */
MUST_CHECK enum errc copier_pull(struct copier *copier, uint64_t bucket_id, struct slice key, const atomic_bool *stops, struct error *e);

#endif
