/*
 * A single server that starts on MinIO's drives serves their buckets at once, through a migration for each.
 *
 * | # | The first start                                        | After a crash here                                             |
 * | 1 | The drives are checked, and the store is formatted.    | MinIO's files are as they were. The next start goes on.        |
 * | 2 | The remote is added, and the buckets are checked.      | Likewise. MinIO may run again, to remove a cause of refusal.   |
 * | 3 | Policies, groups, users and buckets are imported.      | The next start adds what is missing, unless MinIO has run.     |
 * | 4 | The record of the import is stored. The ports open.    | Nothing is imported again, so what is deleted stays deleted.   |
 */
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/secrets/master_key.h"
#include "features/migration/disks/disk_freeing.h"
#include "features/migration/disks/disk_identities.h"
#include "features/migration/disks/disk_listing.h"
#include "features/migration/disks/disk_source.h"
#include "features/migration/disks/drive_lockout.h"
#include "features/migration/disks/minio_check.h"
#include "features/migration/disks/system_file.h"
#include "features/migration/users/import_run.h"
#include "features/remote/pool/remote_pool.h"
#include "features/service/json_set.h"
#include "features/service/json_setting.h"
#include "server/admin/admin_api.h"
#include "server/config/minio_restrictions.h"
#include "server/datadir/minio_layout.h"
#include "server/server.h"
#include "server/start/server_steps.h"

#include <sys/param.h>

#define SKIPPED_NAMES_MAX 20 /* in the record. The log has all */

/* ---- before anything is written ---- */

static bool any_has_minio(const struct server_options *options)
{
    for (unsigned i = 0; i < options->dir_count; i++) {
        if (minio_layout_has_minio(options->dirs[i])) {
            return true;
        }
    }
    return false;
}

static enum errc drives_open(struct server *server, struct error *e)
{
    const struct server_options *options = &server->options;
    struct minio_drives *drives = NULL;
    struct master_key key;
    if (minio_drives_open(options->dirs, options->dir_count, &drives, e) != ERRC_OK) {
        return e->code;
    }
    if (options->master_key_file != NULL && master_key_file_read(options->master_key_file, &key, NULL) == ERRC_OK) {
        drives->has_master_key = true;
        memcpy(drives->master_key, key.bytes, sizeof(drives->master_key));
        mem_wipe(&key, sizeof(key));
    }
    server->minio_source = mem_alloc(sizeof(*server->minio_source));
    disk_source_init(server->minio_source, drives);
    return ERRC_OK;
}

static enum errc drives_check(const struct drive_view *view, struct iam_archive *archive, struct error *e)
{
    if (minio_restrictions_check(e) != ERRC_OK || minio_check_importable(view, e) != ERRC_OK) {
        return e->code;
    }
    return disk_identities_read(view, archive, e);
}

enum errc server_step_minio_drives(struct server *server, struct error *e)
{
    struct error cause = ERROR_INIT;
    if (!any_has_minio(&server->options)) {
        return ERRC_OK;
    }
    if (drives_open(server, &cause) != ERRC_OK) {
        if (server->first_start) {
            return error_set(e, cause.code, "%s", cause.text);
        }
        LOG_WARN(log_event("minio_drives_unreadable"), log_error_of(&cause));
        return ERRC_OK;
    }
    DRIVE_VIEW(view, server->minio_source->drives);
    struct iam_archive archive = { .files = { NULL } };
    enum errc rc = minio_check_not_running(view.drives, e);
    if (rc == ERRC_OK && server->first_start) {
        rc = drives_check(&view, &archive, e);
    }
    iam_archive_close(&archive);
    return rc;
}

void server_minio_drives_close(struct server *server)
{
    if (server->minio_source != NULL) {
        disk_source_end(server->minio_source);
        minio_drives_close(server->minio_source->drives);
        mem_free(server->minio_source);
        server->minio_source = NULL;
    }
}

/* ---- the import ---- */

