/*
 * address_race - connects to whichever address of a name answers first.
 *
 * All connections within a cluster are made here, so a check of a port takes the same path as the traffic. IPv4 addresses come first, and
 * otherwise the resolver's order holds. The next address gets its turn when an attempt fails or a short delay has passed, and earlier
 * attempts go on meanwhile (RFC 8305). All have begun within a second.
 *
 * Thread: one at a time. Only address_race_run() blocks. Times are those of env_now_ns().
 */
#ifndef COMMON_IO_ADDRESS_RACE_H
#define COMMON_IO_ADDRESS_RACE_H

#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>

struct address_race;

struct race_winner {
    int fd; /* non-blocking; the caller closes it */
    struct sockaddr_storage address;
    bool is_local; /* the socket is the port's Unix socket (local_socket.h) */
};

/* Copies the addresses, of which there is at least one. */
struct address_race *address_race_create(const struct addrinfo *found, bool allows_local);
/* Closes the attempts that have not won. */
void address_race_destroy(struct address_race *race);

/*
 * Returns 0 with a winner, or the errno value of a race that all have lost. That is ECONNREFUSED if any address has refused.
 * EINPROGRESS: call it again when address_race_fd() is readable, or at address_race_due_ns().
 */
int address_race_step(struct address_race *race, struct race_winner *ret_winner);
int address_race_fd(const struct address_race *race);
uint64_t address_race_due_ns(const struct address_race *race); /* UINT64_MAX: every address has had its turn */

/* A whole race over TCP. At the deadline it returns ETIMEDOUT, unless an address has refused. */
int address_race_run(const struct addrinfo *found, uint64_t deadline_ns, int *ret_fd);

#endif
