#include "server/metrics/process_metrics.h"

#include "common/base/memory_limit.h"
#include "common/io/host_resources.h"
#include "common/io/thread_supply.h"
#include "gateway/s3/metric_text.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#define LINE_BYTES 1024

static time_t started_s;

/* Noted once: worked out from the uptime it would differ from scrape to scrape, and look like restarts. */
__attribute__((constructor)) static void start_note(void)
{
    started_s = time(NULL);
}

uint64_t process_uptime_s(void)
{
    const time_t now_s = time(NULL);
    return now_s > started_s ? (uint64_t)(now_s - started_s) : 0;
}

static void single(struct enc *out, const char *name, const char *type, const char *help, double value)
{
    metric_text_family(out, name, type, help);
    enc_format(out, "%s %.15g\n", name, value);
}

/* The first line of the file that begins so, without its end. */
static bool line_read(const char *path, const char *begin, char ret_line[LINE_BYTES])
{
    FILE *file = fopen(path, "re");
    bool found = false;
    if (file == NULL) {
        return false;
    }
    while (!found && fgets(ret_line, LINE_BYTES, file) != NULL) {
        ret_line[strcspn(ret_line, "\n")] = '\0';
        found = slice_starts(slice_str(ret_line), slice_str(begin));
    }
    (void)fclose(file); /* only read */
    return found;
}

/* The first two numbers of the file; 0 for what is none. */
static bool pair_read(const char *path, double ret_pair[2])
{
    char line[LINE_BYTES], *rest;
    if (!line_read(path, "", line)) {
        return false;
    }
    ret_pair[0] = (double)strtoull(line, &rest, 10);
    ret_pair[1] = (double)strtoull(rest, NULL, 10);
    return true;
}

static void memory_write(struct enc *out)
{
    double pages[2], page_bytes = (double)sysconf(_SC_PAGESIZE);
    if (pair_read("/proc/self/statm", pages)) {
        single(out, "process_virtual_memory_bytes", "gauge", "Address space of this process.", pages[0] * page_bytes);
        single(out, "process_resident_memory_bytes", "gauge", "Resident memory of this process.", pages[1] * page_bytes);
    }
}

static void files_write(struct enc *out)
{
    struct rlimit limit;
    DIR *dir = opendir("/proc/self/fd");
    if (dir != NULL) {
        unsigned count = 0;
        for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
            count += entry->d_name[0] != '.';
        }
        (void)closedir(dir); /* only read */
        single(out, "process_open_fds", "gauge", "Open files and sockets.", count - 1); /* all but the one of this walk */
    }
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        single(out, "process_max_fds", "gauge", "Limit on open files and sockets.", (double)limit.rlim_cur);
    }
}

void process_metrics_write(struct enc *out)
{
    struct timespec used;
    if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used) == 0) {
        single(out, "process_cpu_seconds_total", "counter", "User and system CPU time of all threads.",
               (double)used.tv_sec + (double)used.tv_nsec / 1e9);
    }
    single(out, "process_start_time_seconds", "gauge", "Unix time at which this process started.", (double)started_s);
    memory_write(out);
    files_write(out);
    single(out, "cairn_process_memory_limit_bytes", "gauge", "Memory from which buffers and caches take their sizes.",
           (double)memory_limit_bytes());
    single(out, "cairn_process_threads", "gauge", "Threads of this process.", thread_supply_process_threads());
    single(out, "cairn_thread_pools_limited", "gauge", "Thread pools that the limit on tasks keeps from growing.",
           thread_supply_short_count());
    single(out, "cairn_process_cores", "gauge", "Cores that this process may use.", host_resources().cores);
}
