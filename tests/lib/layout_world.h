/*
 * layout_world - a cluster of any size as the planner sees it: disks, and the groups of one class with the bytes in them.
 *
 * It is a model: no data exists, and the moves of a plan count as done at once.
 */
#ifndef TESTS_LIB_LAYOUT_WORLD_H
#define TESTS_LIB_LAYOUT_WORLD_H

#include "common/cluster/layout.h"

#define LAYOUT_WORLD_DISK_BYTES UINT64_C(20000000000000)

/* The caller sets the first members and zeroes the rest. */
struct layout_world {
    struct layout_class class;
    unsigned level;
    unsigned zones, racks; /* nodes take turns among the zones, and among each zone's racks; 0 means 1 */

    struct layout_disk *disks;
    unsigned disk_count, node_count;
    struct layout_groups groups; /* `bytes` is what each primary holds */
    struct layout_report report; /* of the last plan */
    double moved_bytes;          /* by the last plan */
};

/* Fractions of the capacity of the disks that stay. */
struct layout_fill {
    double least, mean, most;
};

void layout_world_done(struct layout_world *world);
void layout_world_nodes_add(struct layout_world *world, unsigned nodes, unsigned disks_each, uint64_t disk_bytes);
unsigned layout_world_node_of(const struct layout_world *world, unsigned disk);
void layout_world_node_set(struct layout_world *world, unsigned node, enum layout_standing standing);
struct layout_input layout_world_input(const struct layout_world *world);
void layout_world_plan(struct layout_world *world);
struct layout_fill layout_world_fill(const struct layout_world *world);
/* Adds bytes to the groups by the weights that a gateway would give them, until the mean fill is reached. */
void layout_world_write(struct layout_world *world, double mean);

#endif
