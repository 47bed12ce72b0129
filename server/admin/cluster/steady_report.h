/*
 * steady_report - builds a report again if a disk went offline or came back while it was being built.
 *
 * Reports count stripes group by group and list the disks afterwards. A disk that fails in between would be offline for some of the
 * counts only, or be listed as offline beside the state "ok".
 * Thread: the admin thread.
 */
#ifndef SERVER_ADMIN_CLUSTER_STEADY_REPORT_H
#define SERVER_ADMIN_CLUSTER_STEADY_REPORT_H

#include "server/admin/admin_routes.h"

/* `build` must change nothing. If disks keep changing, its last result is returned after a few attempts. */
unsigned steady_report(admin_verb build, const struct admin_query *query, json_t **ret_json, struct error *e);

#endif
