/* machine_restore - a machine's part in `cairn recovery restore`: its copy of the certificate authority, and its epoch. Thread: main. */
#ifndef SERVER_SUPERVISOR_MACHINE_RESTORE_H
#define SERVER_SUPERVISOR_MACHINE_RESTORE_H

#include "server/datadir/recovery_file.h"
#include "server/supervisor/supervisor.h"

#define RESTORED_VOTER_NAME "voter.restored"

/* The certificate authority, encrypted under the cluster secret. Gives a string. Any thread, like the next. */
json_t *machine_authority_seal(const struct recovery_file *secrets);
/* Adds it to the credentials in `secrets`. False, and nothing changes, if it does not open. */
bool machine_authority_open(const char *sealed, struct recovery_file *secrets);
/* With a view: keeps the record's copy of the certificate authority current, and ends a storage node that served a restore. */
void machine_restore_follow(struct supervisor *supervisor);

uint64_t machine_epoch(const struct supervisor *supervisor);
/* If it is higher than the record's, the roles restart with it. */
void machine_epoch_learn(struct supervisor *supervisor, long long epoch);

/* The requests "describe", "serve-disks" and "fence". */
supervisor_handler machine_restore_answer;
/* A voter gives way only to most of the machines that answer, so that one mistaken rebuild does not roll the cluster back. */
struct peer_survey;
void machine_epoch_follow_peers(struct supervisor *supervisor, const struct peer_survey *survey);

#endif
