#include "server/admin/migration/minio_reclaim.h"

#include "features/migration/disks/disk_freeing.h"
#include "features/migration/disks/disk_source.h"
#include "features/migration/disks/drive_watch.h"
#include "features/migration/disks/minio_check.h"
#include "features/service/json_set.h"
#include "features/service/json_setting.h"
#include "server/admin/migration/migration_jobs.h"
#include "server/admin/migration/minio_import.h"
#include "server/server.h"

#include <sys/param.h>

#define PATIENCE_SECONDS 15

static bool flag_of(const struct admin_query *query, const char *name)
{
    return json_is_true(json_object_get(query->body, name));
}

static unsigned drives_check(const struct admin_query *query, struct drive_state *ret_state, struct error *e)
{
    const struct disk_source *source = query->server->minio_source;
    if (source == NULL || !drive_watch_look(source->watch, PATIENCE_SECONDS, ret_state) || ret_state->missing_count > 0) {
        return server_fail(e, 409, "freeing needs all of MinIO's drives, and some are missing or do not answer: see 'cairn status'");
    }
    if (minio_check_not_running(source->drives, e) != ERRC_OK) {
        return 409;
    }
    if (disk_freeing_sees_writes(source->drives, ret_state) && !flag_of(query, "accept_writes")) {
        return server_fail(e, 409,
                           "MinIO has written since the import began. Copy what it stored in finished buckets, stop it, and add "
                           "--accept-writes. Where a key was also changed through Cairn, what MinIO wrote may then be lost");
    }
    if (!atomic_load(&source->drives->is_being_freed) && !flag_of(query, "force")) {
        return server_fail(e, 409,
                           "MinIO could never start on these drives again, and its files would be deleted. First save what only MinIO "
                           "can read, such as objects under SSE-C or in a tier. Confirm with --force");
    }
    return 200;
}

static enum errc record_update(struct server *server, const struct drive_state *state, struct error *e)
{
    struct minio_drives *drives = server->minio_source->drives;
    const uint64_t known_write_ns = MAX(atomic_load(&drives->known_write_ns), state->last_write_ns);
    json_t *record = json_setting_get(&server->context, SETTING_MINIO_DRIVES, e);
    if (record == NULL) {
        return e->code;
    }
    (void)json_object_set_new(record, "is_being_freed", json_true());
    json_number_set(record, "last_write_ns", known_write_ns);
    const enum errc rc = json_setting_put(&server->context, SETTING_MINIO_DRIVES, record, e);
    if (rc == ERRC_OK) {
        atomic_store(&drives->known_write_ns, known_write_ns);
        atomic_store(&drives->is_being_freed, true);
    }
    return rc;
}

static unsigned minio_lock_out(struct server *server, const struct drive_state *state, struct error *e)
{
    DRIVE_VIEW(view, server->minio_source->drives);
    if (view.missing_count > 0) {
        return server_fail(e, 409, "a drive of MinIO has just gone missing: see 'cairn status'");
    }
    if (record_update(server, state, e) != ERRC_OK) {
        return 503;
    }
    return drive_lockout_apply(&view, e) == ERRC_OK ? 200 : 409;
}

unsigned minio_reclaim_begin(const struct admin_query *query, struct migration_view *view, struct error *e)
{
    const struct migration_job_order order = { .kind = JOB_MIGRATE, .frees = true, .accepts_weaker = flag_of(query, "accept_weaker") };
    struct drive_state state = { .drive_count = 0 };
    if (!minio_import_has(view)) {
        return server_fail(e, 409, "only the files on MinIO's own drives can be freed, which are the remote " LOCAL_SOURCE_REMOTE);
    }
    unsigned status = drives_check(query, &state, e);
    if (status == 200 && disk_freeing_sees_writes(query->server->minio_source->drives, &state)) {
        status = migrations_verifications_forget(query->server, view->record.remote, e); /* the writes will no longer refute them */
        view->notes.verify_job = 0;
    }
    if (status == 200) {
        status = minio_lock_out(query->server, &state, e);
    }
    if (status != 200) {
        return status;
    }
    const bool is_running =
        migration_job_serves(view->copy, &order) && !migration_job_is_open(view->verify) && !flag_of(query, "accept_writes");
    return is_running ? migration_jobs_pause(view, false, e) : migration_jobs_begin(view, &order, e);
}
