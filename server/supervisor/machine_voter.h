/*
 * machine_voter - this machine's voter: where its data is, and when it starts, joins or is given up. Thread: main.
 *
 * A voter is never started again without its data, since it could then vote twice in a term. The leader removes it, and the machine
 * may be asked to run a new one, with a new identity.
 */
#ifndef SERVER_SUPERVISOR_MACHINE_VOTER_H
#define SERVER_SUPERVISOR_MACHINE_VOTER_H

#include "server/supervisor/supervisor.h"

/* At the start: checks --metadata-dir. A voter's data there makes this a cluster's machine, even if its other disks are empty. */
MUST_CHECK enum errc machine_voter_open(struct supervisor *supervisor, struct error *e);
/* Sets voter_data to an empty directory for a new voter. */
MUST_CHECK enum errc machine_voter_place(struct supervisor *supervisor, struct error *e);
/* Before each view is fetched: finds the voter's data or notices its loss, and starts a voter that has joined. */
void machine_voter_scan(struct supervisor *supervisor);
/* With a view: lets a new voter join, and retires one that is removed, broken or lost. */
void machine_voter_follow(struct supervisor *supervisor);
/* The leader's request to run a voter. */
json_t *machine_voter_invited(struct supervisor *supervisor, const json_t *request, struct error *e);
/* The directory in which a new voter would be placed, or NULL. */
const char *machine_voter_dir(struct supervisor *supervisor, struct error *e);
/* The voter that a restore has written into that directory becomes this machine's. */
MUST_CHECK enum errc machine_voter_install(struct supervisor *supervisor, const char *dir, struct error *e);
bool machine_voter_has_metadata(const struct supervisor *supervisor);

#endif
