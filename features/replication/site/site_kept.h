/*
 * site_kept - the private bucket in which a rejoin keeps what only this site had. It is never mirrored.
 *
 * Functions that return `unsigned` return an HTTP status. Thread: any that may block.
 */
#ifndef FEATURES_REPLICATION_SITE_SITE_KEPT_H
#define FEATURES_REPLICATION_SITE_SITE_KEPT_H

#include "features/service/service_context.h"

#define SITE_KEPT_KEYS "keys" /* while this folder has the name of a KMS record, the mirror does not delete that record */

struct site_kept {
    struct service_context *process;
    char name[32];
    uint64_t id; /* 0 until something is put */
};

struct site_kept site_kept_of(struct service_context *process);
/* Both create the bucket if necessary, and may be repeated. */
unsigned site_kept_put_text(struct site_kept *kept, const char *key, struct slice text, struct error *e);
unsigned site_kept_put_version(struct site_kept *kept, const char *key, uint64_t bucket_id, const struct meta_list_entry *version,
                               struct error *e);
unsigned site_kept_has_key(struct service_context *process, struct slice record_name, bool *ret_has, struct error *e);
unsigned site_kept_count_keys(struct service_context *process, uint64_t *ret_count, struct error *e);

#endif
