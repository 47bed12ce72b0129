#include "server/recovery/voter/remote_restore.h"

#include "common/base/mem.h"
#include "features/backup/backup_reader.h"
#include "features/backup/remote_store.h"
#include "features/backup/restore_record.h"
#include "features/remote/backup_fetch.h"
#include "gateway/s3/s3_time.h"

#include <stdio.h>
#include <sys/param.h>

#define COMPARED_MAX 32u /* of the unencrypted backups with the latest names; each costs a request */

struct remote_place {
    const struct remote_restore *source;
    struct s3_client client;
    struct remote_store store;
    char cluster[ID_HEX_BYTES];
};

static enum errc request_run(void *client, struct s3_call *call, struct error *e)
{
    return s3_client_run(client, call, e);
}

/* End it with piece_store_done(), even after an error. */
static enum errc place_open(struct remote_place *place, const struct remote_restore *source, struct error *e)
{
    *place = (struct remote_place){ .source = source };
    if (source->client != NULL) {
        place->client = *source->client;
    } else if (s3_client_init(&place->client, source->from, source->endpoint, e) != ERRC_OK) {
        return e->code;
    }
    const struct credentials only_id = { .cluster = source->cluster };
    id_hex(source->cluster.bytes, place->cluster);
    place->store = (struct remote_store){ .bucket = place->client.bucket, .run = request_run, .connection = &place->client };
    remote_store_init(&place->store, place->client.prefix, source->credentials != NULL ? source->credentials : &only_id);
    /* A named unencrypted backup needs no permission to list. */
    const bool may_be_encrypted = source->backup == NULL || strstr(source->backup, ".json") == NULL;
    return may_be_encrypted ? place->store.pieces.vt->list(&place->store.pieces, e) : ERRC_OK;
}

/* ---- one backup. Without a folder, it is only described ---- */

static enum errc unencrypted_read(struct remote_place *place, const char *name, const char *folder, struct remote_backup *ret,
                                  struct error *e)
{
    struct backup backup = { .count = 0 };
    *ret = (struct remote_backup){ .is_encrypted = false };
    (void)snprintf(ret->name, sizeof(ret->name), "%s", name);
    enum errc rc = backup_read(&place->client, place->cluster, name, &backup, e);
    if (rc == ERRC_OK) {
        ret->point = (struct backup_point){ .index = backup.index, .term = backup.term };
        (void)s3_time_parse_basic(slice_str(backup.made), &ret->point.wall_ms);
        ret->bytes = backup_bytes(&backup);
        ret->file_count = backup.count;
    }
    if (rc == ERRC_OK && folder != NULL) {
        rc = backup_fetch(&place->client, &backup, folder, e);
    }
    backup_free(&backup);
    return rc;
}

static enum errc encrypted_read(struct remote_place *place, struct piece_name name, const char *folder, struct remote_backup *ret,
                                struct error *e)
{
    struct piece_store *pieces = &place->store.pieces;
    struct catalog catalog;
    *ret = (struct remote_backup){ .is_encrypted = true };
    (void)snprintf(ret->name, sizeof(ret->name), "%s", remote_store_label(name).name);
    enum errc rc = backup_catalog_read(pieces, name, &catalog, e);
    if (rc == ERRC_OK) {
        ret->point = catalog.checkpoint;
        ret->bytes = catalog_checkpoint_bytes(&catalog);
        rc = catalog_has_checkpoint(&catalog, &pieces->list) ? ERRC_OK : error_set(e, ERRC_NOT_FOUND, "parts of it are missing");
    }
    if (rc == ERRC_OK && folder != NULL) {
        rc = backup_checkpoint_fetch(pieces, &catalog, folder, e);
    }
    catalog_free(&catalog);
    return rc;
}

/* ---- the chosen one ---- */

static size_t catalog_count(const struct piece_list *list)
{
    return piece_list_seek(list, (struct piece_name){ .kind = PIECE_CATALOG + 1 });
}

/* The named one or, without a name, the latest. NULL: there is none. */
static const struct piece_entry *catalog_choose(const struct piece_list *list, const char *wanted)
{
    for (size_t at = catalog_count(list); at-- > 0;) {
        const struct backup_label label = remote_store_label(list->entries[at].name);
        if (wanted == NULL || strcmp(wanted, label.name) == 0) {
            return &list->entries[at];
        }
    }
    return NULL;
}

struct latest_names {
    char *names[COMPARED_MAX]; /* a ring */
    size_t count;
};

static void on_name(void *data, const char *name)
{
    struct latest_names *latest = data;
    char **slot = &latest->names[latest->count++ % COMPARED_MAX];
    mem_free(*slot);
    *slot = mem_strdup(name);
}

/* A name has the time in seconds, by the clock of whoever made the backup. It decides only if the log cannot. */
static bool is_newer(const struct remote_backup *backup, const struct remote_backup *other)
{
    const bool is_comparable =
        backup->point.index > 0 && other->point.index > 0 && terms_share_history(backup->point.term, other->point.term);
    const int order = is_comparable ? backup_point_compare(backup->point, other->point) : 0;
    return order != 0 ? order > 0 : strcmp(backup->name, other->name) > 0;
}

