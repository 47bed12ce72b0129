/* write_tolerance - the losses that new writes to a placement group tolerate. Pure. */
#ifndef SERVER_CLUSTER_SAFETY_WRITE_TOLERANCE_H
#define SERVER_CLUSTER_SAFETY_WRITE_TOLERANCE_H

#include "gateway/data/cluster_map_durability.h"

/*
 * The losses after which the group still accepts writes; none if it refuses them now.
 * `may_write_alone`: the cluster has two storage nodes, and one that loses its usable disks has no others that keep it in service.
 */
struct loss_tolerance write_tolerance_of_service(const struct group_site *site, struct scheme class, bool may_write_alone);
/* The losses that an extent written now would survive; unlimited if it would be refused. */
struct loss_tolerance write_tolerance_of_data(const struct group_site *site, struct scheme class);

#endif
