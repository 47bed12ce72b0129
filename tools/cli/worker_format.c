#include "tools/cli/worker_format.h"

#include "common/base/wording.h"
#include "tools/cli/admin_format.h"

#include <stdio.h>

#define WORKERS_SHOWN 40

static bool has_worked(const json_t *worker)
{
    return format_number(worker, "extents_under_way") + format_number(worker, "done_extents") + format_number(worker, "failed_extents") > 0;
}

static void format_worker(const json_t *worker)
{
    char amount[FORMAT_AMOUNT_BYTES];
    (void)printf("  %-13s %-12s  %lld in progress; completed %s, %s; %s failed\n", format_text(worker, "name"), format_text(worker, "role"),
                 format_number(worker, "extents_under_way"), COUNT_OF(format_number(worker, "done_extents"), "extent"),
                 format_bytes(format_number(worker, "done_bytes"), amount), COUNT_OF(format_number(worker, "failed_extents"), "attempt"));
}

void format_workers(const json_t *json)
{
    const json_t *workers = json_object_get(json, "workers");
    size_t index;
    json_t *worker;
    long long ready = 0;
    long long slots = 0;
    size_t active = 0;
    json_array_foreach(workers, index, worker)
    {
        ready += format_number(worker, "takes_extents") > 0;
        slots += format_number(worker, "takes_extents");
    }
    if (json_array_size(workers) > 0) {
        (void)printf("Workers       %lld, for %s at a time\n", ready, COUNT_OF(slots, "extent"));
    }
    json_array_foreach(workers, index, worker)
    {
        if (has_worked(worker) && ++active <= WORKERS_SHOWN) {
            format_worker(worker);
        }
    }
    if (active > WORKERS_SHOWN) {
        (void)printf("  and %zu more: --json lists them all\n", active - WORKERS_SHOWN);
    }
}
