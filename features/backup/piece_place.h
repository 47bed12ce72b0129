/*
 * piece_place - chooses the scheme and the disks of a piece. Pure functions.
 *
 * Placement groups play no part, because pieces are found by listing the disks, and may have more parity than any class.
 */
#ifndef FEATURES_BACKUP_PIECE_PLACE_H
#define FEATURES_BACKUP_PIECE_PLACE_H

#include "gateway/data/cluster_map_roster.h"

struct piece_place {
    struct scheme scheme;                             /* k is 0 if there are too few disks */
    const struct roster_disk *disks[CODE_SHARDS_MAX]; /* by shard; NULL: it is missing */
};

/* Uses disks of at least this standing. */
struct piece_place piece_place_among(const struct map_roster *roster, enum roster_standing least, uint64_t seed);
/* Uses writable disks, and avoids the doubtful ones if the piece is then still as safe as an object. */
struct piece_place piece_place_choose(const struct map_roster *roster, uint64_t seed);
unsigned piece_place_shards(const struct piece_place *place);
/* Without the disks that are being drained. */
struct loss_tolerance piece_place_tolerance(const struct piece_place *place);
/* Higher is safer. 0: it cannot be read without disks that are being drained. */
unsigned piece_place_grade(const struct piece_place *place);

#endif
