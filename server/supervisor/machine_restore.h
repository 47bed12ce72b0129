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
/* With a view: keeps the record's copy of the certificate authority current, and removes what an interrupted restore has left. */
void machine_restore_follow(struct supervisor *supervisor);

/* The requests "describe", "serve-disks" and "fence". */
supervisor_handler machine_restore_answer;

#endif
