#include "server/export/minio_remains.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "features/migration/buckets/migration_notes.h"
#include "features/migration/disks/disk_freeing.h"
#include "features/migration/disks/disk_listing.h"
#include "features/remote/pool/local_source.h"
#include "features/service/json_setting.h"
#include "gateway/s3/s3_name.h"
#include "server/datadir/minio_layout.h"

#include <string.h>
#include <sys/param.h>

static enum errc drives_list(char *const *paths, unsigned count, json_t *names, uint64_t *ret_write_ns, struct error *e)
{
    struct minio_drives *drives = NULL;
    if (minio_drives_open((const char *const *)paths, count, &drives, e) != ERRC_OK) {
        return e->code;
    }
    struct drive_view view;
    drive_view_open(drives, &view);
    const enum errc rc = disk_buckets_list(&view, names, e);
    *ret_write_ns = drive_state_read(&view).last_write_ns;
    drive_view_close(&view);
    minio_drives_close(drives);
    return rc;
}

static enum errc buckets_list(const struct export_dirs *dirs, json_t *names, uint64_t *ret_write_ns, struct error *e)
{
    char *paths[EXPORT_DIRS_MAX];
    unsigned count = 0;
    FOR_EACH_OF (dir, dirs->of, dirs->count) {
        char *drive = minio_layout_drive(dir->path);
        if (strcmp(drive, dir->path) != 0 && minio_layout_has_minio(drive)) {
            paths[count++] = drive;
        } else {
            mem_free(drive);
        }
    }
    const enum errc rc = count > 0 ? drives_list(paths, count, names, ret_write_ns, e) : ERRC_OK;
    FOR_EACH_OF (path, paths, count) {
        mem_free(*path);
    }
    return rc;
}

/* An import that is under way counts, because the walk reports it like any other migration. */
static enum errc import_find(struct stopped_store *store, struct slice bucket, uint64_t last_write_ns, bool *ret_is_imported,
                             struct error *e)
{
    META_CALL(call);
    const struct meta_documents_reply *reply = &call.op.documents;
    const struct meta_query query = { .type = META_QRY_DOCUMENTS,
                                      .bucket = bucket,
                                      .from = META_DOC_BIT(META_DOC_MIGRATION) | META_DOC_BIT(META_DOC_MIGRATED) };
    struct meta_migration record;
    struct migration_notes notes;
    *ret_is_imported = false;
    if (!s3_bucket_name_valid(bucket) || meta_call_query(&store->context, &call, &query, e) != ERRC_OK) {
        return e->code;
    }
    *ret_is_imported = reply->outcome == META_OK && reply->count > 0 &&
                       meta_migration_decode(reply->documents[0].value, &record) == ERRC_OK &&
                       slice_equal_str(record.remote, LOCAL_SOURCE_REMOTE) && migration_notes_decode(record.detail, &notes) == ERRC_OK &&
                       !notes.is_abandoned && !notes.is_forced &&
                       (record.finished_ms == 0 || !disk_freeing_wrote_since(last_write_ns, 0, record.finished_ms));
    return ERRC_OK;
}

enum errc minio_remains_list(struct stopped_store *store, json_t *names, struct error *e)
{
    json_auto_t *buckets = json_array();
    uint64_t last_write_ns = 0;
    enum errc rc = buckets_list(store->dirs, buckets, &last_write_ns, e);
    if (rc != ERRC_OK || json_array_size(buckets) == 0) {
        return rc;
    }
    json_auto_t *record = json_setting_get(&store->context, SETTING_MINIO_DRIVES, e);
    if (record == NULL) {
        return e->code;
    }
    last_write_ns = MAX(last_write_ns, disk_freeing_recorded_write_ns(record));
    for (size_t i = 0; i < json_array_size(buckets) && rc == ERRC_OK; i++) {
        json_t *name = json_array_get(buckets, i);
        bool is_imported = false;
        rc = import_find(store, slice_str(json_string_value(name)), last_write_ns, &is_imported, e);
        if (rc == ERRC_OK && !is_imported) {
            (void)json_array_append(names, name);
        }
    }
    return rc;
}
