/*
 * version_quorum - decides which versions of a key exist, from what each drive of an erasure set says. Pure.
 *
 * MinIO acknowledges a change once more than half of the set has it, so a stale drive is outvoted. An object counts if as many drives
 * agree on it as it has data shards, and a delete marker if half of them do. Whenever the drives that cannot tell could change the
 * result, there is none.
 */
#ifndef FEATURES_MIGRATION_DISKS_VERSION_QUORUM_H
#define FEATURES_MIGRATION_DISKS_VERSION_QUORUM_H

#include "features/migration/disks/xl_meta.h"

struct version_vote {
    struct xl_version version;
    uint64_t signature;
    unsigned drive;
};

struct agreed_version {
    struct xl_version version;
    /* The drives with its data, of which some may have outdated tags. */
    unsigned holder_count;
    struct shard_holder {
        uint16_t drive;
        uint8_t shard;
    } holders[XL_SET_DRIVES_MAX];
};

struct set_votes {
    struct version_vote *votes; /* reordered */
    size_t vote_count;
    unsigned drive_count, unknown_count;
};

/* Appends a struct agreed_version for each. False: it cannot be decided. */
bool version_quorum_judge(const struct set_votes *set, struct enc *agreed);
/* Puts the newest first. Of those with one id, as after an overwrite of the null version, it keeps the newest. Returns the new count. */
size_t version_quorum_order(struct agreed_version *versions, size_t count);

#endif
