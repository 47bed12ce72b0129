/* server_address - where a process listens or is reached: an address and a port. Thread: any. */
#ifndef SERVER_CONFIG_SERVER_ADDRESS_H
#define SERVER_CONFIG_SERVER_ADDRESS_H

#include "common/base/error.h"

#include <stdbool.h>
#include <stdint.h>

#define SERVER_HOST_BYTES 64

struct server_address {
    char host[SERVER_HOST_BYTES]; /* numeric IPv4 or IPv6 address, without brackets; of server_address_parse_named() also a name */
    uint16_t port;
    bool includes_ipv6; /* no host was given: `host` is 0.0.0.0, and the port also listens on IPv6 */
};

/* "127.0.0.1:9000", "[::1]:9000", ":9000" (all interfaces). */
MUST_CHECK enum errc server_address_parse(const char *text, struct server_address *ret_address, struct error *e);
/* The same, or "NAME:PORT", of a process that is called: the name is looked up for each connection, so its address may change. */
MUST_CHECK enum errc server_address_parse_named(const char *text, struct server_address *ret_address, struct error *e);

/* "ADDR:PORT", IPv6 in brackets. */
#define SERVER_ADDRESS_TEXT_BYTES (SERVER_HOST_BYTES + 9)
void server_address_text(const struct server_address *address, char ret_text[SERVER_ADDRESS_TEXT_BYTES]);

/* Does it stand for all addresses of a machine? Good to listen on, not to be reached at. */
bool server_address_is_any(const struct server_address *address);

/* What a port binds: "::" for an address that includes IPv6, if this system has it, and otherwise its host. */
const char *server_address_listen_host(const struct server_address *address);

/* Can the address be listened on? Nothing stays open. */
MUST_CHECK enum errc server_address_probe(const struct server_address *address, struct error *e);

#endif
