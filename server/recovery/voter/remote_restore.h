/* remote_restore - downloads a metadata backup from another S3 service. Blocks. */
#ifndef SERVER_RECOVERY_VOTER_REMOTE_RESTORE_H
#define SERVER_RECOVERY_VOTER_REMOTE_RESTORE_H

#include "common/secrets/credentials.h"

struct remote_restore {
    const char *from, *endpoint;
    const char *backup; /* NULL: the newest */
    struct cluster_id cluster;
    const struct credentials *credentials; /* NULL: they are not at hand */
};

/* Leaves the database in `folder`, which is empty. Without a folder, it only finds the backup, and prints which it is. */
MUST_CHECK enum errc remote_restore_fetch(const struct remote_restore *source, const char *folder, uint64_t *ret_term, struct error *e);

#endif
