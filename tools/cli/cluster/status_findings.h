/* status_findings - reduces a status, also that of an older release, to its faults and their effect on clients. Pure. */
#ifndef TOOLS_CLI_CLUSTER_STATUS_FINDINGS_H
#define TOOLS_CLI_CLUSTER_STATUS_FINDINGS_H

#include <jansson.h>
#include <stdbool.h>

/*
 * Both return a new list, the most urgent finding first. A finding has a "cause" (a sentence without its full stop), a "step" and a
 * "command", which may both be empty, and a "count" of the findings that it stands for. One that the server has omitted has no cause.
 * "begins_with_name" is set if the first letter of the cause must keep its case.
 */
json_t *status_findings_problems(const json_t *status); /* without the symptoms of another problem */
json_t *status_findings_notices(const json_t *status);

enum service_level {
    SERVICE_WORKS,
    SERVICE_PARTLY_FAILS,
    SERVICE_FAILS,
};

struct service_levels {
    enum service_level reads, writes;
    bool may_have_lost_data;
};

struct service_levels status_findings_service(const json_t *status);

#endif
