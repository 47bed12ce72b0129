/* peer_listener - accepts the connections of other supervisors, each on a thread of its own, until the process ends. */
#ifndef SERVER_SUPERVISOR_PEERS_PEER_LISTENER_H
#define SERVER_SUPERVISOR_PEERS_PEER_LISTENER_H

#include "server/supervisor/peers/peer_channel.h"

MUST_CHECK enum errc peer_listener_start(struct peer_tls *tls, const struct server_address *address, struct peer_handler handler,
                                         struct error *e);

#endif
