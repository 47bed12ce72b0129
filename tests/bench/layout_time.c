/*
 * layout_time - the CPU time and the moves of the planner in large clusters: `make bench-layout`.
 *
 *   bench_layout [NODES DISKS]     by default 256 x 16 and 1,024 x 32; fails if a new node takes over a second
 */
#include "common/base/cluster_size.h"
#include "tests/lib/layout_world.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define NEW_NODE_MS_MAX 1000
#define NODES_FEWEST    16

static const struct layout_world shapes[] = {
    { .class = { .k = 4, .m = 2 }, .zones = 1, .racks = 1 },
    { .class = { .k = 4, .m = 2 }, .zones = 3, .racks = 16 },
    { .class = { .k = 8, .m = 4 }, .zones = 1, .racks = 64 },
    { .class = { .k = 8, .m = 4 }, .zones = 3, .racks = 4 },
};

static double plan_ms(struct layout_world *world)
{
    clock_t start = clock();
    layout_world_plan(world);
    return (double)(clock() - start) * 1000 / CLOCKS_PER_SEC;
}

static double doubling_ms(struct layout_world world, unsigned nodes, unsigned disks)
{
    layout_world_nodes_add(&world, nodes / 2, disks, LAYOUT_WORLD_DISK_BYTES);
    layout_world_plan(&world);
    layout_world_nodes_add(&world, nodes / 2, disks, LAYOUT_WORLD_DISK_BYTES);
    double ms = plan_ms(&world);
    layout_world_done(&world);
    return ms;
}

static bool shape_measure(struct layout_world world, unsigned nodes, unsigned disks)
{
    world.level = LEVEL_LARGE;
    double doubled_ms = doubling_ms(world, nodes, disks);
    layout_world_nodes_add(&world, nodes - 1, disks, LAYOUT_WORLD_DISK_BYTES);
    double first_ms = plan_ms(&world);
    double idle_ms = plan_ms(&world);
    layout_world_nodes_add(&world, 1, disks, LAYOUT_WORLD_DISK_BYTES);
    double join_ms = plan_ms(&world);
    const struct layout_report joined = world.report;
    layout_world_node_set(&world, 0, LAYOUT_LEAVES);
    double leave_ms = plan_ms(&world);
    (void)printf("| %u x %u | %u+%u | %u x %u | %u | %.0f | %.0f | %.0f | %.0f | %.0f | %u / %u |\n", nodes, disks, world.class.k,
                 world.class.m, world.zones, world.racks, world.groups.count, first_ms, idle_ms, join_ms, leave_ms, doubled_ms,
                 joined.moved, joined.moved_min);
    layout_world_done(&world);
    return join_ms <= NEW_NODE_MS_MAX;
}

static unsigned slow_count(unsigned nodes, unsigned disks)
{
    unsigned slow = 0;
    for (size_t i = 0; i < sizeof(shapes) / sizeof(shapes[0]); i++) {
        slow += !shape_measure(shapes[i], nodes, disks);
    }
    return slow;
}

int main(int argc, char **argv)
{
    unsigned long nodes = argc == 3 ? strtoul(argv[1], NULL, 10) : 0;
    unsigned long disks = argc == 3 ? strtoul(argv[2], NULL, 10) : 0;
    if (argc > 1 && (nodes < NODES_FEWEST || disks == 0 || disks > CLUSTER_DISKS_MAX / nodes)) {
        (void)fprintf(stderr, "usage: bench_layout [NODES DISKS], with at least %d nodes and at most %d disks in all\n", NODES_FEWEST,
                      CLUSTER_DISKS_MAX);
        return 2;
    }
    (void)puts(
        "Times are milliseconds of CPU. The last column counts the primaries that a new node takes.\n\n"
        "| nodes x disks | scheme | zones x racks | groups | first plan | no change | new node | lost node | doubling | moved / minimum |\n"
        "|---|---|---|--:|--:|--:|--:|--:|--:|--:|");
    unsigned slow = argc == 1 ? slow_count(256, 16) : slow_count((unsigned)nodes, (unsigned)disks);
    slow += argc == 1 ? slow_count(CLUSTER_NODES_MAX, CLUSTER_DISKS_MAX / CLUSTER_NODES_MAX) : 0;
    return slow > 0;
}
