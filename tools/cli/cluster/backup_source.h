/* backup_source - chooses the voter that a backup is taken from, and reads its checkpoint. */
#ifndef TOOLS_CLI_CLUSTER_BACKUP_SOURCE_H
#define TOOLS_CLI_CLUSTER_BACKUP_SOURCE_H

#include "features/remote/backup_list.h"
#include "tools/cli/admin_http.h"

struct backup_source {
    struct connection connection;
    bool is_direct; /* false: requests are forwarded to the leader and answered in base64 */
    uint64_t index; /* of the checkpoint */
};

/* Waits for a checkpoint with everything that is acknowledged now. `ret_backup` is empty, and must be freed even after an error. */
MUST_CHECK enum errc backup_source_open(struct backup_source *source, const struct connection *connection, bool may_be_direct,
                                        struct backup *ret_backup, struct error *e);
/* Replaces `ret_bytes` with the next piece, which is empty at the end of the file. Thread: any. */
MUST_CHECK enum errc backup_source_read(const struct backup_source *source, const char *name, uint64_t offset, struct enc *ret_bytes,
                                        struct error *e);
/* Makes the voter keep the checkpoint while nothing is being read. */
void backup_source_renew(const struct backup_source *source, const struct backup_file *any_file);

#endif
