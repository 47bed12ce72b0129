#include "features/backup/piece_place.h"

#include "common/cluster/placement.h"

#include <sys/param.h>

/* The disks of three voters are often data disks too, and one lost piece loses the whole backup. */
#define PARITY_WANTED 3u

struct candidates {
    const struct map_roster *roster;
    enum roster_standing least;
    unsigned count;
    bool spans[SPREAD_LEVELS]; /* several domains of that level */
};

static struct candidates candidates_count(const struct map_roster *roster, enum roster_standing least)
{
    struct candidates found = { .roster = roster, .least = least };
    const struct roster_disk *previous = NULL;
    for (unsigned i = 0; i < roster->count; i++) {
        const struct roster_disk *disk = &roster->disks[i];
        if (disk->standing < least) {
            continue;
        }
        for (unsigned level = 0; level < SPREAD_LEVELS && previous != NULL; level++) {
            found.spans[level] |= disk->place.domain[level] != previous->place.domain[level];
        }
        previous = disk;
        found.count++;
    }
    return found;
}

/* Lower is better: the emptiest node, then zone, then rack. UINT64_MAX: the disk cannot take another shard of the piece. */
static uint64_t disk_rank(const struct candidates *candidates, const struct piece_place *place, const struct spread_taken *taken,
                          const struct roster_disk *disk, uint64_t seed)
{
    static const enum spread_level order[SPREAD_LEVELS] = { SPREAD_NODE, SPREAD_ZONE, SPREAD_RACK };
    uint64_t rank = 0;
    for (unsigned i = 0; i < taken->count; i++) {
        if (place->disks[i] == disk) {
            return UINT64_MAX;
        }
    }
    for (unsigned i = 0; i < SPREAD_LEVELS; i++) {
        const unsigned count = spread_count(taken, order[i], &disk->place);
        if (place->scheme.m > 0 && candidates->spans[order[i]] && count >= place->scheme.m) {
            return UINT64_MAX;
        }
        rank = rank << 8 | count;
    }
    return rank << 32 | (uint32_t)placement_hash_next(seed ^ load_le64(disk->id.bytes));
}

static const struct roster_disk *disk_choose(const struct candidates *candidates, const struct piece_place *place,
                                             const struct spread_taken *taken, uint64_t seed)
{
    const struct roster_disk *best = NULL;
    uint64_t best_rank = UINT64_MAX;
    for (unsigned i = 0; i < candidates->roster->count; i++) {
        const struct roster_disk *disk = &candidates->roster->disks[i];
        const uint64_t rank = disk->standing >= candidates->least ? disk_rank(candidates, place, taken, disk, seed) : UINT64_MAX;
        if (rank < best_rank) {
            best = disk;
            best_rank = rank;
        }
    }
    return best;
}

struct piece_place piece_place_among(const struct map_roster *roster, enum roster_standing least, uint64_t seed)
{
    const struct candidates candidates = candidates_count(roster, least);
    const unsigned k = roster->strongest.k, m = roster->strongest.m;
    struct piece_place place = { .scheme.k = 0 };
    if (k == 0 || candidates.count < (m > 0 ? 2u : 1u)) {
        return place;
    }
    const unsigned spare_count = candidates.count - MIN(k, candidates.count);
    const unsigned wanted_m = MIN(spare_count, PARITY_WANTED), class_m = MIN(m, candidates.count - 1);
    place.scheme.m = (uint8_t)MAX(wanted_m, class_m);
    struct spread_taken taken;
    for (spread_begin(&taken); taken.count < k + place.scheme.m;) {
        const struct roster_disk *disk = disk_choose(&candidates, &place, &taken, seed);
        if (disk == NULL) {
            break;
        }
        place.disks[taken.count] = disk;
        spread_take(&taken, &disk->place);
    }
    place.scheme.k = (uint8_t)(taken.count - place.scheme.m); /* a full domain holds m, and another one holds more */
    return place;
}

struct piece_place piece_place_choose(const struct map_roster *roster, uint64_t seed)
{
    const struct piece_place of_good = piece_place_among(roster, ROSTER_GOOD, seed);
    const struct piece_place of_all = piece_place_among(roster, ROSTER_DOUBTFUL, seed);
    const struct loss_tolerance good = piece_place_tolerance(&of_good), all = piece_place_tolerance(&of_all);
    return good.disks >= MIN(all.disks, 1) && good.nodes >= MIN(all.nodes, 1) ? of_good : of_all;
}

unsigned piece_place_shards(const struct piece_place *place)
{
    unsigned count = 0;
    for (unsigned i = 0; i < CODE_SHARDS_MAX; i++) {
        count += place->disks[i] != NULL;
    }
    return count;
}

struct loss_tolerance piece_place_tolerance(const struct piece_place *place)
{
    struct spread_place places[CODE_SHARDS_MAX] = { 0 };
    uint64_t shards = 0;
    for (unsigned i = 0; i < CODE_SHARDS_MAX; i++) {
        if (place->disks[i] != NULL && place->disks[i]->standing != ROSTER_LEAVING) {
            places[i] = place->disks[i]->place;
            shards |= UINT64_C(1) << i;
        }
    }
    return durability_tolerance(places, shards, MAX(place->scheme.k, 1u));
}

unsigned piece_place_grade(const struct piece_place *place)
{
    const struct loss_tolerance tolerance = piece_place_tolerance(place);
    if (tolerance.disks < 0) {
        return 0;
    }
    const unsigned level = 1u + (tolerance.nodes > 0) + (tolerance.zones > 0);
    return level << 16 | (unsigned)tolerance.disks << 8 | (unsigned)tolerance.nodes;
}
