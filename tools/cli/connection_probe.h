/*
 * connection_probe - finds out why a request failed: a wrong scheme, the wrong port, or a certificate that is not trusted.
 *
 * It contacts only the host and port that it is given. Blocks for a few seconds at most for each address.
 */
#ifndef TOOLS_CLI_CONNECTION_PROBE_H
#define TOOLS_CLI_CONNECTION_PROBE_H

#include "tools/cli/connection.h"

/*
 * Call it after a request to `url` (without a path) got no answer, or one that does not fit `port`. It sends no keys.
 * Returns ERRC_IO with the cause and what to try instead, or ERRC_OK if it finds none of these mistakes.
 */
MUST_CHECK enum errc connection_probe_address(const char *url, const char *ca_file, enum connection_port port, struct error *e);
/* Whether the admin port accepts the keys: OK, DENIED, or UNAVAILABLE if no address answers. */
MUST_CHECK enum errc connection_probe_keys(const struct connection *connection);

#endif