/* Its name is empty if there is none. It may be unreadable. */
static enum errc unencrypted_newest(struct remote_place *place, struct remote_backup *ret, struct error *e)
{
    struct latest_names latest = { .count = 0 };
    *ret = (struct remote_backup){ .is_encrypted = false };
    const enum errc rc = backup_names(&place->client, place->cluster, on_name, &latest, e);
    for (size_t age = 0; age < MIN(latest.count, COMPARED_MAX); age++) {
        char *name = latest.names[(latest.count - 1 - age) % COMPARED_MAX];
        struct remote_backup backup;
        struct error problem = ERROR_INIT;
        (void)unencrypted_read(place, name, NULL, &backup, &problem);
        backup.problem = problem;
        if (is_newer(&backup, ret)) {
            *ret = backup;
        }
        mem_free(name);
    }
    return rc;
}

static bool encrypted_is_newer(struct remote_place *place, struct piece_name name, const struct remote_backup *other)
{
    struct remote_backup backup;
    (void)encrypted_read(place, name, NULL, &backup, &(struct error)ERROR_INIT);
    return is_newer(&backup, other);
}

static enum errc chosen_read(struct remote_place *place, const char *folder, struct remote_backup *ret, struct error *e)
{
    const struct remote_restore *source = place->source;
    const struct piece_entry *encrypted = catalog_choose(&place->store.pieces.list, source->backup);
    const struct backup_label label = remote_store_label(encrypted != NULL ? encrypted->name : (struct piece_name){ .kind = 0 });
    struct remote_backup newest = { .is_encrypted = false };
    if (source->backup == NULL && unencrypted_newest(place, &newest, e) != ERRC_OK) {
        return e->code;
    }
    const char *name = source->backup != NULL ? source->backup : newest.name;
    if (encrypted == NULL && name[0] == '\0') {
        return error_set(e, ERRC_NOT_FOUND, "there is no backup of cluster %s in s3://%s/%s", place->cluster, place->client.bucket,
                         place->client.prefix);
    }
    if (encrypted == NULL || (newest.name[0] != '\0' && !encrypted_is_newer(place, encrypted->name, &newest))) {
        (void)unencrypted_read(place, name, folder, ret, e);
    } else if (source->credentials == NULL) {
        (void)error_set(e, ERRC_INVALID, "backup %s is encrypted: give --recovery-file", label.name);
    } else if (encrypted_read(place, encrypted->name, folder, ret, e) != ERRC_OK) {
        (void)error_wrap(e, "backup %s cannot be used (--backup selects another)", label.name);
    }
    return e->code;
}

static enum errc source_read(const struct remote_restore *source, const char *folder, struct remote_backup *ret, struct error *e)
{
    struct remote_place place;
    const enum errc rc = place_open(&place, source, e) == ERRC_OK ? chosen_read(&place, folder, ret, e) : e->code;
    piece_store_done(&place.store.pieces);
    return rc;
}

enum errc remote_restore_find(const struct remote_restore *source, struct remote_backup *ret, struct error *e)
{
    return source_read(source, NULL, ret, e);
}

enum errc remote_restore_fetch(const struct remote_restore *source, const char *folder, struct error *e)
{
    return source_read(source, folder, &(struct remote_backup){ .bytes = 0 }, e);
}

/* ---- all of them ---- */

static enum errc place_list(struct remote_place *place, void (*visit)(void *data, const struct remote_backup *backup), void *data,
                            struct error *e)
{
    const struct piece_list *list = &place->store.pieces.list;
    struct remote_backup backup;
    for (size_t at = catalog_count(list); at-- > 0;) {
        struct error problem = ERROR_INIT;
        if (encrypted_read(place, list->entries[at].name, NULL, &backup, &problem) == ERRC_UNAVAILABLE) {
            return error_set(e, problem.code, "%s", problem.text);
        }
        backup.problem = problem;
        visit(data, &backup);
    }
    if (unencrypted_newest(place, &backup, e) != ERRC_OK) {
        return e->code;
    }
    if (backup.name[0] != '\0') {
        visit(data, &backup);
    }
    return ERRC_OK;
}

enum errc remote_restore_list(const struct remote_restore *source, void (*visit)(void *data, const struct remote_backup *backup),
                              void *data, struct error *e)
{
    struct remote_place place;
    const enum errc rc = place_open(&place, source, e) == ERRC_OK ? place_list(&place, visit, data, e) : e->code;
    piece_store_done(&place.store.pieces);
    return rc;
}

void remote_backup_print(const struct remote_backup *backup)
{
    char moment[S3_TIME_ISO_BYTES];
    if (backup->is_encrypted) {
        s3_time_iso(backup->point.wall_ms, moment);
        (void)printf("Backup %s has every change up to %s (%llu bytes).\n", backup->name, moment, (unsigned long long)backup->bytes);
        return;
    }
    s3_time_basic(backup->point.wall_ms, moment);
    (void)printf("Backup %s\n  made %s, %zu files, %llu bytes\n", backup->name, moment, backup->file_count,
                 (unsigned long long)backup->bytes);
}

struct restore_origin remote_backup_origin(const struct remote_backup *backup)
{
    const uint64_t now_ms = env_wall_ms(env_real()), moment_ms = backup->point.wall_ms;
    return (struct restore_origin){ backup->point, moment_ms != 0 && now_ms > moment_ms ? now_ms - moment_ms : RESTORE_GAP_UNKNOWN };
}
