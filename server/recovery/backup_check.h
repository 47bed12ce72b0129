/* backup_check - restores each backup into a scratch folder, for `cairn recovery check --backups` and `rehearse`. It only reads. Blocks. */
#ifndef SERVER_RECOVERY_BACKUP_CHECK_H
#define SERVER_RECOVERY_BACKUP_CHECK_H

#include "tools/cli/command/command_call.h"

/* Asks the admin API where the backups are. Prints each result, and returns the exit status. */
int backup_check_run(const struct command_call *call, const char *recovery_file);

#endif
