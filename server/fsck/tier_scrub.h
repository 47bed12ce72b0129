/*
 * tier_scrub - keeps a tier's list of lost and damaged bundles current (features/tiering/README.md, "Checking data").
 *
 * Thread: fsck's, so that the list has one writer. Blocks.
 */
#ifndef SERVER_FSCK_TIER_SCRUB_H
#define SERVER_FSCK_TIER_SCRUB_H

#include "features/tiering/tier_damage.h"
#include "server/fsck/tier_walk.h"

enum bundle_health {
    BUNDLE_SOUND,  /* as far as it was checked */
    BUNDLE_FLAWED, /* only in bytes that no object needs */
    BUNDLE_BAD,
    BUNDLE_MISSING,   /* even if the remote still lists it */
    BUNDLE_FORBIDDEN, /* unreadable, though it may be intact */
};

/* The findings during one walk. */
struct tier_findings {
    struct tier_damage damage;
    struct damage_overflow overflow; /* so far */
};

/* Checks a bundle that has extents, and updates the findings. `reads`: download it even if its size is right. */
enum bundle_health tier_findings_check(struct tier_findings *findings, struct tier_walk *walk, const struct walked_bundle *bundle,
                                       bool reads);
/* After tier_walk_run(). */
MUST_CHECK enum errc tier_findings_store(struct tier_findings *findings, struct tier_walk *walk);

/* Does what is due for each tier. As a rule that is nothing, and the remotes get no request. */
void tier_scrub_run(struct server *server);

#endif
