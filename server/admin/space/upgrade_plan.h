/* upgrade_plan - which buckets `cairn bucket upgrade` converts, and whether the result fits. Thread: an admin command's. */
#ifndef SERVER_ADMIN_SPACE_UPGRADE_PLAN_H
#define SERVER_ADMIN_SPACE_UPGRADE_PLAN_H

#include "common/cluster/layout.h"
#include "server/admin/space/census.h"

#include <jansson.h>

#define UPGRADE_BUCKETS_MAX 1000 /* of one command */

struct bucket_upgrade {
    uint64_t id;
    char name[BUCKET_NAME_BYTES_MAX + 1];
    struct layout_class from, to;
    bool is_requested; /* otherwise it only counts because its job still needs space */
    uint64_t job;      /* that converts it; 0: none yet */
    uint64_t rows;
    uint64_t version_bytes;
    uint64_t before_bytes, after_bytes; /* of the shards that change */
};

struct upgrade_plan {
    struct bucket_upgrade buckets[UPGRADE_BUCKETS_MAX];
    unsigned count;
    unsigned omitted_count; /* buckets that are migrating, or beyond the limit */
    uint64_t before_bytes, after_bytes, room_bytes;
    uint64_t eta_s;
};

/*
 * `names` is an object whose keys are the requested buckets, or an empty one for all. *ret is zeroed.
 * Errors: CONFLICT if the data would not fit, or if a scheme cannot be written now or would survive less.
 */
MUST_CHECK enum errc upgrade_plan_make(struct server *server, const struct census *census, const json_t *names, struct upgrade_plan *ret,
                                       struct error *e);

#endif
