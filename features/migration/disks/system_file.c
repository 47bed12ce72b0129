#include "features/migration/disks/system_file.h"

#include "common/base/mem.h"
#include "features/migration/disks/disk_object.h"
#include "features/migration/disks/message_pack.h"

#define RECORD_HEAD_BYTES 4 /* a format and its version, before the MessagePack */

static enum errc bytes_read(const struct drive_view *view, const struct disk_key *key, struct enc *ret_bytes, struct error *e)
{
    struct disk_object object;
    struct slice bytes = SLICE_EMPTY;
    enum errc rc = ERRC_OK;
    disk_object_open(&object, view, key, &key->versions[0]);
    if (object.obstacle != NULL || object.size > SYSTEM_FILE_BYTES_MAX) {
        rc = error_set(e, ERRC_FORMAT, "it is too large, or stored in an unknown way");
    } else {
        disk_object_seek(&object, 0, object.size);
    }
    while (rc == ERRC_OK && (rc = disk_object_read(&object, &bytes, e)) == ERRC_OK && bytes.len > 0) {
        enc_raw(ret_bytes, bytes.data, bytes.len);
    }
    disk_object_end(&object);
    return rc;
}

static enum errc failure_name(struct slice path, enum errc rc, const char *cause, struct error *e)
{
    return error_set(e, rc, "MinIO's file '%.*s' cannot be read, because %s", (int)path.len, (const char *)path.data, cause);
}

enum errc system_file_read(const struct drive_view *view, struct slice path, struct enc *ret_bytes, struct error *e)
{
    DISK_KEY(key);
    struct error cause = ERROR_INIT;
    enc_reset(ret_bytes);
    enum errc rc = disk_key_read(view, slice_str(MINIO_SYSTEM_FOLDER), path, NULL, &key, &cause);
    if (rc == ERRC_OK && (key.version_count == 0 || key.versions[0].version.is_marker)) {
        return ERRC_NOT_FOUND;
    }
    if (rc == ERRC_OK) {
        rc = bytes_read(view, &key, ret_bytes, &cause);
    }
    return rc == ERRC_OK ? rc : failure_name(path, rc, cause.text, e);
}

static json_t *object_parse(struct enc *text)
{
    json_t *json = text->len > 0 ? json_loadb((const char *)text->data, text->len, 0, NULL) : NULL;
    if (json_is_object(json)) {
        return json;
    }
    json_decref(json);
    return NULL;
}

static void secret_free(struct enc *text)
{
    if (text->len > 0) {
        mem_wipe(text->data, text->len);
    }
    enc_free(text);
}

enum errc system_file_json(const struct drive_view *view, struct slice path, json_t **ret_json, struct error *e)
{
    const struct minio_drives *drives = view->drives;
    struct enc stored = ENC_INIT, opened = ENC_INIT;
    const enum errc rc = system_file_read(view, path, &stored, e);
    *ret_json = rc == ERRC_OK ? object_parse(&stored) : NULL;
    if (rc == ERRC_OK && *ret_json == NULL && drives->has_master_key &&
        minio_crypto_config_open(drives->master_key, path, enc_slice(&stored), &opened)) {
        *ret_json = object_parse(&opened);
    }
    secret_free(&stored);
    secret_free(&opened);
    if (rc != ERRC_OK || *ret_json != NULL) {
        return rc;
    }
    return failure_name(path, ERRC_FORMAT,
                        "it is encrypted. Set MINIO_KMS_SECRET_KEY as it was for MinIO. If MinIO used KES, run it beside an empty Cairn, "
                        "and use 'cairn migrate'",
                        e);
}

/* Finds a member of a record. `ret_value` is empty if either is missing, and borrows `bytes`. */
static enum errc member_read(const struct drive_view *view, struct slice path, const char *member, struct enc *bytes, struct dec *ret_value,
                             struct error *e)
{
    *ret_value = dec_of(SLICE_EMPTY);
    const enum errc rc = system_file_read(view, path, bytes, e);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    struct dec record = dec_of(enc_slice(bytes));
    const bool is_known = slice_equal(dec_raw(&record, RECORD_HEAD_BYTES), slice_of("\1\0\1\0", RECORD_HEAD_BYTES));
    *ret_value = message_pack_member(&record, member);
    return is_known && !record.failed ? ERRC_OK : failure_name(path, ERRC_FORMAT, "it has a format that Cairn does not know", e);
}

enum errc system_file_bucket_setting(const struct drive_view *view, struct slice bucket, const char *member, struct enc *ret_text,
                                     struct error *e)
{
    struct enc path = ENC_INIT, bytes = ENC_INIT;
    struct dec value;
    enc_format(&path, "buckets/%.*s/.metadata.bin", (int)bucket.len, (const char *)bucket.data);
    enum errc rc = member_read(view, enc_slice(&path), member, &bytes, &value, e);
    if (rc == ERRC_OK && value.len > 0) {
        const struct slice text = message_pack_bytes(&value);
        enc_raw(ret_text, text.data, text.len);
        rc = value.failed ? failure_name(enc_slice(&path), ERRC_FORMAT, "it has a format that Cairn does not know", e) : ERRC_OK;
    }
    enc_free(&path);
    enc_free(&bytes);
    return rc;
}

enum errc system_file_pool_count(const struct drive_view *view, unsigned *ret_count, struct error *e)
{
    struct enc bytes = ENC_INIT;
    struct dec pools;
    const enum errc rc = member_read(view, slice_str("pool.bin"), "pls", &bytes, &pools, e);
    *ret_count = message_pack_array(&pools);
    enc_free(&bytes);
    return rc;
}
