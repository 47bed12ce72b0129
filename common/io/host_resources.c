#include "common/io/host_resources.h"

#include <limits.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define LINE_BYTES         1024
#define OPEN_FILES_ASSUMED 1024
#define TASKS_PER_CORE     16 /* a machine's roles run four event loops for each core, and these may take a quarter of the tasks */

/* The first or second number in a file. 0 if it is missing or means "no limit" ("max", -1). */
static uint64_t limit_read(const char *folder, const char *name, bool wants_second)
{
    char path[PATH_MAX], line[LINE_BYTES], *rest = NULL;
    FILE *file = snprintf(path, sizeof(path), "%s/%s", folder, name) < (int)sizeof(path) ? fopen(path, "re") : NULL;
    if (file == NULL) {
        return 0;
    }
    long long number = fgets(line, sizeof(line), file) != NULL ? strtoll(line, &rest, 10) : 0;
    (void)fclose(file); /* only read */
    if (wants_second && number > 0) {
        number = strtoll(rest, NULL, 10);
    }
    return number > 0 ? (uint64_t)number : 0;
}

static void memory_limit(struct host_resources *resources, uint64_t bytes)
{
    if (bytes > 0 && bytes < resources->memory_bytes) {
        resources->memory_bytes = bytes;
    }
}

static void tasks_limit(struct host_resources *resources, uint64_t count)
{
    if (count > 0 && (resources->tasks == 0 || count < resources->tasks)) {
        resources->tasks = count;
    }
}

static void cores_limit(struct host_resources *resources, uint64_t quota_us, uint64_t period_us)
{
    if (quota_us > 0 && (double)quota_us < resources->cores * (double)period_us) {
        resources->cores = (double)quota_us / (double)period_us;
    }
}

/* The limits of a group's ancestors apply too. In a container, only the top of the path may be mounted. */
static void group_limit(struct host_resources *resources, const char *mount, const char *controllers, const char *group)
{
    char folder[PATH_MAX];
    if (snprintf(folder, sizeof(folder), "%s/%s%s/", mount, controllers, group) >= (int)sizeof(folder)) {
        return;
    }
    char *below_mount = folder + strlen(mount) + 1;
    for (char *slash = strrchr(below_mount, '/'); slash != NULL; slash = strrchr(below_mount, '/')) {
        *slash = '\0';
        memory_limit(resources, limit_read(folder, "memory.max", false));
        memory_limit(resources, limit_read(folder, "memory.high", false));
        memory_limit(resources, limit_read(folder, "memory.limit_in_bytes", false));
        tasks_limit(resources, limit_read(folder, "pids.max", false));
        cores_limit(resources, limit_read(folder, "cpu.max", false), limit_read(folder, "cpu.max", true));
        cores_limit(resources, limit_read(folder, "cpu.cfs_quota_us", false), limit_read(folder, "cpu.cfs_period_us", false));
    }
}

void host_resources_limit(struct host_resources *resources, const char *groups_path, const char *mount)
{
    char line[LINE_BYTES];
    FILE *file = fopen(groups_path, "re");
    if (file == NULL) {
        return;
    }
    while (fgets(line, sizeof(line), file) != NULL) { /* ID:CONTROLLERS:PATH; version 2 names no controllers */
        char *rest = line;
        (void)strsep(&rest, ":");
        const char *controllers = strsep(&rest, ":");
        const char *group = strsep(&rest, "\n");
        if (group != NULL) {
            group_limit(resources, mount, controllers, group);
        }
    }
    (void)fclose(file); /* only read */
}

static uint64_t given_memory_bytes;

void host_memory_override(uint64_t bytes)
{
    given_memory_bytes = bytes;
}

struct host_resources host_resources(void)
{
    cpu_set_t set;
    struct rlimit files, tasks;
    struct host_resources resources = {
        .memory_bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE),
        .cores = sched_getaffinity(0, sizeof(set), &set) == 0 ? CPU_COUNT(&set) : (double)sysconf(_SC_NPROCESSORS_ONLN),
        .open_files = getrlimit(RLIMIT_NOFILE, &files) == 0 ? files.rlim_cur : OPEN_FILES_ASSUMED,
    };
    if (getrlimit(RLIMIT_NPROC, &tasks) == 0 && tasks.rlim_cur != RLIM_INFINITY) {
        tasks_limit(&resources, tasks.rlim_cur);
    }
    host_resources_limit(&resources, "/proc/self/cgroup", "/sys/fs/cgroup");
    if (given_memory_bytes > 0) {
        resources.memory_bytes = given_memory_bytes;
    }
    return resources;
}

unsigned host_core_count(const struct host_resources *resources)
{
    const unsigned whole = resources->cores > 1 ? (unsigned)resources->cores : 1;
    const unsigned count = whole < resources->cores ? whole + 1 : whole;
    const uint64_t affordable = (resources->tasks + TASKS_PER_CORE - 1) / TASKS_PER_CORE;
    return affordable > 0 && affordable < count ? (unsigned)affordable : count;
}
