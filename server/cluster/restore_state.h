/* restore_state - whether restored metadata still needs a salvage. While it does, the status says so and repair is paused. */
#ifndef SERVER_CLUSTER_RESTORE_STATE_H
#define SERVER_CLUSTER_RESTORE_STATE_H

#include "common/base/error.h"

#include <stdbool.h>

struct server;

enum restore_state {
    RESTORE_FINISHED,
    RESTORE_AWAITS_OPERATOR,
    RESTORE_AWAITS_DISKS, /* after `cairn metadata recover`: the leader starts the salvage by itself */
    RESTORE_KEEPS_SHARDS, /* repair runs again; the operator has yet to decide about the shards that no record knows */
};

/* Both block. */
MUST_CHECK enum errc restore_state_get(struct server *server, enum restore_state *ret, struct error *e);
MUST_CHECK enum errc restore_state_put(struct server *server, enum restore_state state, struct error *e);

#endif
