#include "server/cluster/machine_scheme.h"

#include "common/base/assert.h"
#include "server/config/server_options.h"

#include <limits.h>

#define USABLE_PERCENT     95
#define GAIN_PERCENT       105 /* of capacity, for which a scheme later in the list is preferred */
#define SPARE_MACHINE_FROM 5
#define DISK_BYTES_MAX     (UINT64_C(1) << 48) /* keeps the sums from overflowing */

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static unsigned shard_places(const json_t *layout, unsigned per_machine)
{
    unsigned places = 0;
    for (size_t i = 0; i < json_array_size(layout); i++) {
        places += (unsigned)least(json_array_size(json_array_get(layout, i)), per_machine);
    }
    return places;
}

unsigned machine_scheme_disk_count(const json_t *layout)
{
    return shard_places(layout, UINT_MAX);
}

bool machine_scheme_survives(const json_t *layout, struct scheme scheme)
{
    return shard_places(layout, scheme.m) >= (unsigned)scheme.k + scheme.m;
}

/* The bytes that can be placed if each shard position holds `column` in total: a disk takes one shard of a stripe at most. */
static uint64_t placeable_bytes(const json_t *layout, unsigned per_machine, uint64_t column)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < json_array_size(layout); i++) {
        const json_t *disks = json_array_get(layout, i);
        uint64_t machine = 0;
        for (size_t d = 0; d < json_array_size(disks); d++) {
            machine += least(least((uint64_t)json_integer_value(json_array_get(disks, d)), DISK_BYTES_MAX), column);
        }
        sum += machine / per_machine < column ? machine : per_machine * column;
    }
    return sum;
}

uint64_t machine_scheme_capacity(const json_t *layout, struct scheme scheme)
{
    const unsigned width = (unsigned)scheme.k + scheme.m;
    ASSERT(scheme.k > 0);
    const unsigned per_machine = scheme.m > 0 && machine_scheme_survives(layout, scheme) ? scheme.m : width;
    uint64_t fits = 0, too_much = placeable_bytes(layout, width, UINT64_MAX) / width + 1;
    while (too_much - fits > 1) {
        const uint64_t column = fits + (too_much - fits) / 2;
        if (placeable_bytes(layout, per_machine, column) >= column * width) {
            fits = column;
        } else {
            too_much = column;
        }
    }
    return fits * scheme.k / 100 * USABLE_PERCENT;
}

static json_t *without_largest(const json_t *layout)
{
    json_t *rest = json_deep_copy(layout);
    size_t largest = 0;
    for (size_t i = 1; i < json_array_size(rest); i++) {
        if (json_array_size(json_array_get(rest, i)) > json_array_size(json_array_get(rest, largest))) {
            largest = i;
        }
    }
    (void)json_array_remove(rest, largest);
    return rest;
}

struct scheme machine_scheme_default(const json_t *layout)
{
    static const struct scheme schemes[] = { { 12, 4 }, { 9, 3 }, { 8, 4 }, { 6, 2 }, { 6, 3 }, { 4, 2 },
                                             { 4, 4 },  { 3, 2 }, { 3, 3 }, { 2, 2 }, { 2, 1 }, { 1, 1 } };
    json_auto_t *needed = json_array_size(layout) >= SPARE_MACHINE_FROM ? without_largest(layout) : json_deep_copy(layout);
    struct scheme best = { 0, 0 };
    for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++) {
        const bool gives_up_parity = schemes[i].m == 1 && best.m > 1;
        if (gives_up_parity || !machine_scheme_survives(needed, schemes[i])) {
            continue;
        }
        if (best.k == 0 || machine_scheme_capacity(layout, schemes[i]) / GAIN_PERCENT > machine_scheme_capacity(layout, best) / 100) {
            best = schemes[i];
        }
    }
    if (best.k == 0) {
        server_erasure_default(machine_scheme_disk_count(layout), &best.k, &best.m);
    }
    return best;
}
