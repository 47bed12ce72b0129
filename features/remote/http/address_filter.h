/*
 * address_filter - decides which addresses a process may connect to. Pure.
 *
 * Source: IANA's registries of special-purpose addresses.
 */
#ifndef FEATURES_REMOTE_HTTP_ADDRESS_FILTER_H
#define FEATURES_REMOTE_HTTP_ADDRESS_FILTER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#define ADDRESS_FORBIDDEN_TEXT "its address is blocked by --forbid-targets"

struct address_filter {
    const char *forbidden; /* the ranges of --forbid-targets; NULL: none */
    bool public_only;      /* for the issuers of tenants */
};

/* Why the address is refused. NULL: it is allowed. */
const char *address_filter_refusal(struct address_filter filter, const struct sockaddr *address);
/* An IPv4 address is given as ::ffff:a.b.c.d. */
bool address_is_public(const uint8_t address[16]);

#endif
