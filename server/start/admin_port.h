/* admin_port - MinIO has no admin port, so a start that was written for it must not fail because that port is in use. */
#ifndef SERVER_START_ADMIN_PORT_H
#define SERVER_START_ADMIN_PORT_H

#include "server/config/server_options.h"

/* Moves such a port to a free one, with a warning. A port that was given stays. */
void admin_port_settle(struct server_options *options);

#endif
