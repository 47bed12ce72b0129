/* leader_rank - which voters should lead: no witness, and one in the zone that the operator has named. Pure. */
#ifndef SERVER_CLUSTER_LEADER_RANK_H
#define SERVER_CLUSTER_LEADER_RANK_H

#include "common/messages/metadata_messages.h"

#include <string.h>

struct voter_place {
    char zone[META_LABEL_BYTES_MAX + 1];
    bool is_witness;
};

/* A leader hands over to a voter of a higher rank. */
enum leader_rank { RANK_OF_WITNESS, RANK_OF_OTHER_ZONE, RANK_OF_CHOICE };

static inline enum leader_rank leader_rank_of(const struct voter_place *place, const char *leader_zone)
{
    if (place->is_witness) {
        return RANK_OF_WITNESS;
    }
    return leader_zone[0] == '\0' || strcmp(place->zone, leader_zone) == 0 ? RANK_OF_CHOICE : RANK_OF_OTHER_ZONE;
}

#endif
