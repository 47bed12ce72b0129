/*
 * extent_rebuild - brings one extent to its full strength and publishes that by compare-and-set.
 *
 *   1 STATING     header and footer from a shard that is there
 *     ADOPTING    missing shards that are whole after all (their disk came back) only need to be published. Where more
 *                 than m are marked, or too few of the others stand on disks that serve, this is all that is tried, and nothing
 *                 is cleared: what is left may be needed
 *   2 CLEARING    what was seen to be wrong under the new shards' names on their disks is freed (it is in no record)
 *     NOTING      that shards may come to stand in new places: whatever becomes of this, those that no record names are freed
 *   3 COPYING     the new shards are opened and filled, by this process or by another one (copy_duty.h)
 *   4 COMMITTING  the new shards are durable
 *   5 CHECKING    their nodes read them back, and compare them with the checksums that came with the cells
 *   6 PUBLISHING  EXTENT_REPAIRED on (id, epoch): readers see the new places; a lost race frees the new shards
 *
 * Two kinds. Missing shards are made again in the same code, where they were or, in a group of a class, on another disk where
 * that one is away; shards that are to leave a good disk are copied to another one in the same way. An extent in a smaller
 * code than its class is written anew in the class's code as a second set of shards under the same id, each on another disk
 * than the shard of the same index in the first set, so that (disk, id, index) names one immutable thing at every time; the
 * first set is freed later, when no read can know it any more (META_QRY_RETIRED). Nothing is ever freed that the current record
 * names. An upgrade is such a second set in a group of another class.
 *
 * There must be one repairer for an extent at a time, since two would write and free under the same names: in `cairn server` the
 * one repair_worker, in a cluster that of the voter that leads, which ends its work with its lead (`may`).
 * Thread: its executor (serial).
 */
#ifndef UPKEEP_EXTENT_REBUILD_H
#define UPKEEP_EXTENT_REBUILD_H

#include "gateway/data/data_store.h"
#include "upkeep/rebuild_plan.h"

struct extent_rebuild;
struct rebuild_claim;
struct repair_crew;

struct extent_rebuild_result {
    enum errc status;       /* OK; CONFLICT it changed meanwhile (not an error); UNAVAILABLE too few sources, or no disk
                               for the new shards; CORRUPT fewer than k good shards; NO_SPACE; IO; INTERNAL miscomputed */
    struct error error;
    uint64_t bytes_read, bytes_written;
    bool slow;             /* the disks kept it waiting */
    unsigned moved_shards; /* that have another place now */
};

struct extent_rebuild_params {
    struct executor *executor;
    struct extent extent;
    uint32_t leaving, misplaced; /* bits of shards that are to be moved from good disks: at all, or if a primary position of
                                    their group is free for them (struct cluster_map_stand). Groups of a class only */
    uint64_t bytes_per_second;   /* of what is read; 0: as fast as it goes */
    bool no_clients;             /* as in shard_copy_work, if this process carries the bytes */
    bool is_one_of_many;         /* it may wait a moment to share a sync with the others */
    struct repair_crew *crew;    /* who may carry the bytes; NULL: this process does */
    const struct rebuild_claim *claim; /* with a crew; borrowed until done */
    bool (*may)(void *data);     /* false: it is canceled. Asked again and again; NULL: always */
    void *may_data;
    void (*done)(void *data, const struct extent_rebuild_result *result); /* once, later; frees the operation after */
    void *data;
};

struct extent_rebuild *extent_rebuild_start(struct data_store *store, const struct extent_rebuild_params *params);
/* done follows with CANCELED. */
void extent_rebuild_cancel(struct extent_rebuild *rebuild);

#endif
