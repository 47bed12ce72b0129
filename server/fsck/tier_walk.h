/*
 * tier_walk - compares the bundles that a tier's remote lists with their rows in the metadata, for fsck and salvage.
 *
 * A listing may be out of date, so every difference is confirmed with the remote and the metadata before it is passed on. Blocks.
 */
#ifndef SERVER_FSCK_TIER_WALK_H
#define SERVER_FSCK_TIER_WALK_H

#include "common/base/storage_class.h"
#include "common/messages/metadata_messages.h"

struct server;

struct walked_bundle {
    struct extent_id id;
    const struct meta_bundle *row; /* NULL: the metadata does not know it */
    bool is_present;               /* at the remote, with this size */
    uint64_t size;
    bool is_refused; /* the remote would not tell these two, so they are as the row expects */
};

struct tier_walk {
    struct server *server;
    const struct storage_class *class;
    /* For each bundle that has extents, awaits a salvage or has no row, in the order of ids. An error ends the walk. */
    enum errc (*visit)(struct tier_walk *walk, const struct walked_bundle *bundle);
    void *data;
    bool skips_unknown; /* bundles without a row, each of which costs a request */
    bool visits_refused; /* otherwise such a bundle counts as an outage */
    struct error *e;
    struct error outage; /* of the remote, which ends the walk without an error. `visit` may set it too */
};

MUST_CHECK enum errc tier_walk_run(struct tier_walk *walk);
/* Visits only this bundle, if the metadata needs it. */
MUST_CHECK enum errc tier_walk_one(struct tier_walk *walk, struct extent_id id);

#endif
