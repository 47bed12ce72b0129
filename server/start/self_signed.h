/*
 * self_signed - the certificate of `cairn server --tls-self-signed` (docs/reference/secure.md).
 */
#ifndef SERVER_START_SELF_SIGNED_H
#define SERVER_START_SELF_SIGNED_H

#include "server/server.h"

/* Opens server->tls, and creates or renews its files if necessary. It runs after the directories are formatted, since it writes there. */
MUST_CHECK enum errc self_signed_start(struct server *server, struct error *e);

#endif
