/*
 * metadata_tolerance - the losses that the voters or mirrors tolerate, and the shares of the master key. Pure.
 *
 * A voter counts as the disks that it takes to stop it. Voters that advertise the same host are one machine. A voter without a zone has
 * that of a storage node on its host; failing that, it is assumed to be where it does the most harm.
 */
#ifndef SERVER_CLUSTER_SAFETY_METADATA_TOLERANCE_H
#define SERVER_CLUSTER_SAFETY_METADATA_TOLERANCE_H

#include "common/cluster/durability.h"
#include "common/messages/metadata_messages.h"
#include "metadata/voter/voter.h"
#include "server/cluster/keys/key_keeper.h"

struct metadata_tolerance {
    struct loss_tolerance copies;       /* every acknowledged change is still stored */
    struct loss_tolerance quorum;       /* changes can still be made */
    struct loss_tolerance whole_quorum; /* the same, if all voters were running */
    struct loss_tolerance key_shares;   /* unlimited if the key is not split */
};

/* `leader`: the status of the voter that leads. */
struct metadata_tolerance metadata_tolerance_of_voters(const struct voter_status *leader, const struct meta_cluster_reply *map,
                                                       struct key_shares shares);
struct metadata_tolerance metadata_tolerance_of_mirrors(const struct voter_status *voter, unsigned disk_count, unsigned online_count,
                                                        struct key_shares shares);

#endif
