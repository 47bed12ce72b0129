/*
 * version_key - how a lane's version travels if it is sealed, and the key that this takes.
 *
 *   mode             to a stand-by                      to another Cairn     to other services
 *   SSE-S3           sealed, wrapped anew there         opened               opened
 *   SSE-KMS          sealed                             opened, if the rule says so and its author may
 *   DSSE             sealed, wrapped anew there         likewise
 *   SSE-C            sealed                             sealed               not at all
 *
 * Thread: the lane's, which blocks for keys.
 */
#ifndef FEATURES_REPLICATION_BUCKET_VERSION_KEY_H
#define FEATURES_REPLICATION_BUCKET_VERSION_KEY_H

#include "features/replication/bucket/lane.h"
#include "features/service/wait.h"
#include "gateway/keys/key_task.h"

struct version_key { /* zero at first */
    struct key_wrap wrap;   /* mode NONE: the version is plain */
    bool stays_sealed;
    struct enc box;         /* parcel_label.keys */
    const struct object_seal *seal; /* not NULL: it is opened, and so is lane_version() */

    struct key_task task;
    struct task begin;
    struct waiter waiter;
};

enum reason version_key_get(struct lane *lane, const struct meta_replication_rule *rule, struct version_key *key);
/* Of a version that is opened: those that have the other side seal it. */
void version_key_headers(const struct version_key *key, const struct meta_replication_rule *rule, struct s3_call *call);
void version_key_end(struct version_key *key);

#endif
