/* machine_self - finds this machine in the list, and chooses and checks the addresses that it listens on. */
#ifndef SERVER_SUPERVISOR_MACHINE_SELF_H
#define SERVER_SUPERVISOR_MACHINE_SELF_H

#include "server/supervisor/supervisor.h"

/* Waits until a listed name or address is this machine's. INVALID: the command line is wrong. */
MUST_CHECK enum errc machine_self_find(struct supervisor *supervisor, struct error *e);
/* Waits for the certificate and for the addresses to listen on. Fails if a port is in use. */
MUST_CHECK enum errc machine_self_probe(struct supervisor *supervisor, struct error *e);
struct server_address machine_self_voter_admin(const struct supervisor *supervisor);

#endif
