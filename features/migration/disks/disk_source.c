#include "features/migration/disks/disk_source.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "features/migration/disks/disk_freeing.h"
#include "features/migration/disks/disk_listing.h"
#include "features/migration/disks/drive_watch.h"
#include "features/migration/disks/key_removal.h"
#include "features/migration/disks/object_answer.h"
#include "features/migration/disks/system_file.h"

struct local_download {
    struct drive_view view;
    struct disk_key key;
    struct disk_object object;
    atomic_uint *reader_count;
};

/* ---- buckets ---- */

static const struct {
    const char *subresource, *member;
} stored_settings[] = {
    { "versioning", "VersioningConfigXML" },   { "object-lock", "ObjectLockConfigXML" },    { "policy", "PolicyConfigJSON" },
    { "tagging", "TaggingConfigXML" },         { "encryption", "EncryptionConfigXML" },     { "lifecycle", "LifecycleConfigXML" },
    { "replication", "ReplicationConfigXML" }, { "notification", "NotificationConfigXML" },
};

static void buckets_answer(const struct drive_view *view, struct s3_call *call)
{
    json_auto_t *names = json_array();
    struct error e = ERROR_INIT;
    if (disk_buckets_list(view, names, &e) != ERRC_OK) {
        disk_answer_failure(call, &e);
        return;
    }
    enc_format(&call->answer, "<ListAllMyBucketsResult><Buckets>");
    for (size_t i = 0; i < json_array_size(names); i++) {
        enc_format(&call->answer, "<Bucket><Name>%s</Name></Bucket>", json_string_value(json_array_get(names, i)));
    }
    enc_format(&call->answer, "</Buckets></ListAllMyBucketsResult>");
}

/* An empty answer says that the bucket has no such setting. One that cannot be read must not pass for a setting that Cairn refuses. */
static void setting_answer(const struct drive_view *view, struct slice bucket, const char *member, struct s3_call *call)
{
    struct error e = ERROR_INIT;
    if (system_file_bucket_setting(view, bucket, member, &call->answer, &e) != ERRC_OK) {
        disk_answer_refusal(call, 503, "ServiceUnavailable", e.text);
    }
}

static void bucket_answer(const struct drive_view *view, const struct disk_request *request)
{
    struct slice unused;
    FOR_EACH_OF (setting, stored_settings, sizeof(stored_settings) / sizeof(stored_settings[0])) {
        if (disk_request_param(request, setting->subresource, &unused)) {
            setting_answer(view, request->bucket, setting->member, request->call);
            return;
        }
    }
    if (request->query.len > 0) {
        disk_answer_refusal(request->call, 501, "NotImplemented", "MinIO has no such setting");
    }
}

/* Of MinIO's admin API, a migration needs only the quota. */
static void admin_answer(const struct drive_view *view, const struct disk_request *request)
{
    struct slice bucket;
    if (slice_equal_str(request->key, "admin/v3/get-bucket-quota") && disk_request_param(request, "bucket", &bucket)) {
        setting_answer(view, bucket, "QuotaConfigJSON", request->call);
    } else {
        disk_answer_refusal(request->call, 501, "NotImplemented", "MinIO's drives cannot answer this");
    }
}

/* ---- objects ---- */

/* Returns whether the object's bytes follow. */
static bool key_answer(struct local_download *download, const struct disk_request *request)
{
    struct slice id_text;
    uint8_t id[XL_UUID_BYTES];
    struct error e = ERROR_INIT;
    const bool names_version = disk_request_param(request, "versionId", &id_text);
    const bool may_exist = !names_version || xl_uuid_parse(id_text, id);
    if (may_exist &&
        disk_key_read(&download->view, request->bucket, request->key, names_version ? id : NULL, &download->key, &e) != ERRC_OK) {
        disk_answer_failure(request->call, &e);
        return false;
    }
    if (download->key.version_count == 0) {
        disk_answer_refusal(request->call, 404, names_version ? "NoSuchVersion" : "NoSuchKey", "MinIO's drives do not have it");
        return false;
    }
    const struct agreed_version *agreed = &download->key.versions[0];
    if (agreed->version.is_marker) {
        disk_answer_marker(request->call, &agreed->version, names_version);
        return false;
    }
    disk_object_open(&download->object, &download->view, &download->key, agreed);
    return disk_answer_object(request, &download->object);
}

