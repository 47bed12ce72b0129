/* status_screen - the one screen of `cairn status`. Pure. */
#ifndef TOOLS_CLI_CLUSTER_STATUS_SCREEN_H
#define TOOLS_CLI_CLUSTER_STATUS_SCREEN_H

#include "tools/cli/screen.h"

#include <jansson.h>

#define STATUS_LINES_MAX         23 /* a terminal of 24 lines also shows the prompt */
#define STATUS_HEALTHY_LINES_MAX 12

/* The status is escaped. `connection` has the options that a suggested command needs, each after a space. The caller frees the result. */
struct enc status_screen_make(const json_t *status, unsigned columns, const char *connection);
/* The advice's command, with the connection if it needs one. The caller frees the result. */
char *status_screen_command(const json_t *advice, const char *connection);

#endif
