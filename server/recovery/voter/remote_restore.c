#include "server/recovery/voter/remote_restore.h"

#include "common/base/mem.h"
#include "features/backup/backup_reader.h"
#include "features/backup/remote_store.h"
#include "features/remote/backup_fetch.h"
#include "gateway/s3/s3_time.h"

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

/* ---- encrypted backups ---- */

static enum errc request_run(void *client, struct s3_call *call, struct error *e)
{
    return s3_client_run(client, call, e);
}

/* The named one or, without a name, the newest. NULL: there is none. */
static const struct piece_entry *catalog_choose(const struct piece_list *list, const char *wanted)
{
    for (size_t at = piece_list_seek(list, (struct piece_name){ .kind = PIECE_CATALOG + 1 }); at-- > 0;) {
        const struct backup_label label = remote_store_label(list->entries[at].name);
        if (wanted == NULL || strcmp(wanted, label.name) == 0) {
            return &list->entries[at];
        }
    }
    return NULL;
}

static enum errc encrypted_fetch(struct piece_store *pieces, struct piece_name name, const char *folder, uint64_t *ret_term,
                                 struct error *e)
{
    const struct backup_label label = remote_store_label(name);
    struct catalog catalog;
    char moment[S3_TIME_ISO_BYTES];
    enum errc rc = backup_catalog_read(pieces, name, &catalog, e);
    if (rc == ERRC_OK && folder == NULL) {
        s3_time_iso(catalog.checkpoint.wall_ms, moment);
        (void)printf("Backup %s has every change up to %s (%llu bytes).\n", label.name, moment,
                     (unsigned long long)catalog_checkpoint_bytes(&catalog));
    } else if (rc == ERRC_OK) {
        *ret_term = catalog.checkpoint.term;
        rc = backup_checkpoint_fetch(pieces, &catalog, folder, e);
    }
    catalog_free(&catalog);
    return rc == ERRC_OK ? rc : error_wrap(e, "backup %s cannot be used (--backup selects another)", label.name);
}

/* ---- either kind ---- */

static enum errc chosen_fetch(const struct remote_restore *source, struct remote_store *store, const char *folder, uint64_t *ret_term,
                              struct error *e)
{
    const struct piece_entry *encrypted = catalog_choose(&store->pieces.list, source->backup);
    const struct backup_label label = remote_store_label(encrypted != NULL ? encrypted->name : (struct piece_name){ .kind = 0 });
    char cluster[ID_HEX_BYTES];
    char *newest = NULL;
    id_hex(source->cluster.bytes, cluster);
    if (source->backup == NULL && backup_newest(store->connection, cluster, &newest, e) != ERRC_OK &&
        (encrypted == NULL || e->code != ERRC_NOT_FOUND)) {
        return e->code;
    }
    error_clear(e);
    enum errc rc = ERRC_OK;
    if (encrypted == NULL || (newest != NULL && strcmp(newest, label.name) > 0)) {
        rc = named_fetch(store->connection, cluster, source->backup != NULL ? source->backup : newest, folder, ret_term, e);
    } else if (source->credentials == NULL) {
        rc = error_set(e, ERRC_INVALID, "backup %s is encrypted: give --recovery-file", label.name);
    } else {
        rc = encrypted_fetch(&store->pieces, encrypted->name, folder, ret_term, e);
    }
    mem_free(newest);
    return rc;
}

enum errc remote_restore_fetch(const struct remote_restore *source, const char *folder, uint64_t *ret_term, struct error *e)
{
    struct s3_client client;
    if (s3_client_init(&client, source->from, source->endpoint, e) != ERRC_OK) {
        return e->code;
    }
    const struct credentials only_id = { .cluster = source->cluster };
    struct remote_store store = { .bucket = client.bucket, .run = request_run, .connection = &client };
    remote_store_init(&store, client.prefix, source->credentials != NULL ? source->credentials : &only_id);
    /* A named unencrypted backup needs no permission to list. */
    const bool may_be_encrypted = source->backup == NULL || strstr(source->backup, ".json") == NULL;
    enum errc rc = may_be_encrypted ? store.pieces.vt->list(&store.pieces, e) : ERRC_OK;
    if (rc == ERRC_OK) {
        rc = chosen_fetch(source, &store, folder, ret_term, e);
    }
    piece_store_done(&store.pieces);
    return rc;
}
