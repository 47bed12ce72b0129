/*
 * rebuild_load - how many rebuilds use each disk and node, and whether one more may.
 *
 * A disk bears as many at a time as its window says. That grows by one with each that its disks served promptly, and shrinks by one
 * with each that they kept waiting, down to a single one: where clients need the disks, repair is as mild as if it went extent by
 * extent. While its node or the cluster is busy with clients, it stays narrow however prompt they are: a small request notices a few calls
 * ahead of it in a node's port long before those count as slow. An extent that can't lose another shard has the widest window whatever
 * happened. No clock, no calls. Thread: its owner's.
 */
#ifndef UPKEEP_REBUILD_LOAD_H
#define UPKEEP_REBUILD_LOAD_H

#include "common/base/id_table.h"
#include "gateway/data/cluster_map.h"
#include "upkeep/rebuild_plan.h"

#define REBUILD_WINDOW_FIRST    4
#define REBUILD_WINDOW_MAX      16                   /* shards that are read or written on one disk at a time */
#define REBUILD_WINDOW_SERVING  3                    /* the same while clients are served: docs/reference/plan.md, "Repair" */
#define REBUILD_NODE_SHARDS_MAX 48                   /* on all disks of a node */

struct rebuild_load { /* begins as zeros */
    struct id_table disks, nodes;
    unsigned small_claims; /* that are taken */
    bool serving;
    bool is_local; /* no shard passes a network port, so only the disks set limits */
};

struct claim_place {
    uint32_t disk, node; /* rows */
};

/* What one rebuild needs. */
struct rebuild_claim {
    struct rebuild_load *load;
    struct claim_place sources[CODE_SHARDS_MAX], targets[CODE_SHARDS_MAX]; /* by shard index */
    uint32_t offered;                                                      /* sources that can be read */
    uint32_t copied;                                                       /* those of them that are needed as they are */
    uint32_t written;                                                      /* targets */
    unsigned needed;                                                       /* sources in all */
    uint64_t bytes;                                                        /* that it reads and writes */
    bool urgent;
    bool is_small; /* its time goes into syncs, which many can share, rather than into bytes */
    uint32_t read; /* while it is taken: the sources that it counts on */
};

void rebuild_load_done(struct rebuild_load *load);

/* Whether the cluster, or one node, is busy with clients from now on. What is under way goes on. */
void rebuild_load_serving(struct rebuild_load *load, bool serving);
void rebuild_load_node_serving(struct rebuild_load *load, struct node_id node, bool serving);

/* What `count` rebuilds weigh against a limit, `small` of which are small: on an idle single server, several of those count as one. */
unsigned rebuild_load_weight(const struct rebuild_load *load, unsigned count, unsigned small);

void rebuild_claim_make(struct rebuild_load *load, struct cluster_map *map, const struct extent *extent, const struct rebuild_plan *plan,
                        struct rebuild_claim *ret);
/* Chooses the sources with the least to do. False: a disk or node has no room now. */
bool rebuild_claim_take(struct rebuild_claim *claim);
void rebuild_claim_give(struct rebuild_claim *claim);
/* It has copied all, and its disks were slow or not. */
void rebuild_claim_judge(const struct rebuild_claim *claim, bool slow);
/* Of a taken claim: the nodes that it reads from and writes to, some perhaps twice. Returns how many. */
unsigned rebuild_claim_nodes(const struct rebuild_claim *claim, struct node_id ret_nodes[2 * CODE_SHARDS_MAX]);
/* Of a taken claim: what speaks against this node as the one that carries its bytes, where it carries those of `others` already. */
unsigned rebuild_claim_cost(const struct rebuild_claim *claim, struct node_id node, unsigned others);

#endif
