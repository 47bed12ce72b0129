/*
 * rebuild_pool - keeps many extents under way at once, each at most once, as far as disks and workers bear it.
 *
 *   WAITING (for room on its disks: rebuild_load.h) -> FETCHING its record again -> REBUILDING (extent_rebuild.h) -> ended
 *
 * Those with the fewest shards to spare begin first, and moves last; one whose disks are busy lets others pass. Twice as many are
 * under way as the crew takes, so that no worker waits for a commit or a proposal; never more than REBUILD_POOL_MAX, which is
 * the most that the end of a leader makes anybody do again. A cluster's leader without other workers takes one, and
 * `cairn server` as many as its disks bear.
 * Thread: its executor (serial).
 */
#ifndef UPKEEP_REBUILD_POOL_H
#define UPKEEP_REBUILD_POOL_H

#include "upkeep/extent_rebuild.h"
#include "upkeep/repair_crew.h"

#define REBUILD_POOL_MAX 2048 /* under way: half of the commands that a process can have outstanding. Twice as many may wait */

struct rebuild_pool;

enum rebuild_kind {
    REBUILD_REPAIR,  /* what its record asks for */
    REBUILD_EMPTY,   /* its shards leave disks that leave */
    REBUILD_BALANCE, /* and those that are misplaced move too */
    REBUILD_UPGRADE, /* it gets the scheme that a job has asked for */
};

struct rebuild_pool_config {
    struct data_store *store;
    struct executor *executor;
    const struct repair_crew_config *crew; /* NULL: this process works alone */
    uint64_t bytes_per_second;             /* of each extent; 0: no limit */
    uint64_t (*served)(void *may_data);    /* of a process that has all disks itself: its counter for client_meter.h. Else NULL */
    uint64_t (*limit)(void *may_data);     /* bytes that all extents together may read and write in a second. 0 or NULL: any number */
    bool (*may)(void *data);               /* false: all are canceled. NULL: always */
    void *may_data;
    /* True: this extent does not begin now. rebuild_pool_look() when that changes. */
    bool (*held)(void *data, struct extent_id extent);
    /* Once for each that was added. result NULL: there was nothing to do. It adds none. */
    void (*ended)(void *data, enum rebuild_kind kind, const struct extent *extent, const struct extent_rebuild_result *result);
    /* There may be room, or nothing left. Never inside a call; the pool may be freed there. */
    void (*changed)(void *data);
    void *data;
};

struct rebuild_pool *rebuild_pool_new(const struct rebuild_pool_config *config);
void rebuild_pool_free(struct rebuild_pool *pool);                /* it is idle */
struct repair_crew *rebuild_pool_crew(struct rebuild_pool *pool); /* NULL: there is none */

/* From 1 to 16: how many times as much work as that of a small cluster the pool needs to keep its workers busy. */
unsigned rebuild_pool_scale(const struct rebuild_pool *pool);
bool rebuild_pool_has_room(const struct rebuild_pool *pool);
/* Only with room. False: it is here already; but a move that waits gives way to a repair. */
bool rebuild_pool_add(struct rebuild_pool *pool, enum rebuild_kind kind, const struct extent *extent);
void rebuild_pool_look(struct rebuild_pool *pool);
/* Moves end with CANCELED: those that wait at once, the others soon. */
void rebuild_pool_cancel_moves(struct rebuild_pool *pool);
/* So do repairs that wait, and with `begun` the others too. */
void rebuild_pool_cancel(struct rebuild_pool *pool, bool begun);

/* Those that have begun; returns how many. Their ids are added to `ids`, unless that is NULL. */
unsigned rebuild_pool_under_way(const struct rebuild_pool *pool, struct id_table *ids);
bool rebuild_pool_is_empty(const struct rebuild_pool *pool);
bool rebuild_pool_is_idle(const struct rebuild_pool *pool); /* empty, and `changed` is not to come */

#endif
