/*
 * placement_cost - the CPU time of choosing the disks for an extent, at 6, 4,096 and 32,768 disks: `make bench-placement`.
 *
 *   bench_placement [PLACEMENTS]     for each figure, the best of five rounds; fails if the time more than doubles up to 4,096 disks
 */
#include "tests/lib/planned_map.h"
#include "tests/lib/turn_env.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define PLACEMENTS 500000
#define ROUNDS     5
#define RATIO_MAX  2

static double ms_since(clock_t start)
{
    return (double)(clock() - start) * 1000 / CLOCKS_PER_SEC;
}

static void place(struct cluster_map *map, uint8_t k)
{
    static uint64_t counter;
    struct cluster_map_placement placed;
    struct extent_id id = { { 1 } };
    store_be64(id.bytes + 8, ++counter);
    if (cluster_map_place(map, id, k, 2, 6, MEDIUM_ANY, NULL, 0, &placed) != ERRC_OK) {
        abort();
    }
}

static double placement_ns(struct cluster_map *map, uint8_t k, unsigned long count)
{
    double best_ms = 0;
    for (unsigned round = 0; round < ROUNDS; round++) {
        const clock_t start = clock();
        for (unsigned long i = 0; i < count; i++) {
            place(map, k);
        }
        const double ms = ms_since(start);
        best_ms = round == 0 || ms < best_ms ? ms : best_ms;
    }
    return best_ms * 1e6 / (double)count;
}

/* The map's clock stands still, so the groups are weighed once. That is timed separately. */
static double size_measure(unsigned nodes, unsigned disks_each, unsigned long count)
{
    struct turn_env env;
    turn_env_init(&env);
    struct layout_world world = planned_map_world(nodes, disks_each, 4, 2);
    struct cluster_map *map = cluster_map_create(&(struct cluster_map_config){ .env = &env.env });
    clock_t start = clock();
    planned_map_install(&world, map);
    const double install_ms = ms_since(start);
    for (unsigned i = 0; i < world.disk_count; i++) {
        cluster_map_disk_state(map, world.disks[i].id, DISK_ONLINE, world.disks[i].bytes, world.disks[i].bytes / 100 * (50 + i % 5));
    }
    start = clock();
    place(map, 4);
    const double weigh_ms = ms_since(start);
    const double ns = placement_ns(map, 4, count);
    (void)printf("| %u | %u | %.0f | %.0f | %.1f | %.1f |\n", world.disk_count, world.groups.count, ns, placement_ns(map, 1, count),
                 weigh_ms, install_ms);
    cluster_map_destroy(map);
    layout_world_done(&world);
    turn_env_done(&env);
    return ns;
}

int main(int argc, char **argv)
{
    const unsigned long count = argc > 1 ? strtoul(argv[1], NULL, 10) : PLACEMENTS;
    if (argc > 2 || count == 0) {
        (void)fputs("usage: bench_placement [PLACEMENTS]\n", stderr);
        return 2;
    }
    (void)puts("| disks | groups | 4+2, ns | three copies, ns | weighing, ms | new map, ms |\n|--:|--:|--:|--:|--:|--:|");
    const double small_ns = size_measure(6, 1, count);
    const double ratio = size_measure(256, 16, count) / small_ns;
    const double largest_ratio = size_measure(1024, 32, count) / small_ns;
    (void)printf("\nCompared with 6 disks, 4+2 takes %.2f times as long at 4,096 and %.2f times at 32,768.\n", ratio, largest_ratio);
    return ratio > RATIO_MAX;
}
