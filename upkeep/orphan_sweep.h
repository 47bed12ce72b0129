/*
 * orphan_sweep - frees what closed sessions wrote and no record refers to.
 *
 * Shards that were begun and never committed (a gateway died between) go the same way, first.
 * Absence is no evidence: a shard goes only when its session is CLOSED (so that no commit can name it any more) and the
 * metadata service, asked after that, says that no record and no gc item names its extent. Sessions that this node
 * left open when it ended are closed first: the node id is this process's own, and its DIRs are locked.
 * A session that every disk has answered for is marked (swept_sessions.h). Until then, only the other disks are asked again.
 * Thread: its executor (serial).
 */
#ifndef UPKEEP_ORPHAN_SWEEP_H
#define UPKEEP_ORPHAN_SWEEP_H

#include "gateway/data/data_store.h"

struct orphan_sweep;

struct orphan_sweep_config {
    struct data_store *store;
    struct executor *executor;
    struct node_id node;           /* this process's */
    bool (*may)(void *data);       /* asked before a pass: false: not this process's to do now. NULL: always */
    bool (*stores_marks)(void *data); /* whether the metadata may keep which sessions are swept. NULL: never */
    bool (*lists_lost)(void *data);   /* whether storage nodes can list the shards whose file is missing. NULL: never */
    void *may_data;                   /* for all three */
    bool only_leftovers;              /* for a gateway, which leaves all other sessions and all second attempts to the leader */
    uint32_t interval_ms;          /* between passes; 0: 30 s, and up to 10 minutes while a disk is away */
};

struct orphan_sweep *orphan_sweep_start(const struct orphan_sweep_config *config); /* the first pass begins at once */
void orphan_sweep_stop(struct orphan_sweep *sweep, void (*done)(void *data), void *data); /* freed before done */
void orphan_sweep_again(struct orphan_sweep *sweep); /* on its executor: the next pass looks at every closed session */
void orphan_sweep_revisit(struct orphan_sweep *sweep, uint64_t session); /* likewise, at this one */
uint64_t orphan_sweep_freed(const struct orphan_sweep *sweep);   /* shards, since the start */
uint64_t orphan_sweep_passes(const struct orphan_sweep *sweep);  /* complete ones */

#endif
