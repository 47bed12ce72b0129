#include "server/cluster/disks/disk_sizing.h"

#define MEMORY_DIVISOR    8 /* most memory is left to the page cache and to requests */
#define CACHE_BYTES_MIN   (4u << 20)
#define CACHE_BYTES_MAX   (1u << 30)
#define MEMTABLE_DIVISOR   64
#define MEMTABLE_BYTES_MIN (1u << 20)
#define MEMTABLE_BYTES_MAX (4u << 20)
#define READERS_PER_CORE  8
#define READERS_MIN       2 /* all that a hard disk gets: more would only seek against each other */
#define READERS_SSD_MAX   8
#define READERS_NVME_MAX  16
#define SEGMENT_FILES_MIN 16
#define SEGMENT_FILES_MAX 2048
#define LOGGED_BYTES_MAX   (128u << 10) /* a larger shard loses at most 3% to the whole blocks of a data segment */

static unsigned clamp(uint64_t value, unsigned least, unsigned most)
{
    if (value < least) {
        return least;
    }
    return value < most ? (unsigned)value : most;
}

/* An unknown medium is mostly a cloud volume or an array, which needs several reads at once to reach its rate. */
static unsigned readers_max(uint8_t medium)
{
    if (medium == MEDIUM_NVME) {
        return READERS_NVME_MAX;
    }
    return medium == MEDIUM_HDD ? READERS_MIN : READERS_SSD_MAX;
}

struct node_disk_options disk_sizing(struct host_resources host, unsigned disk_count, uint8_t medium)
{
    const unsigned shares = disk_count > 0 ? disk_count : 1;
    return (struct node_disk_options){
        .index_cache_bytes = clamp(host.memory_bytes / MEMORY_DIVISOR / shares, CACHE_BYTES_MIN, CACHE_BYTES_MAX),
        .index_memtable_bytes = clamp(host.memory_bytes / MEMTABLE_DIVISOR / shares, MEMTABLE_BYTES_MIN, MEMTABLE_BYTES_MAX),
        .is_hard_disk = medium == MEDIUM_HDD,
        .logged_bytes_max = LOGGED_BYTES_MAX,
        .reader_threads = clamp(host_core_count(&host) * READERS_PER_CORE / shares, READERS_MIN, readers_max(medium)),
        .segment_files_max = clamp(host.open_files / 2 / shares, SEGMENT_FILES_MIN, SEGMENT_FILES_MAX),
    };
}
