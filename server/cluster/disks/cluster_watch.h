/*
 * cluster_watch - what a voter makes of disks that are gone: given up after a wait, taken over by an empty one.
 *
 * A disk that is out of service for --repair-wait (10 minutes), and whose node is not in maintenance, becomes OUT: what it
 * holds is rebuilt elsewhere. It is IN again as soon as it is back. One that is drained stays so: its shards are moved away
 * whether it serves or not. Where half of the storage nodes or more are silent, or all of a zone, that is no loss of disks but
 * of power or network, and nothing is given up without the operator's word.
 * Thread: the holder of topology_lock.
 */
#ifndef SERVER_CLUSTER_DISKS_CLUSTER_WATCH_H
#define SERVER_CLUSTER_DISKS_CLUSTER_WATCH_H

#include "common/base/error.h"
#include "common/base/id_table.h"
#include "common/messages/metadata_messages.h"
#include "common/messages/node_messages.h"

struct cluster;
struct server;

/* A disk that is out of service. */
struct cluster_away {
    struct disk_id disk;
    uint64_t since_ns;
    uint64_t held_s; /* of that time, what had passed when its repair was last held back */
};

/* Under topology_lock. Written by cluster_watch.c. */
struct cluster_watch {
    struct id_table away;          /* of struct cluster_away */
    uint64_t logged_ns;            /* when it was last said that nothing is given up */
};

/* Forgets which disks are offline, so their waits start again. Frees the table; NULL is fine. */
void cluster_watch_forget(struct cluster_watch *watch);

/* A disk that does not serve, as the watch sees it. */
struct cluster_watch_view {
    bool away;
    bool given_up;                 /* OUT or drained: rebuilt elsewhere */
    bool maintenance;              /* of its node: it is waited for */
    bool lacks_spare;              /* `cairn server` has no other disk to rebuild on: it waits for a replacement */
    uint64_t away_s;
    uint64_t left_s;               /* until it is given up, unless many are silent; 0 also where it is not going to be */
};
struct cluster_watch_view cluster_watch_see(struct server *server, const struct meta_cluster_reply *map,
                                            const struct meta_disk *disk);
/* Half of the storage nodes or more are silent, or a whole zone is: their disks are not given up by themselves. */
bool cluster_watch_holds_repair(struct server *server, const struct meta_cluster_reply *map);
/* Looks at every disk of the map; `at_once`: without wait and whatever is silent. Returns how many changed their state. */
unsigned cluster_watch_disks(struct server *server, const struct meta_cluster_reply *map, bool at_once);
/*
 * Bits of the group's positions whose disks' nodes have spoken lately. Whoever asks what would be left must not go by the disks'
 * states alone: a voter that begins to lead has those of silent nodes as they last were, and calls nobody silent for a while.
 */
uint64_t cluster_watch_heard(struct server *server, const struct meta_cluster_reply *map, const struct meta_group *group);
bool cluster_group_has(const struct meta_group *group, struct disk_id disk);
/*
 * May an empty disk take the places of this one, whose contents are so given up? CONFLICT: a stripe would be left with fewer
 * shards in service than it needs, so the old contents may still be needed. `asked`: by the operator, who brings back what can be
 * brought back; then extents that have lost too much from disks that serve need no disk any more. By itself nothing is given up
 * for that: a shard that is marked missing may be whole all the same. Also for `cairn server`.
 */
MUST_CHECK enum errc cluster_watch_replaceable(struct server *server, const struct meta_cluster_reply *map, struct disk_id old,
                                               bool asked, struct error *e);
/*
 * Puts the disk into the map at another path: it is where it is, whatever was mounted there before. `displaced`: the disk that the
 * map has there and that nobody has seen, NULL for none; it gets the path that becomes free, since the two were exchanged.
 */
MUST_CHECK enum errc cluster_disk_path_put(struct server *server, const struct meta_disk *disk, struct slice path,
                                           const struct meta_disk *displaced, struct error *e);
/* Puts the disk into the map in another state (enum meta_disk_state). */
MUST_CHECK enum errc cluster_disk_state_put(struct server *server, const struct meta_disk *disk, uint8_t state, struct error *e);

#endif
