/* server_restore - `cairn recovery restore DIR...`: gives a stopped single server the metadata of a remote backup. */
#ifndef SERVER_RECOVERY_SERVER_RESTORE_H
#define SERVER_RECOVERY_SERVER_RESTORE_H

#include "server/recovery/restore_session.h"

MUST_CHECK enum errc server_restore_run(struct restore_session *session, struct error *e);

#endif
