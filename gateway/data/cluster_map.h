/*
 * cluster_map - this process's copy of disks and placement groups, and what it knows of their health.
 *
 * The map (META_QRY_CLUSTER) is refreshed on start, when a call names something unknown, and on
 * demand. Health is local knowledge: states told by the node (cluster_map_disk_state) and failed calls.
 * A disk never told of counts as up when the map has it IN.
 *
 * Thread: lookups, placement and state changes from any thread; refresh runs on the map's executor. Calls about one disk, group or extent
 * do not walk the map. What a call answers is of one revision of the map, but the health of several disks is read one after the other: a
 * decision may rest on a mixture that never was. That does no harm, for what is known of a disk is old anyway when a call gets there: the
 * call finds out, and a writer decides again; and repair takes back shards that are whole after all.
 */
#ifndef GATEWAY_DATA_CLUSTER_MAP_H
#define GATEWAY_DATA_CLUSTER_MAP_H

#include "common/base/extent.h"
#include "common/base/medium.h"
#include "common/messages/node_messages.h"
#include "gateway/data/metadata_client.h"

struct cluster_map;
struct cluster_map_node;

struct cluster_map_config {
    struct env *env;
    struct executor *executor;
    struct metadata_client *meta;
    struct cluster_id cluster;
    struct rpc_channel *local;     /* the node that serves every disk without a node of its own; may be NULL */
    /* Sees every map before it is taken: the place to make channels to its nodes. Any thread. May be NULL. */
    void (*on_nodes)(void *data, const struct meta_cluster_reply *reply);
    /* Called before that if the metadata's revision has gone back, so that the next map is not taken for an old one. May be NULL. */
    void (*on_gone_back)(void *data);
    void *on_nodes_data;
};

/* Where the shards of an extent are, by shard index. */
struct cluster_map_shard {
    struct disk_id disk;
    struct rpc_channel *channel;   /* NULL: no node known */
    struct cluster_map_node *link; /* for cluster_map_links.h; may be NULL. It lives as long as the map */
    uint8_t position;              /* in the group */
    bool readable;                 /* ONLINE or FULL, as far as known */
    bool slow;                     /* its reads take longer than those of others (cluster_map_disk_late) */
    bool late;                     /* the last one did */
    bool writable;                 /* ONLINE, the disk is IN */
    bool removed;                  /* the map says that it never comes back */
    bool primary;                  /* of the group */
    bool is_local;                 /* its node is another process of this machine */
    bool reads_runs;               /* it is a hard disk, and its node understands node_shard_read.further_cells */
    bool is_near;                  /* its node is in this process's zone, and the cluster has other zones too */
    bool reads_parts;              /* its node understands node_shard_read.part_bytes */
};

/* Where the shards of a stored extent should not be: bits by shard index. */
struct cluster_map_stand {
    uint32_t lost;                 /* on disks that were removed, or are OUT and do not serve: given up */
    uint32_t leaving;              /* on other disks that are not IN, or whose node is drained */
    uint32_t offline;              /* on disks that do not serve, and may still return */
    uint32_t misplaced;            /* on positions that are no primaries of their group */
    bool is_crowded;               /* extent_is_crowded() */
};

struct cluster_map_group_stand {
    bool lost, leaving, misplaced, crowded;
};

struct cluster_map_placement {
    uint32_t group;
    uint8_t k, m;                  /* k + m shards, wholly writable */
    bool smaller;                  /* than asked for: counts as degraded */
    bool crowded;                  /* more than m shards in one failure domain of several: likewise */
    bool has_full_disks;           /* of its group, which it could otherwise have used */
    uint8_t level;                 /* enum durability that it is sure to reach */
    uint64_t revision;             /* of the map that it was placed by */
    struct cluster_map_shard shards[CODE_SHARDS_MAX];
};

