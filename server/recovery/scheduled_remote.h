/* scheduled_remote - reaches the remote of the scheduled backups with the keys that a restored database has. Thread: main. */
#ifndef SERVER_RECOVERY_SCHEDULED_REMOTE_H
#define SERVER_RECOVERY_SCHEDULED_REMOTE_H

#include "server/recovery/restore_session.h"

struct scheduled_remote;

/* From the session's open database. NULL: it has no schedule. With an error in `e`, only the place is known. */
struct scheduled_remote *scheduled_remote_open(struct restore_session *session, struct error *e);
void scheduled_remote_close(struct scheduled_remote *remote); /* NULL is fine */
const char *scheduled_remote_place(const struct scheduled_remote *remote);
struct remote_restore scheduled_remote_source(const struct scheduled_remote *remote);

#endif
