/*
 * repair_walk - looks at every extent of the groups where shards may stand on disks that they should not be on.
 *
 * A shard on a disk that is given up (removed, or out and silent) is marked missing: the repair queue has it from then on. One
 * on a good disk that leaves, or on a position that is no primary any more, is copied to where it belongs, verified by
 * read-back and switched by compare-and-set (rebuild_pool.h); the old copy is freed when no read can know it.
 * A crowded extent (gateway/data/cluster_map_durability.h) is moved or encoded again, also while rebalancing is stopped.
 * First all groups are looked through for what is to be marked, then again for what is to be moved, so that nothing waits in
 * the queue behind moves. The groups take turns: what one has to do is for the same few disks, and many are to work at once.
 * A group is read when it or the health of its disks has changed, once more half a minute after that (a gateway that had not
 * heard of the change yet wrote by what it knew), and after an hour or more (walk_agenda.h). The walk goes on in runs of bounded work,
 * between which the queue is worked off. A crash loses nothing: the next walk sees what is left.
 * Thread: the repair worker's executor.
 */
#ifndef UPKEEP_REPAIR_WALK_H
#define UPKEEP_REPAIR_WALK_H

#include "upkeep/rebuild_pool.h"

struct repair_walk;

struct repair_walk_counts {        /* since the start */
    uint64_t marked;               /* shards */
    uint64_t moved_shards, moved_bytes;
    uint64_t failed;               /* extents whose move did not succeed; looked at again by the next walk */
    uint64_t walks;                /* to the end */
    bool walking;                  /* not at the end yet, or something is left to be tried again */
};

struct repair_walk_config {
    struct data_store *store;
    struct executor *executor;
    struct rebuild_pool *pool;
    bool (*may)(void *data); /* false: the run ends soon; NULL: always */
    void *may_data;
    /* The run is over. `more`: go on at once; `useful`: something was marked. Its moves may go on. */
    void (*over)(void *data, bool more, bool useful);
    void *data;
};

struct repair_walk *repair_walk_new(const struct repair_walk_config *config);
void repair_walk_free(struct repair_walk *walk); /* not during a run, nor while the pool has moves */
/* Misplaced shards on good disks that stay are moved (rebalancing), or left where they are. The next run begins anew. */
void repair_walk_balance(struct repair_walk *walk, bool balance);
void repair_walk_run(struct repair_walk *walk);         /* over() once, later or at once */
void repair_walk_cancel(struct repair_walk *walk);      /* over() soon */
void repair_walk_wake(struct repair_walk *walk);        /* the pool has changed; over() may follow at once */
/* The pool has ended a move. */
void repair_walk_moved(struct repair_walk *walk, const struct extent *extent, const struct extent_rebuild_result *result);
struct repair_walk_counts repair_walk_counts(const struct repair_walk *walk);

#endif
