/* medium_room - whether the disks of a medium suffice for an erasure scheme. Pure functions. */
#ifndef SERVER_CLUSTER_MEDIUM_ROOM_H
#define SERVER_CLUSTER_MEDIUM_ROOM_H

#include "common/cluster/layout.h"
#include "common/messages/metadata_messages.h"

/* The disks that fit the medium and are not leaving. Offline ones count until they are marked as failed. */
unsigned medium_room_disks(const struct meta_cluster_reply *map, uint8_t medium);
/*
 * The medium needs k+m disks. Unless `may_crowd`, it must also survive the loss of a node, a rack or a zone wherever the same scheme
 * would on all disks. The error is CONFLICT, with the counts. A class without a medium always passes.
 */
MUST_CHECK enum errc medium_room_check(const struct meta_cluster_reply *map, struct layout_class class, bool may_crowd, struct error *e);
/* The widest of 4+2, 3+2, 2+2, 2+1 and 1+1 that survives the loss of any one storage node. False if fewer than two nodes have disks. */
bool medium_room_best_scheme(const struct meta_cluster_reply *map, uint8_t medium, struct layout_class *ret);
/*
 * Whether the class fits into three or more zones with at most m shards in each. `without` is a node to leave out, or NULL. Failed disks
 * count, because their remedy is a new disk and not another scheme.
 */
bool medium_room_survives_zone(const struct meta_cluster_reply *map, struct layout_class class, const struct meta_node *without);
/* Likewise for the loss of a storage node. */
bool medium_room_survives_node(const struct meta_cluster_reply *map, struct layout_class class, const struct meta_node *without);
/* A narrower scheme that survives a zone. It keeps the parity, since `cairn bucket upgrade` never removes any. False: there is none. */
bool medium_room_zone_scheme(const struct meta_cluster_reply *map, struct layout_class class, struct layout_class *ret);

#endif
