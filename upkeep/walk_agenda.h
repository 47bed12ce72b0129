/*
 * walk_agenda - which placement groups the repair walk has yet to read, and how far it has come in each.
 *
 * In a large cluster some disk changes its state every few minutes, and reading all groups takes hours. So a change restarts only the
 * groups that it concerns, and those come before the routine reading of the others. No clock, no calls. Thread: its owner's.
 */
#ifndef UPKEEP_WALK_AGENDA_H
#define UPKEEP_WALK_AGENDA_H

#include "common/base/id_table.h"
#include "common/base/list.h"
#include "gateway/data/cluster_map.h"

/* In order of urgency. */
enum walk_queue {
    WALK_MARK,    /* groups with a disk that is given up */
    WALK_MOVE,    /* groups that have changed, or have a disk that leaves */
    WALK_ROUTINE, /* others, which may have shards on spares */
    WALK_QUEUE_COUNT,
};

/* The walk takes it from the front of a queue, and appends it again unless the group is at its end. */
struct walk_cursor {
    struct list node;
    uint32_t group;
    struct extent_id after;
    bool dense; /* its last turn found something to do */
};

struct walk_agenda {
    struct cluster_map *map;
    bool balance;
    bool has_leftovers; /* a group has not been restarted since walk_agenda_retry() named it */
    struct id_table groups;
    struct list queues[WALK_QUEUE_COUNT];
};

enum walk_reason {
    WALK_FOR_CHANGE, /* the groups that are not as they were at the last call; they also become due for a retry */
    WALK_FOR_RETRY,  /* the groups that are due for one */
    WALK_FOR_ALL,
};

void walk_agenda_init(struct walk_agenda *agenda, struct cluster_map *map);
void walk_agenda_done(struct walk_agenda *agenda);
/* Queues groups from their start. The walk must not hold a cursor. */
void walk_agenda_fill(struct walk_agenda *agenda, enum walk_reason reason);
/* Makes the group due for a retry. */
void walk_agenda_retry(struct walk_agenda *agenda, uint32_t group);
/* From now on, groups are due for a retry only if they change again or walk_agenda_retry() says so. */
void walk_agenda_forget_changes(struct walk_agenda *agenda);
/* The most urgent queue that is not empty, or WALK_QUEUE_COUNT. */
enum walk_queue walk_agenda_next(const struct walk_agenda *agenda);

#endif