struct cluster_map_disk {          /* for status pages */
    struct disk_id id;
    struct node_id node;
    bool in_map;                   /* false: a node told of it only; map_state is META_DISK_REMOVED then */
    uint8_t map_state;             /* enum meta_disk_state */
    uint8_t state;                 /* enum disk_state, as known here; ONLINE where nothing was told yet */
    uint8_t medium;                /* enum medium */
    uint64_t total_bytes, free_bytes;
    char path[256];
};

struct cluster_map *cluster_map_create(const struct cluster_map_config *config);
/* done runs (at once, or on the map's executor) when neither a refresh nor a question to a node is under way: before destroy, and
 * after the last refresh was begun. No node is asked any more. */
void cluster_map_quiesce(struct cluster_map *map, void (*done)(void *data, enum errc status), void *data);
void cluster_map_destroy(struct cluster_map *map); /* nothing under way */
struct cluster_id cluster_map_cluster(const struct cluster_map *map);
/* How the node is reached from now on. Channels given earlier may still be in use: the caller keeps them while anybody asks the map. */
void cluster_map_set_node(struct cluster_map *map, struct node_id node, struct rpc_channel *channel);
void cluster_map_set_node_near(struct cluster_map *map, struct node_id node, bool is_near); /* cluster_map_shard.is_near */

/* Asks for the map; many calls at once share one query. done(data, status) on the map's executor; may be NULL. */
void cluster_map_refresh(struct cluster_map *map, void (*done)(void *data, enum errc status), void *data);
/* For composition and tests: takes the answer as it is, without a query. */
void cluster_map_install(struct cluster_map *map, const struct meta_cluster_reply *reply);
uint64_t cluster_map_revision(struct cluster_map *map);
/* The newest revision by which all these shards stand on the disks that hold them: that of now, or the older one that they were placed by
 * where a position has got another disk since. */
uint64_t cluster_map_revision_of(struct cluster_map *map, const struct extent *extent, const struct cluster_map_shard *shards,
                                 uint64_t placed_by);
/* Has the map, as this process knows it, a group that takes extents of class k+m on this medium? */
bool cluster_map_has_class(struct cluster_map *map, uint8_t k, uint8_t m, uint8_t medium);
unsigned cluster_map_group_count(struct cluster_map *map);

/* The node's word (DISK_ONLINE ... DISK_ABSENT); total_bytes 0: sizes are not told. Only a change to ONLINE lets a
 * disk that failed calls back in early: the same word again is no news. */
void cluster_map_disk_state(struct cluster_map *map, struct disk_id disk, uint8_t state, uint64_t total_bytes,
                            uint64_t free_bytes);
/* What was told of the disk last (enum disk_state); DISK_ABSENT where nothing was told yet. */
uint8_t cluster_map_disk_told(struct cluster_map *map, struct disk_id disk);
/* The disk was told to be neither ONLINE nor FULL, or the map has it removed, or its node is silent: a call that waits for it
 * waits in vain. What calls made of it (cluster_map_disk_failed) does not count, nor a disk never told of. */
bool cluster_map_disk_gone(struct cluster_map *map, struct disk_id disk);
/* A call to the disk waits for longer than it should: its node is asked whether it is there. While it gives no answer, none of
 * its disks is read or written: it may be stopped or cut off from us alone, and the voters learn that later or never. Nothing
 * is asked of the local node. */
void cluster_map_disk_waits(struct cluster_map *map, struct disk_id disk);
/* A read of the disk took so long that others were asked later and answered first. Three in a row make the disk slow. */
void cluster_map_disk_late(struct cluster_map *map, struct disk_id disk);
/* A read of a late or slow disk was as quick as one should be: it is neither any more. */
void cluster_map_disk_prompt(struct cluster_map *map, struct disk_id disk);
/* Of a slow disk, once a second: true for one caller, whose read is to find out whether it still is. */
bool cluster_map_disk_try(struct cluster_map *map, struct disk_id disk);
/* Asks each node with disks that take data how full they are, for the choice of groups, and in the same way whether it is there.
 * For a gateway, every few seconds, unless the leader tells it. */
void cluster_map_ask_space(struct cluster_map *map);
/* A call to the disk ended with `status`: IO and UNAVAILABLE take it out of new writes until the node tells
 * otherwise or a while has passed; NO_SPACE marks it full likewise. */
