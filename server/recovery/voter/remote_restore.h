/* remote_restore - finds and downloads metadata backups, encrypted or not, at another S3 service. Blocks. */
#ifndef SERVER_RECOVERY_VOTER_REMOTE_RESTORE_H
#define SERVER_RECOVERY_VOTER_REMOTE_RESTORE_H

#include "features/backup/restore_record.h"
#include "features/remote/backup_list.h"

struct remote_restore {
    const char *from, *endpoint;
    const char *backup; /* NULL: the latest */
    struct cluster_id cluster;
    const struct credentials *credentials; /* NULL: they are not at hand */
    const struct s3_client *client;        /* takes the place of `from`, `endpoint` and the environment */
};

struct remote_backup {
    char name[BACKUP_NAME_BYTES];
    struct backup_point point;
    uint64_t bytes;
    size_t file_count;
    bool is_encrypted;
    struct error problem; /* only in a listing: it cannot be used */
};

MUST_CHECK enum errc remote_restore_find(const struct remote_restore *source, struct remote_backup *ret, struct error *e);
/* Leaves the database in `folder`, which is empty. */
MUST_CHECK enum errc remote_restore_fetch(const struct remote_restore *source, const char *folder, struct error *e);
/* Visits the encrypted backups, latest first, and then the latest unencrypted one. */
MUST_CHECK enum errc remote_restore_list(const struct remote_restore *source, void (*visit)(void *data, const struct remote_backup *backup),
                                         void *data, struct error *e);
void remote_backup_print(const struct remote_backup *backup);
/* For a command that cannot ask the disks how long the store has run on. */
struct restore_origin remote_backup_origin(const struct remote_backup *backup);

#endif
