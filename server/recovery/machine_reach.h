/* machine_reach - how a restore or a rehearsal talks to the supervisors of `cairn server --cluster`. Thread: main; calls block. */
#ifndef SERVER_RECOVERY_MACHINE_REACH_H
#define SERVER_RECOVERY_MACHINE_REACH_H

#include "server/recovery/cluster_reach.h"
#include "server/supervisor/peers/peer_channel.h"

struct machine_reach {
    struct peer_tls *tls;
    struct peer_key key;
    json_t *machines; /* "address" and the answer to "describe", or "error". The named machine is the first */
};

/* Without a recovery file, `secrets` is zeroed, and is filled in from the key shares of the running machines. */
MUST_CHECK enum errc machine_reach_open(struct machine_reach *reach, const char *machine, struct recovery_file *secrets, struct error *e);
void machine_reach_close(struct machine_reach *reach); /* also if it is zeroed */
/* Has each machine start its storage node, and waits for that. */
void machine_reach_serve_disks(struct machine_reach *reach, const struct recovery_file *secrets);
void machine_reach_add_roles(const struct machine_reach *reach, enum cluster_role role, struct cluster_reach *cluster);
/* The folder for the restored voter. Gives; NULL: this command does not run on the named machine, or not as Cairn's user. */
char *machine_reach_voter_folder(const struct machine_reach *reach, struct error *e);
/* The named machine starts the voter, and all that answer get "fenced". It fails only for the named one. */
MUST_CHECK enum errc machine_reach_fence(struct machine_reach *reach, uint64_t epoch, struct error *e);

#endif