void cluster_map_disk_failed(struct cluster_map *map, struct disk_id disk, enum errc status);

/* Chooses group, code and disks for a new extent in the code k+m, in a group of the class that is `width` wide: a small object has a
 * code of its own in its class's groups. UNAVAILABLE: no group of the class, or fewer than two disks that can be written (one for
 * k+m = 1+0). NO_SPACE: enough could, if they were not full, and those that do not answer just now would not do. `avoid`: disks not to be
 * used, may be NULL. `medium`: only groups of exactly this one are used. The placement reaches the level that cluster_map_goal()
 * requires, with a narrower scheme if necessary; otherwise the same errors apply. */
MUST_CHECK enum errc cluster_map_place(struct cluster_map *map, struct extent_id id, uint8_t k, uint8_t m, uint8_t width, uint8_t medium,
                                       const struct disk_id *avoid, unsigned avoid_count, struct cluster_map_placement *ret);
/* How many groups placements have compared one by one, because drawing did not settle their choice. */
uint64_t cluster_map_groups_compared(struct cluster_map *map);
/*
 * Where shards of a stored extent should be written anew: those of `shards` (bits), each at its own position if that can
 * be written and is a primary one or the shard is `missing`, else at a position that spreads it from the others. Bits of
 * *ret_moved: shards that got a position; *ret_positions is set for them.
 */
MUST_CHECK enum errc cluster_map_mend(struct cluster_map *map, const struct extent *extent, uint32_t shards,
                                      uint32_t *ret_moved, uint8_t ret_positions[CODE_SHARDS_MAX]);
/* None for an extent of an unknown group. */
struct cluster_map_stand cluster_map_stand(struct cluster_map *map, const struct extent *extent);
/* Has the group positions where an extent's shards could stand so? */
struct cluster_map_group_stand cluster_map_group_stand(struct cluster_map *map, uint32_t group);
/* Ids of the groups; returns how many, at most `limit`. */
unsigned cluster_map_groups(struct cluster_map *map, uint32_t *ret_ids, unsigned limit);
/* A number that changes with the map and with what is told of disks. */
uint64_t cluster_map_health(struct cluster_map *map);
/* How often a disk has come back online. It shows an outage that began and ended between two calls, which the number above does not. */
uint64_t cluster_map_disk_returns(struct cluster_map *map);
/* Both in one number, for one group and its disks. */
uint64_t cluster_map_group_health(struct cluster_map *map, uint32_t group);
/* Where the shards of a stored extent are: k + m entries. NOT_FOUND: the group is unknown (refresh). */
MUST_CHECK enum errc cluster_map_locate(struct cluster_map *map, const struct extent *extent,
                                        struct cluster_map_shard ret_shards[CODE_SHARDS_MAX]);
MUST_CHECK enum errc cluster_map_channel(struct cluster_map *map, struct disk_id disk, struct rpc_channel **ret_channel);
/* Every position of a group, at most GROUP_DISKS_MAX; returns how many, 0: unknown group. */
unsigned cluster_map_group(struct cluster_map *map, uint32_t group, struct cluster_map_shard *ret_positions);
/* How many lost shards the extents of a group bear; 0: unknown group. */
uint8_t cluster_map_group_bears(struct cluster_map *map, uint32_t group);
/* enum medium; MEDIUM_ANY for an unknown group. */
uint8_t cluster_map_group_medium(struct cluster_map *map, uint32_t group);
/* The k of the group's class; 0 for a group that is unknown or has no class. */
uint8_t cluster_map_group_k(struct cluster_map *map, uint32_t group);
/* Copies at most `limit` disks; returns how many there are. */
unsigned cluster_map_disks(struct cluster_map *map, struct cluster_map_disk *ret_disks, unsigned limit);
/* One of them; false: never heard of. */
bool cluster_map_disk_find(struct cluster_map *map, struct disk_id disk, struct cluster_map_disk *ret);

#endif
