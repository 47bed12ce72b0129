/* `cairn bucket create`, `delete` and `versioning` */
#include "common/base/mem.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/removal.h"

/* ---- versioning ---- */

static enum errc versioning_put(struct s3_session *session, const char *bucket, const char *status, struct error *e)
{
    struct s3_call request;
    s3_call_for_setting(&request, "PUT", bucket, "versioning");
    request.body =
        slice_str(arena_format(&request.arena, "<VersioningConfiguration><Status>%s</Status></VersioningConfiguration>", status));
    const enum errc rc = s3_session_run(session, &request, e);
    s3_call_end(&request);
    return rc;
}

/* The states have the names that `cairn bucket list` shows. */
static enum errc versioning_get(struct s3_session *session, const char *bucket, const char **ret_state, struct error *e)
{
    struct s3_call request;
    struct s3_xml_node *root;
    s3_call_for_setting(&request, "GET", bucket, "versioning");
    const enum errc rc = s3_session_run_xml(session, &request, "VersioningConfiguration", &root, e);
    const struct slice status = s3_xml_child_text(root, "Status");
    *ret_state = "unset";
    if (status.len > 0) {
        *ret_state = slice_equal_str(status, "Enabled") ? "enabled" : "suspended";
    }
    s3_call_end(&request);
    return rc;
}

static void format_versioning(const json_t *json)
{
    const char *state = format_text(json, "versioning"), *bucket = format_text(json, "bucket");
    if (strcmp(state, "unset") == 0) {
        (void)printf("Versioning has never been enabled for the bucket %s.\n", bucket);
    } else {
        (void)printf("Versioning is %s for the bucket %s.%s\n", state, bucket,
                     strcmp(state, "suspended") == 0 ? " Existing versions are kept." : "");
    }
}

static enum errc versioning_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    const char *change = call->arguments[1];
    const bool enables = change != NULL && strcmp(change, "enable") == 0;
    const char *state = enables ? "enabled" : "suspended";
    struct object_url url;
    if (object_url_parse_bucket(call->arguments[0], &url, e) != ERRC_OK) {
        return e->code;
    }
    const enum errc rc = change != NULL ? versioning_put(session, url.bucket, enables ? "Enabled" : "Suspended", e)
                                        : versioning_get(session, url.bucket, &state, e);
    if (rc == ERRC_OK) {
        (void)admin_answer_print(call, json_pack("{s:s,s:s}", "bucket", url.bucket, "versioning", state), format_versioning);
    }
    return rc;
}

int bucket_versioning_command(const struct command_call *call)
{
    return s3_session_command(call, versioning_run);
}

/* ---- create ---- */

/* In us-east-1, CreateBucket succeeds for a bucket that the caller already owns, and resets its ACL. */
static enum errc absence_check(struct s3_session *session, const char *bucket, struct error *e)
{
    struct s3_call request;
    s3_call_for_setting(&request, "GET", bucket, "versioning");
    if (s3_session_run(session, &request, e) == ERRC_OK || s3_call_has_code(&request, "AccessDenied")) {
        error_clear(e);
        (void)error_set(e, ERRC_EXISTS, "the bucket '%s' already exists", bucket);
    } else if (s3_call_has_code(&request, "NoSuchBucket")) {
        error_clear(e);
    }
    s3_call_end(&request);
    return e->code;
}

static enum errc bucket_put(struct s3_session *session, const struct object_url *url, bool has_lock, struct error *e)
{
    struct s3_call request;
    struct enc body = ENC_INIT;
    s3_call_for(&request, "PUT", url);
    if (has_lock) {
        s3_call_header(&request, "x-amz-bucket-object-lock-enabled", slice_str("true"));
    }
    if (strcmp(session->region, "us-east-1") != 0) {
        s3_xml_root(&body, "CreateBucketConfiguration");
        s3_xml_element_str(&body, "LocationConstraint", session->region);
        s3_xml_close(&body, "CreateBucketConfiguration");
    }
    request.body = enc_slice(&body);
    const enum errc rc = s3_session_run(session, &request, e);
    s3_call_end(&request);
    enc_free(&body);
    return rc;
}

