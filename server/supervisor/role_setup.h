/* role_setup - gives a role process its addresses, identity and token, and starts it. Thread: main. */
#ifndef SERVER_SUPERVISOR_ROLE_SETUP_H
#define SERVER_SUPERVISOR_ROLE_SETUP_H

#include "features/service/default_scheme.h"
#include "server/supervisor/supervisor.h"

/* A storage node or gateway. Its key follows from the cluster secret and the machine's id. */
struct role_identity {
    uint8_t seed[SHA256_BYTES];
    char id[ID_HEX_BYTES];
    unsigned generation; /* a gateway that was removed returns as the next one */
};

/* Fills in the seed and the id for identity->generation. */
MUST_CHECK enum errc role_identity_derive(const struct supervisor *supervisor, enum child_role role, struct role_identity *identity,
                                          struct error *e);
/* `identity` is NULL for the voter. Only a voter that has joined starts without a view. A failure is logged. */
void role_launch(struct supervisor *supervisor, enum child_role role, const struct role_identity *identity);
/* Runs `cairn cluster init` for supervisor->voter_data, and waits. A scheme of zeros converts the single server in the directories. */
MUST_CHECK enum errc role_run_init(struct supervisor *supervisor, struct scheme scheme, struct error *e);
/* Starts the storage node without a leader. It then only lets its disks be read. */
struct recovery_file;
MUST_CHECK enum errc role_launch_for_restore(struct supervisor *supervisor, const struct recovery_file *secrets, struct error *e);

#endif
