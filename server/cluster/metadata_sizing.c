#include "server/cluster/metadata_sizing.h"

#define CACHE_BYTES_MIN     (32u << 20)
#define VOTER_MEMORY_SHARE  4 /* the kernel needs the rest to cache the compressed tables */
#define SERVER_MEMORY_SHARE 8 /* `cairn server` also has a gateway and disks */
#define OPEN_FILES_SHARE    4
#define OPEN_FILES_MIN      256
#define OPEN_FILES_MAX      65536
#define THREADS_MIN         2
#define THREADS_MAX         16

static uint64_t given_or(uint64_t given, uint64_t share, uint64_t least, uint64_t most)
{
    if (given > 0) {
        return given;
    }
    if (share < least) {
        return least;
    }
    return share < most ? share : most;
}

struct kv_options metadata_sizing(const struct server_options *options, struct host_resources host)
{
    const bool shares_machine = options->command == SERVER_ALL || options->supervision != NULL;
    const uint64_t memory_bytes = host.memory_bytes / (shares_machine ? SERVER_MEMORY_SHARE : VOTER_MEMORY_SHARE);
    return (struct kv_options){
        .cache_bytes = (size_t)given_or(options->metadata_cache_bytes, memory_bytes, CACHE_BYTES_MIN, SIZE_MAX),
        .open_files = (unsigned)given_or(options->metadata_open_files, host.open_files / OPEN_FILES_SHARE, OPEN_FILES_MIN, OPEN_FILES_MAX),
        .background_threads = (unsigned)given_or(options->metadata_threads, host_core_count(&host) / 2, THREADS_MIN, THREADS_MAX),
    };
}
