/* space_report - divides the space of all disks into the parts of `cairn space`. Thread: an admin command's. */
#ifndef SERVER_ADMIN_SPACE_SPACE_REPORT_H
#define SERVER_ADMIN_SPACE_SPACE_REPORT_H

#include <jansson.h>

struct server;

/* The first advice of a report that is at most 30 seconds old, or JSON's null. */
json_t *space_report_advice(struct server *server);

#endif
