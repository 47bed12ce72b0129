/* peer_socket - TCP for supervisors, whose few calls block a thread each. Deadlines are times of env_now_ns(). Thread: any. */
#ifndef SERVER_SUPERVISOR_PEERS_PEER_SOCKET_H
#define SERVER_SUPERVISOR_PEERS_PEER_SOCKET_H

#include "server/config/server_address.h"

#include <stdint.h>

enum host_standing { HOST_UNRESOLVED, HOST_REMOTE, HOST_LOCAL };

uint64_t peer_deadline_ns(unsigned from_now_ms);
/* Both give a non-blocking socket. A failure to connect is UNAVAILABLE, with a text that does not repeat the host. */
MUST_CHECK enum errc peer_socket_connect(const struct server_address *address, uint64_t deadline_ns, int *ret_fd, struct error *e);
MUST_CHECK enum errc peer_socket_listen(const struct server_address *address, int *ret_fd, struct error *e);
/* Whether an address of the host belongs to this machine. If so, ret_numeric gets it. */
enum host_standing peer_host_standing(const char *host, char ret_numeric[SERVER_HOST_BYTES]);

#endif