/* `record` is NULL while the buckets are only checked. */
static void skipped_note(json_t *record, const char *kind, const char *name, const char *reason)
{
    if (record == NULL) {
        return;
    }
    json_t *skipped = json_object_get(record, "skipped"), *count = json_object_get(record, "skipped_count");
    LOG_WARN(log_event("minio_import_skipped"), log_text("kind", kind), log_text("name", name), log_text("reason", reason));
    (void)json_integer_set(count, json_integer_value(count) + 1);
    if (json_array_size(skipped) < SKIPPED_NAMES_MAX) {
        (void)json_array_append_new(skipped, json_pack("{s:s,s:s,s:s}", "kind", kind, "name", name, "reason", reason));
    }
}

/* With LDAP, newer releases refuse the users that they have stored, so nobody had a reason to revoke those. */
static enum errc dormant_users_disable(const struct drive_view *view, struct iam_archive *archive, json_t *record, struct error *e)
{
    json_t *users = archive->files[IAM_FILE_USERS];
    bool uses_ldap = false;
    const enum errc rc = minio_check_uses_ldap(view, &uses_ldap, e);
    if (rc != ERRC_OK || !uses_ldap || json_object_size(users) == 0) {
        return rc;
    }
    for (void *member = json_object_iter(users); member != NULL; member = json_object_iter_next(users, member)) {
        (void)json_object_set_new(json_object_iter_value(member), "status", json_string("disabled"));
    }
    skipped_note(record, "status", "all users", "MinIO used LDAP, so its own users are disabled: run 'cairn user enable' for those in use");
    return ERRC_OK;
}

static enum errc identities_import(struct server *server, const struct iam_archive *archive, json_t *record, struct error *e)
{
    const char *root_key = server->credentials.access_key;
    const struct import_options options = {
        .archive = archive, .account = server->context.root->account.number, .root_access_key = root_key, .source_root = root_key
    };
    for (json_int_t position = 0;;) {
        json_auto_t *page = NULL;
        if (import_run_page(&server->context, &options, (size_t)position, &page, e) != ERRC_OK) {
            return error_wrap(e, "importing MinIO's users");
        }
        const json_t *items = json_object_get(page, "items");
        for (size_t i = 0; i < json_array_size(items); i++) {
            const json_t *item = json_array_get(items, i);
            const char *reason = json_string_value(json_array_get(json_object_get(item, "details"), 0));
            if (strcmp(iam_archive_text(item, "action"), "skip") == 0) {
                skipped_note(record, iam_archive_text(item, "kind"), iam_archive_text(item, "name"), reason != NULL ? reason : "");
            }
        }
        if (!json_is_integer(json_object_get(page, "next"))) {
            return ERRC_OK;
        }
        position = json_integer_value(json_object_get(page, "next"));
    }
}

typedef unsigned admin_command(const struct admin_query *query, json_t **ret_json, struct error *e);

/* Takes the body. NULL: it was refused. */
static json_t *command_run(struct server *server, admin_command *command, json_t *body, struct error *e)
{
    json_t *answer = NULL;
    const struct admin_query query = { .server = server, .process = &server->context, .body = body };
    const unsigned status = command(&query, &answer, e);
    json_decref(body);
    if (status != 200) {
        json_decref(answer);
        return NULL;
    }
    return answer;
}

static enum errc remote_add(struct server *server, struct error *e)
{
    json_t *body = json_pack("{s:s,s:b,s:[s],s:{s:s,s:s,s:s}}", "name", LOCAL_SOURCE_REMOTE, "replace", true, "accounts", ACCOUNT_ROOT_NAME,
                             "settings", "url", "http://" LOCAL_SOURCE_HOST, "access-key", "unused", "secret-key", "unused");
    json_auto_t *remote = command_run(server, admin_remote_add, body, e);
    return remote != NULL ? ERRC_OK : error_wrap(e, "adding the remote " LOCAL_SOURCE_REMOTE);
}

