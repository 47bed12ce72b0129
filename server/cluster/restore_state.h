/* restore_state - whether restored metadata still needs a salvage. While it does, the status says so and repair is paused. */
#ifndef SERVER_CLUSTER_RESTORE_STATE_H
#define SERVER_CLUSTER_RESTORE_STATE_H

#include "common/base/error.h"

#include <stdbool.h>

struct server;

/* Blocks. */
MUST_CHECK enum errc restore_state_put(struct server *server, bool needs_salvage, struct error *e);

#endif