static bool request_answer(struct local_download *download, const struct disk_request *request)
{
    struct error e = ERROR_INIT;
    if (request->bucket.len == 0) {
        buckets_answer(&download->view, request->call);
    } else if (request->call->bucket_len == 0) {
        admin_answer(&download->view, request);
    } else if (disk_bucket_find(&download->view, request->bucket, &e) != ERRC_OK) {
        disk_answer_refusal(request->call, e.code == ERRC_NOT_FOUND ? 404 : 503, e.code == ERRC_NOT_FOUND ? "NoSuchBucket" : "Unavailable",
                            e.text);
    } else if (request->key.len == 0) {
        bucket_answer(&download->view, request);
    } else {
        return key_answer(download, request);
    }
    return false;
}

static void download_end(struct local_download *download)
{
    disk_object_end(&download->object);
    disk_key_end(&download->key);
    drive_view_close(&download->view);
    (void)atomic_fetch_sub(download->reader_count, 1);
    mem_free(download);
}

static struct minio_drives *drives_of(const struct local_source *local)
{
    return ((const struct disk_source *)(const void *)local)->drives;
}

static void on_call(const struct local_source *local, struct s3_call *call, struct local_download **ret_download)
{
    struct disk_request request;
    call->status = 200;
    enc_reset(&call->answer);
    enc_reset(&call->answer_headers);
    enc_format(&call->answer_headers, "Server: MinIO\n");
    if (!disk_request_parse(call, &request)) {
        disk_answer_refusal(call, 501, "NotImplemented", "MinIO's drives can only be the source of a migration");
        return;
    }
    struct local_download *download = mem_zalloc(sizeof(*download));
    download->reader_count = &drives_of(local)->reader_counts[key_removal_reader_slot(request.bucket, request.key)];
    (void)atomic_fetch_add(download->reader_count, 1);
    drive_view_open(drives_of(local), &download->view);
    if (request_answer(download, &request)) {
        *ret_download = download;
    } else {
        download_end(download);
    }
}

static enum errc on_list(const struct local_source *local, const struct remote_listing *listing, bool is_job, struct arena *arena,
                         struct remote_page *ret, struct error *e)
{
    DRIVE_VIEW(view, drives_of(local));
    return disk_listing_read(&view, listing, is_job, arena, ret, e);
}

static enum errc on_read(struct local_download *download, struct slice *ret_bytes, struct error *e)
{
    return disk_object_read(&download->object, ret_bytes, e);
}

static bool on_is_being_freed(const struct local_source *local)
{
    return atomic_load(&drives_of(local)->is_being_freed);
}

static enum errc on_freeing_check(const struct local_source *local, struct error *e)
{
    DRIVE_VIEW(view, drives_of(local));
    return disk_freeing_check(&view, e);
}

static enum errc on_key_free(const struct local_source *local, const struct local_freeing *freeing, struct error *e)
{
    DRIVE_VIEW(view, drives_of(local));
    return disk_freeing_run(&view, freeing, e);
}

void disk_source_end(struct disk_source *source)
{
    drive_watch_destroy(source->watch);
}

void disk_source_init(struct disk_source *source, struct minio_drives *drives)
{
    *source = (struct disk_source){ .local = { .answer = on_call,
                                               .list = on_list,
                                               .read = on_read,
                                               .download_end = download_end,
                                               .is_being_freed = on_is_being_freed,
                                               .freeing_check = on_freeing_check,
                                               .key_free = on_key_free },
                                    .drives = drives,
                                    .watch = drive_watch_create(drives) };
}