/* Without any other setting, a bucket allows no more than it did. MinIO applies a bucket's policy only to grant anonymous access. */
static enum errc problems_waive(const char *bucket, const json_t *plan, json_t *without, json_t *record, struct error *e)
{
    const json_t *problems = json_object_get(plan, "problems");
    if (json_is_string(json_object_get(plan, "refusal"))) {
        return error_set(e, ERRC_INVALID, "%s", iam_archive_text(plan, "refusal"));
    }
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);
        const char *setting = iam_archive_text(problem, "setting"), *reason = iam_archive_text(problem, "reason");
        const bool blocks = json_is_true(json_object_get(problem, "blocks"));
        if (blocks && (strcmp(setting, "lock") == 0 || strcmp(setting, "quota") == 0)) {
            return error_set(e, ERRC_INVALID, "its setting '%s' would be lost: %s", setting, reason);
        }
        if (blocks || strcmp(setting, "replication") == 0) {
            skipped_note(record, setting, bucket, reason);
            (void)json_array_append_new(without, json_string(setting));
        }
    }
    return ERRC_OK;
}

static json_t *start_body(const char *bucket, const char *member, json_t *value)
{
    return json_pack("{s:s,s:s,s:O}", "remote", LOCAL_SOURCE_REMOTE, "bucket", bucket, member, value);
}

static bool bucket_import(struct server *server, const char *bucket, json_t *record, struct error *e)
{
    json_auto_t *without = json_array(), *plan = command_run(server, admin_migration_start, start_body(bucket, "dry_run", json_true()), e);
    if (plan == NULL || problems_waive(bucket, plan, without, record, e) != ERRC_OK) {
        return false;
    }
    if (record == NULL) {
        return true;
    }
    json_auto_t *started = command_run(server, admin_migration_start, start_body(bucket, "without", without), e);
    return started != NULL;
}

/* Without a record, it only checks that each can be imported. */
static enum errc buckets_import(struct server *server, const json_t *buckets, json_t *record, struct error *e)
{
    for (size_t i = 0; i < json_array_size(buckets); i++) {
        const char *bucket = json_string_value(json_array_get(buckets, i));
        if (!bucket_import(server, bucket, record, e)) {
            return error_wrap(e, "MinIO's bucket '%s' cannot be served, so change or remove it with MinIO", bucket);
        }
    }
    return ERRC_OK;
}

/* An import only adds, so going on would keep the users, grants and objects that MinIO has removed since an earlier attempt. */
static enum errc attempt_begin(struct server *server, const json_t *earlier, json_int_t last_write_ns, struct error *e)
{
    const json_t *earlier_write_ns = json_object_get(earlier, "last_write_ns");
    if (earlier_write_ns == NULL) {
        return json_setting_put(&server->context, SETTING_MINIO_DRIVES, json_pack("{s:I}", "last_write_ns", last_write_ns), e);
    }
    if (last_write_ns > json_integer_value(earlier_write_ns)) {
        return error_set(e, ERRC_CONFLICT,
                         "MinIO has run since the first start was interrupted, so what that imported may be outdated: move the folder "
                         "'" MINIO_LAYOUT_FOLDER "' out of each directory, and start again");
    }
    return ERRC_OK;
}

static void tiers_note(const struct drive_view *view, json_t *record)
{
    struct enc tiers = ENC_INIT;
    if (system_file_read(view, slice_str("config/tier-config.bin"), &tiers, NULL) != ERRC_NOT_FOUND) {
        skipped_note(record, "tiers", "all",
                     "objects that MinIO has moved to a tier cannot be read: read them with MinIO, and upload them again");
    }
    enc_free(&tiers);
}

/* The drives know of freeing too, in case the metadata was restored from an older backup. */
static void record_adopt(const struct drive_view *view, struct minio_drives *drives, const json_t *record)
{
    atomic_store(&drives->known_write_ns, (uint64_t)json_integer_value(json_object_get(record, "last_write_ns")));
    atomic_store(&drives->is_being_freed,
                 json_is_true(json_object_get(record, "is_being_freed")) || drive_state_read(view).has_moved_format);
}