static void format_created(const json_t *json)
{
    (void)printf("Created the bucket %s%s%s.\n", format_text(json, "bucket"), format_flag(json, "versioning") ? " with versioning" : "",
                 format_flag(json, "object_lock") ? " and Object Lock" : "");
}

static enum errc create_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    const bool has_lock = command_has(call, "--object-lock"), has_versions = has_lock || command_has(call, "--versioning");
    struct object_url url;
    if (object_url_parse_bucket(call->arguments[0], &url, e) != ERRC_OK || absence_check(session, url.bucket, e) != ERRC_OK ||
        bucket_put(session, &url, has_lock, e) != ERRC_OK) {
        return e->code;
    }
    if (has_versions && !has_lock && versioning_put(session, url.bucket, "Enabled", e) != ERRC_OK) {
        return error_wrap(e, "the bucket was created, but without versioning");
    }
    json_t *result = json_pack("{s:s,s:b,s:b}", "bucket", url.bucket, "versioning", has_versions, "object_lock", has_lock);
    (void)admin_answer_print(call, result, format_created);
    return ERRC_OK;
}

int bucket_create_command(const struct command_call *call)
{
    return s3_session_command(call, create_run);
}

/* ---- delete ---- */

static enum errc content_refuse(void *data, const struct listed_entry *entry, struct error *e)
{
    const struct removal *removal = data;
    (void)entry;
    return error_set(e, ERRC_EXISTS, "the bucket '%s' still has objects, old versions or delete markers: --force removes them too",
                     removal->url->bucket);
}

static enum errc deletion_confirm(const struct command_call *call, struct s3_session *session, struct removal *removal, struct error *e)
{
    const struct object_listing listing = { removal->url, LISTING_TREE, true, command_has(call, "--force") ? removal_add : content_refuse,
                                            .data = removal };
    if (object_listing_run(session, &listing, e) != ERRC_OK) {
        return e->code;
    }
    char *amount = removal_describe(removal);
    char *what = mem_format("the bucket %s with %s, its settings and any unfinished uploads, permanently", removal->url->bucket, amount);
    const enum errc rc = dialog_confirm(call, what, e);
    mem_free(what);
    mem_free(amount);
    return rc;
}

/* EXISTS if only the bucket's contents are in the way. */
static enum errc deletion_request(struct s3_session *session, const struct object_url *url, struct error *e)
{
    struct s3_call request;
    s3_call_for(&request, "DELETE", url);
    if (s3_session_run(session, &request, e) != ERRC_OK && s3_call_has_code(&request, "BucketNotEmpty")) {
        e->code = ERRC_EXISTS;
    }
    s3_call_end(&request);
    return e->code;
}

/* It tries the bucket first, so that a bucket which may not be deleted keeps its contents. */
static enum errc deletion_run(struct s3_session *session, struct removal *removal, struct error *e)
{
    if (deletion_request(session, removal->url, e) != ERRC_EXISTS) {
        return e->code;
    }
    error_clear(e);
    return removal_run(removal, session, e) == ERRC_OK ? deletion_request(session, removal->url, e) : e->code;
}

static void format_deleted(const json_t *json)
{
    (void)printf("Deleted the bucket %s.\n", format_text(json, "bucket"));
}

static enum errc delete_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    struct object_url url;
    if (object_url_parse_bucket(call->arguments[0], &url, e) != ERRC_OK) {
        return e->code;
    }
    struct removal removal = { .url = &url, .has_versions = true };
    enum errc rc = deletion_confirm(call, session, &removal, e);
    if (rc == ERRC_OK) {
        rc = deletion_run(session, &removal, e);
    }
    removal_done(&removal);
    if (rc == ERRC_OK) {
        json_t *result = json_pack("{s:s,s:I}", "bucket", url.bucket, "removed", (json_int_t)removal.removed_count);
        (void)admin_answer_print(call, result, format_deleted);
    }
    return rc;
}

int bucket_delete_command(const struct command_call *call)
{
    return s3_session_command(call, delete_run);
}
