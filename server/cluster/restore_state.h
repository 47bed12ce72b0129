/* restore_state - whether restored metadata still needs a salvage. While it does, the status says so and repair is paused. */
#ifndef SERVER_CLUSTER_RESTORE_STATE_H
#define SERVER_CLUSTER_RESTORE_STATE_H

#include "features/backup/restore_record.h"

struct server;

enum restore_state {
    RESTORE_FINISHED,
    RESTORE_AWAITS_OPERATOR,
    RESTORE_AWAITS_DISKS, /* after `cairn metadata recover`: the leader starts the salvage by itself */
    RESTORE_KEEPS_SHARDS, /* repair runs again; the operator has yet to decide about the shards that no record knows */
};

/* All functions block. */
MUST_CHECK enum errc restore_state_get(struct server *server, enum restore_state *ret, struct error *e);
MUST_CHECK enum errc restore_state_put(struct server *server, enum restore_state state, struct error *e);

/* Whether the disks may have shards and a backup of a lost history. Only a salvage with --discard ends that. */
MUST_CHECK enum errc restore_leftovers_get(struct server *server, bool *ret_exist, struct error *e);
MUST_CHECK enum errc restore_leftovers_end(struct server *server, struct error *e);

MUST_CHECK enum errc restore_record_get(struct server *server, struct restore_record *ret, struct error *e);
MUST_CHECK enum errc restore_origin_note(struct server *server, struct restore_origin origin, struct error *e);
/* The operator has reviewed access, so others than root are served again. */
MUST_CHECK enum errc restore_review_end(struct server *server, struct error *e);

/* For the settings that count by not being empty. */
MUST_CHECK enum errc restore_flag_get(struct server *server, const char *name, bool *ret_is_set, struct error *e);
MUST_CHECK enum errc restore_flag_clear(struct server *server, const char *name, struct error *e);

#endif
