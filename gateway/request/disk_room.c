#include "gateway/request/disk_room.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/data/cluster_map_disks.h"

#include <stdlib.h>

static int largest_first(const void *left, const void *right)
{
    const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
    return (a < b) - (a > b);
}

/* A stripe needs different disks, so one that is much larger than the others cannot be filled. */
uint64_t disk_room_of_scheme(uint64_t *rooms, size_t count, unsigned k, unsigned m)
{
    ASSERT(k + m > 0);
    uint64_t rest = 0;
    for (size_t i = 0; i < count; i++) {
        rest += rooms[i];
    }
    qsort(rooms, count, sizeof(*rooms), largest_first);
    const size_t width = count < k + m ? count : k + m;
    uint64_t depth = rest;
    for (size_t skipped = 0; skipped < width; rest -= rooms[skipped++]) {
        const uint64_t limit = rest / (width - skipped);
        if (limit < depth) {
            depth = limit;
        }
    }
    return depth * width / (k + m) * k;
}

bool disk_room_of_map(struct cluster_map *map, unsigned k, unsigned m, uint8_t medium, uint64_t *ret_bytes)
{
    unsigned disk_count;
    struct cluster_map_disk *disks = cluster_map_disks_copy(map, &disk_count);
    uint64_t *rooms = mem_zalloc(((size_t)disk_count + 1) * sizeof(*rooms));
    size_t count = 0;
    bool has_report = false;
    for (unsigned i = 0; i < disk_count; i++) {
        const struct cluster_map_disk *disk = &disks[i];
        if (disk->map_state == META_DISK_IN && disk->state == DISK_ONLINE && medium_fits(medium, disk->medium)) {
            const uint64_t reserve_bytes = disk->total_bytes / DISK_ROOM_RESERVE_DIVISOR;
            const uint64_t room_bytes = disk->free_bytes > reserve_bytes ? disk->free_bytes - reserve_bytes : 0;
            rooms[count++] = room_bytes / cluster_map_disk_sharers(map, disk->id);
            has_report = has_report || disk->free_bytes > 0; /* a disk with no free byte would be FULL */
        }
    }
    *ret_bytes = disk_room_of_scheme(rooms, count, k, m);
    mem_free(rooms);
    mem_free(disks);
    return has_report || count == 0;
}
