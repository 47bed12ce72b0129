#include "server/cluster/machine_scheme.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "server/cluster/scheme_room.h"
#include "server/config/server_options.h"

#include <limits.h>
#include <string.h>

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

uint64_t machine_scheme_capacity(const json_t *layout, struct scheme scheme)
{
    const unsigned width = (unsigned)scheme.k + scheme.m;
    ASSERT(scheme.k > 0);
    struct disk_room *disks = mem_zalloc((machine_scheme_disk_count(layout) + 1) * sizeof(*disks));
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(layout); i++) {
        const json_t *sizes = json_array_get(layout, i);
        for (size_t d = 0; d < json_array_size(sizes); d++, count++) {
            const uint64_t bytes = least((uint64_t)json_integer_value(json_array_get(sizes, d)), DISK_BYTES_MAX);
            memcpy(disks[count].node.bytes, &i, sizeof(i));
            disks[count].bytes = scheme_room_unreserved(bytes, bytes);
        }
    }
    const unsigned per_machine = scheme.m > 0 && machine_scheme_survives(layout, scheme) ? scheme.m : width;
    const uint64_t shard_bytes = scheme_room_bytes(disks, count, width, per_machine);
    mem_free(disks);
    return shard_bytes / width * scheme.k;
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
