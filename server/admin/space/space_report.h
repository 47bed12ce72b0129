/* space_report - divides the space of all disks into the parts of `cairn space`. Thread: an admin command's. */
#ifndef SERVER_ADMIN_SPACE_SPACE_REPORT_H
#define SERVER_ADMIN_SPACE_SPACE_REPORT_H

#include <jansson.h>

struct server;

/* Sets `space_advice` and `space_limits`, from a report that is at most 30 seconds old. */
void space_report_advise(struct server *server, json_t *status);

#endif
