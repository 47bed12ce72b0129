#include "tools/cli/objects/removal.h"

#include "common/base/amount_text.h"
#include "common/base/mem.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "tools/cli/objects/dialog.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#define BATCH_KEYS_MAX  1000
#define BATCH_BYTES_MAX (512u << 10)
#define LIST_PROBLEM    "cannot keep the list of keys in a temporary file (set TMPDIR)"

struct batch {
    char bucket[S3_BUCKET_BYTES_MAX + 1];
    struct enc body;
    unsigned key_count;
};

/* tmpfile() would ignore TMPDIR. */
static FILE *list_create(void)
{
    const char *folder = getenv("TMPDIR");
    char *path = mem_format("%s/cairn-XXXXXX", folder != NULL && folder[0] != '\0' ? folder : P_tmpdir);
    const int fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0) {
        (void)unlink(path);
    }
    mem_free(path);
    return fd >= 0 ? fdopen(fd, "w+") : NULL;
}

enum errc removal_add(void *data, const struct listed_entry *entry, struct error *e)
{
    struct removal *removal = data;
    const char *version_id = entry->version_id != NULL ? entry->version_id : "";
    if (removal->list == NULL) {
        removal->list = list_create();
    }
    if (removal->list == NULL ||
        fprintf(removal->list, "%s%c%s%c%s%c", removal->url->bucket, '\0', entry->key, '\0', version_id, '\0') < 0) {
        return error_set_sys(e, errno, LIST_PROBLEM);
    }
    removal->listed_count++;
    removal->listed_bytes += entry->size_bytes;
    return ERRC_OK;
}

char *removal_describe(const struct removal *removal)
{
    char amount[AMOUNT_TEXT_BYTES];
    return mem_format("%" PRIu64 " %s%s (%s)", removal->listed_count, removal->has_versions ? "object version" : "object",
                      dialog_plural(removal->listed_count), amount_text_size(removal->listed_bytes, amount));
}

enum errc removal_run_one(struct removal *removal, struct s3_session *session, const struct removal_key *key, struct error *e)
{
    const char *version_id = key->version_id;
    struct s3_call request;
    s3_call_init(&request, "DELETE", slice_str(key->bucket), slice_str(key->key));
    if (version_id[0] != '\0') {
        s3_call_param(&request, "versionId", slice_str(version_id));
    }
    const enum errc rc = s3_session_run(session, &request, e);
    if (rc == ERRC_OK) {
        removal->removed_count++;
        removal->marked_count += version_id[0] == '\0' && slice_equal_str(s3_call_answer_header(&request, "x-amz-delete-marker"), "true");
    } else {
        removal->failed_count++;
    }
    s3_call_end(&request);
    return rc;
}

static void results_count(struct removal *removal, const char *bucket, const struct s3_xml_node *results)
{
    for (const struct s3_xml_node *node = s3_xml_child(results, "Deleted"); node != NULL; node = s3_xml_again(node)) {
        removal->removed_count++;
        removal->marked_count += !removal->has_versions && slice_equal_str(s3_xml_child_text(node, "DeleteMarker"), "true");
    }
    for (const struct s3_xml_node *node = s3_xml_child(results, "Error"); node != NULL; node = s3_xml_again(node)) {
        const struct slice key = s3_xml_child_text(node, "Key"), message = s3_xml_child_text(node, "Message");
        dialog_say("s3://%s/%.*s: %.*s", bucket, (int)key.len, (const char *)key.data, (int)message.len, (const char *)message.data);
    }
}

static enum errc batch_send(struct removal *removal, struct s3_session *session, struct batch *batch, struct error *e)
{
    struct s3_call request;
    struct s3_xml_node *results;
    uint8_t md5[MD5_BYTES];
    s3_xml_close(&batch->body, "Delete");
    digest_once(DIGEST_MD5, batch->body.data, batch->body.len, md5);
    s3_call_for_setting(&request, "POST", batch->bucket, "delete");
    s3_call_md5(&request, md5);
    request.body = enc_slice(&batch->body);
    const enum errc rc = s3_session_run_xml(session, &request, "DeleteResult", &results, e);
    results_count(removal, batch->bucket, results);
    s3_call_end(&request);
    enc_reset(&batch->body);
    batch->key_count = 0;
    return rc;
}

static void batch_add(struct batch *batch, const struct removal_key *key)
{
    if (batch->key_count++ == 0) {
        (void)snprintf(batch->bucket, sizeof(batch->bucket), "%s", key->bucket);
        s3_xml_root(&batch->body, "Delete");
    }
    s3_xml_open(&batch->body, "Object");
    s3_xml_element_str(&batch->body, "Key", key->key);
    if (key->version_id[0] != '\0') {
        s3_xml_element_str(&batch->body, "VersionId", key->version_id);
    }
    s3_xml_close(&batch->body, "Object");
}

static enum errc key_remove(struct removal *removal, struct s3_session *session, struct batch *batch, const struct removal_key *key,
                            struct error *e)
{
    if (batch->key_count > 0 && strcmp(batch->bucket, key->bucket) != 0 && batch_send(removal, session, batch, e) != ERRC_OK) {
        return e->code;
    }
    if (object_key_fits_xml(key->key)) {
        batch_add(batch, key);
        const bool is_full = batch->key_count == BATCH_KEYS_MAX || batch->body.len >= BATCH_BYTES_MAX;
        return is_full ? batch_send(removal, session, batch, e) : ERRC_OK;
    }
    if (removal_run_one(removal, session, key, e) == ERRC_DENIED) {
        dialog_say("s3://%s/%s: %s", key->bucket, key->key, e->text);
        error_clear(e);
    }
    return e->code;
}

struct list_field {
    char *text;
    size_t capacity;
};

static bool field_read(FILE *list, struct list_field *field)
{
    // NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): the list is created before the first key is counted
    return getdelim(&field->text, &field->capacity, '\0', list) >= 0;
}

static enum errc list_remove(struct removal *removal, struct s3_session *session, struct error *e)
{
    struct batch batch = { .key_count = 0 };
    struct list_field bucket = { .text = NULL }, key = { .text = NULL }, version_id = { .text = NULL };
    enum errc rc = ERRC_OK;
    for (uint64_t i = 0; i < removal->listed_count && rc == ERRC_OK; i++) {
        if (field_read(removal->list, &bucket) && field_read(removal->list, &key) && field_read(removal->list, &version_id)) {
            rc = key_remove(removal, session, &batch, &(struct removal_key){ bucket.text, key.text, version_id.text }, e);
        } else {
            rc = error_set_sys(e, errno, LIST_PROBLEM);
        }
    }
    if (rc == ERRC_OK && batch.key_count > 0) {
        rc = batch_send(removal, session, &batch, e);
    }
    enc_free(&batch.body);
    free(bucket.text);
    free(key.text);
    free(version_id.text);
    return rc;
}

enum errc removal_run(struct removal *removal, struct s3_session *session, struct error *e)
{
    if (removal->list != NULL && (fflush(removal->list) != 0 || fseek(removal->list, 0, SEEK_SET) != 0)) {
        return error_set_sys(e, errno, LIST_PROBLEM);
    }
    const enum errc rc = list_remove(removal, session, e);
    removal->failed_count = removal->listed_count - removal->removed_count;
    if (rc == ERRC_OK && removal->failed_count > 0) {
        return error_set(e, ERRC_DENIED, "%" PRIu64 " of %" PRIu64 " could not be removed", removal->failed_count, removal->listed_count);
    }
    return rc;
}

void removal_done(struct removal *removal)
{
    if (removal->list != NULL) {
        (void)fclose(removal->list);
    }
}
