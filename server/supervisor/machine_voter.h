/* machine_voter - the folder of this machine's voter. decisions/own_voter.h says when it changes. Thread: main. */
#ifndef SERVER_SUPERVISOR_MACHINE_VOTER_H
#define SERVER_SUPERVISOR_MACHINE_VOTER_H

#include "server/supervisor/supervisor.h"

/* At the start: checks --metadata-dir. A voter's data there makes this a cluster's machine, even if its other disks are empty. */
MUST_CHECK enum errc machine_voter_open(struct supervisor *supervisor, struct error *e);
/* In each round: takes what the running voter says, and passes the plan's advice on to it. */
void machine_voter_observe(struct supervisor *supervisor);
void machine_voter_advise(struct supervisor *supervisor, const struct round_plan *plan);
/* Gives a voter that is about to start its folders, and the last advice. */
void machine_voter_share(struct supervisor *supervisor, struct supervision *shared);
/* An empty folder, which the running voter fills. A failure is logged. */
bool machine_voter_make_folder(struct supervisor *supervisor, const struct dir_facts *dir);
/* Makes an empty folder for a new voter. */
MUST_CHECK enum errc machine_voter_place(struct supervisor *supervisor, struct error *e);
MUST_CHECK enum errc machine_voter_set_aside(struct supervisor *supervisor, const struct dir_facts *dir, struct error *e);
/* Moves that folder of the directory into `voter.forked`. A failure is logged. */
bool machine_voter_archive(struct supervisor *supervisor, const struct dir_facts *dir, const char *folder);
/* The leader's request to run a voter. */
json_t *machine_voter_invited(struct supervisor *supervisor, const json_t *request, struct error *e);
/* The voter that a restore has written into that directory becomes this machine's. */
MUST_CHECK enum errc machine_voter_install(struct supervisor *supervisor, const char *path, struct error *e);

#endif
