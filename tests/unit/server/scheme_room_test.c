/* scheme_room_test - the computed room is what placing stripes one at a time reaches. */
#include "server/cluster/scheme_room.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define DISKS 6
#define NODES 3
#define SEEDS 2000

struct layout {
    struct disk_room disks[DISKS];
    unsigned width, per_node;
};

/* Takes one byte from each chosen disk. False if that is no valid stripe. */
static bool stripe_place(struct layout *layout, unsigned chosen)
{
    unsigned on_node[NODES] = { 0 };
    for (unsigned i = 0; i < DISKS; i++) {
        struct disk_room *disk = &layout->disks[i];
        if ((chosen >> i & 1) != 0 && (disk->bytes-- == 0 || ++on_node[disk->node.bytes[0]] > layout->per_node)) {
            return false;
        }
    }
    return (unsigned)__builtin_popcount(chosen) == layout->width;
}

/* Tries every combination of stripes. */
static unsigned most_stripes(const struct layout *layout, unsigned first) /* NOLINT(misc-no-recursion) */
{
    unsigned most = 0;
    for (unsigned chosen = first; chosen < 1U << DISKS; chosen++) {
        struct layout rest = *layout;
        const unsigned count = stripe_place(&rest, chosen) ? 1 + most_stripes(&rest, chosen) : 0;
        if (count > most) {
            most = count;
        }
    }
    return most;
}

static void the_room_is_that_of_the_best_placement(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        unsigned random = seed;
        struct layout layout = { .width = 2 + (unsigned)rand_r(&random) % 4 };
        layout.per_node = 1 + (unsigned)rand_r(&random) % layout.width;
        for (unsigned i = 0; i < DISKS; i++) {
            layout.disks[i].node.bytes[0] = (uint8_t)(rand_r(&random) % NODES);
            layout.disks[i].bytes = (unsigned)rand_r(&random) % 4;
        }
        const uint64_t placed_bytes = (uint64_t)most_stripes(&layout, 1) * layout.width;
        if (scheme_room_bytes(layout.disks, DISKS, layout.width, layout.per_node) != placed_bytes) {
            fail_msg("seed %u", seed);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(the_room_is_that_of_the_best_placement) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
