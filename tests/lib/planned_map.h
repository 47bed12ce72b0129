/*
 * planned_map - the cluster map of a layout_world, for tests and benchmarks of those who read the map.
 */
#ifndef TESTS_LIB_PLANNED_MAP_H
#define TESTS_LIB_PLANNED_MAP_H

#include "gateway/data/cluster_map.h"
#include "tests/lib/layout_world.h"

/* A planned cluster of equal disks in three zones. */
struct layout_world planned_map_world(unsigned nodes, unsigned disks_each, uint8_t k, uint8_t m);
struct meta_disk planned_map_disk(const struct layout_world *world, unsigned index);
struct meta_group planned_map_group(const struct layout_world *world, unsigned index);
/* As the next revision. */
void planned_map_install(const struct layout_world *world, struct cluster_map *map);

#endif
