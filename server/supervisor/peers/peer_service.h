/* peer_service - what a supervisor answers to other machines, and which key each request needs. */
#ifndef SERVER_SUPERVISOR_PEERS_PEER_SERVICE_H
#define SERVER_SUPERVISOR_PEERS_PEER_SERVICE_H

#include "server/supervisor/supervisor.h"

MUST_CHECK enum errc peer_service_start(struct supervisor *supervisor, struct error *e);
/* Takes a request for the main thread of a machine in the view, which may be this one. Gives the answer, or NULL. Thread: main. */
json_t *peer_service_call(struct supervisor *supervisor, const struct view_machine *machine, json_t *request, struct error *e);

#endif
