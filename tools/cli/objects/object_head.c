#include "tools/cli/objects/object_head.h"

#include "features/remote/remote_answer.h"
#include "gateway/s3/s3_meta.h"
#include "tools/cli/objects/object_listing.h"

static void request_init(struct s3_call *request, const char *method, const struct object_url *url, const char *version_id)
{
    s3_call_for(request, method, url);
    if (version_id != NULL) {
        s3_call_param(request, "versionId", slice_str(version_id));
    }
}

/* The answer to a HEAD has no body, so only a GET tells the cause. */
static void refusal_explain(struct s3_session *session, const struct object_url *url, const char *version_id, struct error *e)
{
    struct error cause = ERROR_INIT;
    struct s3_call request;
    request_init(&request, "GET", url, version_id);
    s3_call_header(&request, "Range", slice_str("bytes=0-0"));
    if (s3_session_run(session, &request, &cause) != ERRC_OK && request.status != 416) {
        *e = cause;
    }
    s3_call_end(&request);
}

static enum errc head_run(struct s3_session *session, const struct object_url *url, const char *version_id, struct s3_call *head,
                          struct error *e)
{
    request_init(head, "HEAD", url, version_id);
    s3_call_header(head, "x-amz-checksum-mode", slice_str("ENABLED"));
    head->result_header = "ETag";
    return s3_session_run(session, head, e);
}

enum errc object_head_read(struct s3_session *session, const struct object_url *url, const char *version_id, struct s3_call *head,
                           struct error *e)
{
    if (head_run(session, url, version_id, head, e) == ERRC_OK || head->status == 0) {
        return e->code;
    }
    char region[sizeof(session->region)];
    memcpy(region, session->region, sizeof(region));
    refusal_explain(session, url, version_id, e);
    if (strcmp(region, session->region) == 0) {
        return e->code;
    }
    s3_call_end(head); /* it was signed for another region than the GET has found */
    error_clear(e);
    if (head_run(session, url, version_id, head, e) != ERRC_OK) {
        refusal_explain(session, url, version_id, e);
    }
    return e->code;
}

enum errc object_tags_read(struct s3_session *session, const struct object_url *url, const char *version_id, json_t *tags, struct error *e)
{
    struct s3_call request;
    struct s3_xml_node *root;
    request_init(&request, "GET", url, version_id);
    s3_call_param(&request, "tagging", SLICE_EMPTY);
    const enum errc rc = s3_session_run_xml(session, &request, "Tagging", &root, e);
    for (const struct s3_xml_node *tag = s3_xml_child(s3_xml_child(root, "TagSet"), "Tag"); tag != NULL; tag = s3_xml_again(tag)) {
        const struct slice key = s3_xml_child_text(tag, "Key"), value = s3_xml_child_text(tag, "Value");
        (void)json_object_setn_new(tags, (const char *)key.data, key.len,
                                   json_stringn(value.len > 0 ? (const char *)value.data : "", value.len));
    }
    s3_call_end(&request);
    return rc == ERRC_OK ? rc : error_wrap(e, "cannot read its tags");
}

uint64_t object_head_bytes(const struct s3_call *head)
{
    uint64_t size_bytes = 0;
    return remote_answer_number(s3_call_answer_header(head, "Content-Length"), &size_bytes) ? size_bytes : 0;
}

bool object_head_next_metadata(struct slice *lines, struct s3_header *ret)
{
    while (lines->len > 0) {
        struct slice line = command_list_take(lines, '\n');
        if (s3_name_starts(line, "x-amz-meta-") || s3_name_starts(line, S3_MINIO_META_PREFIX)) {
            ret->name = command_list_take(&line, ':');
            ret->value = s3_xml_strip(line);
            return true;
        }
    }
    return false;
}

static enum errc first_entry_stop(void *data, const struct listed_entry *entry, struct error *e)
{
    (void)data;
    (void)entry;
    return error_set(e, ERRC_EXISTS, "the folder has keys");
}

bool object_name_is_folder(struct s3_session *session, const struct object_url *url)
{
    struct error e = ERROR_INIT;
    struct object_url folder = *url;
    object_url_make_folder(&folder);
    const struct object_listing listing = { .url = &folder, .scope = LISTING_FOLDER, .visit = first_entry_stop };
    return object_listing_run(session, &listing, &e) == ERRC_EXISTS;
}

void object_name_explain(struct s3_session *session, const struct object_url *url, const char *folder_advice, struct error *e)
{
    const struct error cause = *e;
    if (cause.code != ERRC_NOT_FOUND && cause.code != ERRC_DENIED) { /* who may list only some folders is not told what is missing */
        return;
    }
    error_clear(e);
    if (object_name_is_folder(session, url)) {
        (void)error_set(e, cause.code, "this is a folder: %s", folder_advice);
    } else {
        (void)error_set(e, cause.code, "%s%s", cause.text, object_key_wildcard_hint(url->key));
    }
}
