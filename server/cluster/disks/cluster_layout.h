/*
 * cluster_layout - the placement groups, planned by common/cluster/layout.h from the map and put into it; of `cairn server` too.
 *
 * Which disk takes new data, keeps what it has, or leaves follows from the states of disk and node in the map, and from
 * whether the node is heard of. Groups are put in batches, each by compare-and-set on its epoch: a crash between two leaves
 * a map that is whole, and the next plan goes on from there.
 * Thread: any that may block; one plan at a time. Planning holds no lock that a heartbeat needs.
 */
#ifndef SERVER_CLUSTER_DISKS_CLUSTER_LAYOUT_H
#define SERVER_CLUSTER_DISKS_CLUSTER_LAYOUT_H

#include "common/cluster/layout.h"
#include "common/messages/metadata_messages.h"

#define LAYOUT_CLASSES_MAX 24 /* codes of storage classes, of new buckets, and earlier ones */

struct server;

/* The map as a plan's input. Borrows it. */
struct cluster_layout {
    const struct meta_cluster_reply *map;
    struct layout_disk *disks;     /* of the map, but those that are past */
    unsigned disk_count;
    uint32_t *disk_indices; /* in `disks`, for each of map->disks; UINT32_MAX: it is past */
    struct layout_class classes[LAYOUT_CLASSES_MAX];
    unsigned class_count;
    struct layout_groups groups; /* the first ones as map->groups; those of no class and no fitting width are left out */
    unsigned groups_left_out;
    unsigned level; /* the cluster's */
};

/* Takes the map's groups over; those without a class, as an earlier `cairn server` made them, get one that is as wide. The classes are the
 * one of new buckets, those that have groups, and, where a group has none, all that are in use. cluster_layout_done() in any case. */
MUST_CHECK enum errc cluster_layout_init(struct cluster_layout *layout, struct server *server, const struct meta_cluster_reply *map,
                                         struct error *e);
void cluster_layout_done(struct cluster_layout *layout);
/* Gives that class groups where it has none. LIMIT: the plan holds no more classes, or no more groups. */
MUST_CHECK enum errc cluster_layout_class(struct server *server, const struct meta_cluster_reply *map, struct layout_class class,
                                          struct error *e);
/* enum layout_standing of a disk of the map. */
uint8_t cluster_layout_standing(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk);
/* NULL: the map has no such disk, or it is past. */
struct layout_disk *cluster_layout_disk(const struct cluster_layout *layout, struct disk_id id);
/* NULL: the map has no such group, or it was left out. */
struct layout_group *cluster_layout_group(const struct cluster_layout *layout, uint32_t id);
/* Reads how many bytes each group holds. If the metadata cannot tell, the groups count as equally full. */
void cluster_layout_weigh(struct cluster_layout *layout, struct server *server);
/* For a forecast: adds a disk that the map does not have. At most once. */
void cluster_layout_disk_add(struct cluster_layout *layout, struct server *server, const struct meta_disk *disk);
/* Borrows from `layout`. */
struct layout_input cluster_layout_input(const struct cluster_layout *layout);
/* Plans without changing the map. */
MUST_CHECK enum errc cluster_layout_plan(struct cluster_layout *layout, struct layout_report *ret_report, struct error *e);
/* Plans and puts what changes: nothing, where nothing has changed since the last plan. *ret_changed: groups put. */
MUST_CHECK enum errc cluster_layout_settle(struct server *server, const struct meta_cluster_reply *map, unsigned *ret_changed,
                                           struct error *e);

#endif
