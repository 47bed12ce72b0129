#include "server/start/remote_restore.h"

#include "common/base/mem.h"
#include "remote/backup_fetch.h"

#include <stdio.h>

static enum errc named_fetch(const struct s3_client *client, const char *cluster, const char *name, const char *folder, uint64_t *ret_term,
                             struct error *e)
{
    struct backup backup = { .count = 0 };
    enum errc rc = backup_read(client, cluster, name, &backup, e);
    if (rc == ERRC_OK && folder == NULL) {
        (void)printf("Backup %s\n  made %s, %zu files, %llu bytes\n", name, backup.made, backup.count,
                     (unsigned long long)backup_bytes(&backup));
    } else if (rc == ERRC_OK) {
        *ret_term = backup.term;
        rc = backup_fetch(client, &backup, folder, e);
    }
    backup_free(&backup);
    return rc;
}

enum errc remote_restore_fetch(const struct remote_restore *source, const char *folder, uint64_t *ret_term, struct error *e)
{
    struct s3_client client;
    char cluster[ID_HEX_BYTES];
    char *newest = NULL;
    id_hex(source->cluster.bytes, cluster);
    if (s3_client_init(&client, source->from, source->endpoint, e) != ERRC_OK ||
        (source->backup == NULL && backup_newest(&client, cluster, &newest, e) != ERRC_OK)) {
        return e->code;
    }
    const enum errc rc = named_fetch(&client, cluster, source->backup != NULL ? source->backup : newest, folder, ret_term, e);
    mem_free(newest);
    return rc;
}
