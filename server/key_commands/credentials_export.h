/* credentials_export - `cairn recovery export FILE DIR...`, which reads the secrets from data directories (credentials_verb.c). */
#ifndef SERVER_KEY_COMMANDS_CREDENTIALS_EXPORT_H
#define SERVER_KEY_COMMANDS_CREDENTIALS_EXPORT_H

#include "tools/cli/command/command_call.h"

int recovery_export_from_dirs(const struct command_call *call); /* returns the exit status */

#endif
