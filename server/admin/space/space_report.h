/* space_report - divides the space of all disks into the parts of `cairn space`. Thread: admin_jobs. */
#ifndef SERVER_ADMIN_SPACE_SPACE_REPORT_H
#define SERVER_ADMIN_SPACE_SPACE_REPORT_H

#include "common/base/error.h"

#include <jansson.h>

struct server;

/* The answer of GET /admin/v1/space, or NULL with an error. */
json_t *space_report_make(struct server *server, struct error *e);

#endif
