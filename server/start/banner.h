/*
 * banner - what `cairn server` prints when it is ready. Keys go to standard output only, never to the log.
 */
#ifndef SERVER_START_BANNER_H
#define SERVER_START_BANNER_H

#include "server/server.h"

void banner_print(const struct server *server);

void banner_console_print(const struct server *server); /* the console's line, if this process serves one */

#endif