static enum errc import_run(struct server *server, const json_t *earlier, struct error *e)
{
    DRIVE_VIEW(view, server->minio_source->drives);
    struct iam_archive archive = { .files = { NULL } };
    const json_int_t last_write_ns = (json_int_t)drive_view_last_write_ns(&view);
    json_auto_t *buckets = json_array();
    json_auto_t *record = json_pack("{s:s,s:i,s:I,s:i,s:[]}", "deployment", view.drives->deployment, "pools", (int)view.drives->pool_count,
                                    "last_write_ns", last_write_ns, "skipped_count", 0, "skipped");
    json_number_set(record, "began_ms", env_wall_ms(server->env));
    record_adopt(&view, server->minio_source->drives, record);
    const bool is_accepted = drives_check(&view, &archive, e) == ERRC_OK && disk_buckets_list(&view, buckets, e) == ERRC_OK &&
                             remote_add(server, e) == ERRC_OK && buckets_import(server, buckets, NULL, e) == ERRC_OK;
    const bool has_users = is_accepted && attempt_begin(server, earlier, last_write_ns, e) == ERRC_OK &&
                           dormant_users_disable(&view, &archive, record, e) == ERRC_OK &&
                           identities_import(server, &archive, record, e) == ERRC_OK;
    iam_archive_close(&archive);
    if (!has_users || buckets_import(server, buckets, record, e) != ERRC_OK) {
        return e->code;
    }
    tiers_note(&view, record);
    LOG_INFO(log_event("minio_import_started"), log_u64("buckets", json_array_size(buckets)), log_u64("drives", view.drives->drive_count),
             log_u64("missing", view.missing_count));
    return json_setting_put(&server->context, SETTING_MINIO_DRIVES, json_incref(record), e);
}

static uint64_t record_number(const json_t *record, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(record, name));
}

/* Users and settings are imported once, so what MinIO has revoked since would work again, and old bytes would be served for new ones. */
static enum errc later_writes_check(struct server *server, const struct drive_view *view, json_t *record, struct error *e)
{
    const uint64_t last_write_ns = drive_state_read(view).last_write_ns;
    if (!disk_freeing_wrote_since(last_write_ns, disk_freeing_recorded_write_ns(record), record_number(record, "began_ms"))) {
        return ERRC_OK;
    }
    if (!server->options.accepts_minio_writes) {
        return error_set(e, ERRC_CONFLICT,
                         "MinIO has run since the import began, or its files were copied without their times. Users and objects may be "
                         "outdated: read docs/reference/from-minio.md, and start once with --accept-minio-writes");
    }
    json_number_set(record, "accepted_write_ns", last_write_ns);
    return json_setting_put(&server->context, SETTING_MINIO_DRIVES, json_incref(record), e);
}

enum errc server_step_minio_import(struct server *server, struct error *e)
{
    if (!minio_layout_applies(server->options.dirs, server->options.dir_count)) {
        return ERRC_OK;
    }
    json_auto_t *record = json_setting_get(&server->context, SETTING_MINIO_DRIVES, e);
    if (record == NULL) {
        return e->code;
    }
    const char *deployment = json_string_value(json_object_get(record, "deployment"));
    if (server->minio_source == NULL) {
        return deployment != NULL ? ERRC_OK : error_set(e, ERRC_UNAVAILABLE, "MinIO's drives have not been imported, and cannot be read");
    }
    if (deployment != NULL && strcmp(deployment, server->minio_source->drives->deployment) != 0) {
        LOG_WARN(log_event("minio_drives_unreadable"), log_text("error", "they belong to another MinIO than the one that was imported"));
        server_minio_drives_close(server);
        return ERRC_OK;
    }
    if (json_integer_value(json_object_get(record, "pools")) > server->minio_source->drives->pool_count) {
        /* Only its own drives describe a pool, so its keys would pass for absent. */
        LOG_WARN(log_event("minio_drives_unreadable"), log_text("error", "all drives of a pool are missing: mount them, and restart"));
        server_minio_drives_close(server);
        return ERRC_OK;
    }
    DRIVE_VIEW(view, server->minio_source->drives);
    record_adopt(&view, server->minio_source->drives, record);
    remote_pool_attach(server->context.sources, &server->minio_source->local);
    return deployment != NULL ? later_writes_check(server, &view, record, e) : import_run(server, record, e);
}
