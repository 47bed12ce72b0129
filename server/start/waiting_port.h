/*
 * waiting_port - the admin port of a voter whose start is waiting for a leader.
 *
 * It opens only after some seconds, so that in an ordinary start an open admin port still means that commands work. It is alive but not
 * ready, lists the members to the root keys, and answers everything else with 503 and the voters that are missing. That answer needs no
 * signature, since the root keys may be locked in the shares of those very voters. Thread: the main thread.
 */
#ifndef SERVER_START_WAITING_PORT_H
#define SERVER_START_WAITING_PORT_H

#include "common/base/error.h"

struct server;

/* A step of the start, once the voter is open. */
MUST_CHECK enum errc waiting_port_begin(struct server *server, struct error *e);
/* Frees the address for the real admin port. It does nothing if there is no waiting port. */
void waiting_port_end(struct server *server);

#endif
