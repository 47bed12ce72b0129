/*
 * local_socket - the Unix socket that stands in for a TCP port between processes of one user on one machine.
 *
 * Its name is abstract and made of the port's address, so like the port it belongs to one network namespace and ends with its process.
 * Such a name has no permissions. It proves nothing: certificates say who the peer is, and local_socket_binding() that nobody is between.
 * Sockets are non-blocking, and -1 always means "use TCP". Thread: any.
 */
#ifndef COMMON_IO_LOCAL_SOCKET_H
#define COMMON_IO_LOCAL_SOCKET_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

#define LOCAL_SOCKET_VARIABLE "CAIRN_LOCAL_SOCKETS" /* "off": this process neither offers nor uses them */
#define LOCAL_BINDING_BYTES   128

/* A bound socket for the port that this process holds at that address. */
int local_socket_bind(const struct sockaddr *port);
/* A connected socket, if the address is this machine's and a process of our user offers one for it. */
int local_socket_connect(const struct sockaddr *port);
/* Prepares an accepted socket. False: the peer is another user's. */
bool local_socket_adopt(int fd, int *ret_pid);

/* Sends a few bytes and a copy of the descriptor, but only to a peer that could read our files anyway. False: nothing was sent. */
bool local_socket_send_descriptor(int fd, int descriptor, const void *bytes, size_t len);
/* A copy of the descriptor that comes with the next byte, or -1. The byte stays. False: no byte has come yet. */
bool local_socket_peek_descriptor(int fd, int *ret_descriptor);

/* A text that is the same at both ends of one connection, and at no end of any other while its client lives. False: there is none. */
bool local_socket_binding(int fd, bool is_server, char ret_text[LOCAL_BINDING_BYTES]);

#endif
