/* host_resources - the memory, cores, tasks and open files that this process may use. Reads small files. Thread: any. */
#ifndef COMMON_IO_HOST_RESOURCES_H
#define COMMON_IO_HOST_RESOURCES_H

#include <stdint.h>

struct host_resources {
    uint64_t memory_bytes;
    double cores; /* a quota can allow a fraction */
    uint64_t open_files;
    uint64_t tasks; /* threads and processes; 0: no limit */
};

/* Those of the machine, or less if a cgroup (version 1 or 2) limits them. */
struct host_resources host_resources(void);
/* Unless it is 0, host_resources() reports this much memory from now on. Before other threads start. */
void host_memory_override(uint64_t bytes);
unsigned host_core_count(const struct host_resources *resources); /* rounded up; fewer if tasks are scarce */
/* Applies the limits of the cgroups that are listed in `groups_path` and mounted below `mount`. */
void host_resources_limit(struct host_resources *resources, const char *groups_path, const char *mount);

#endif
