#include "tools/cli/objects/copy_headers.h"

#include "features/remote/remote_answer.h"
#include "gateway/s3/s3_uri.h"
#include "tools/cli/objects/multipart.h"
#include "tools/cli/objects/object_head.h"

static void headers_repeat(const struct s3_call *head, const char *const *names, struct s3_call *request)
{
    for (; *names != NULL; names++) {
        const struct slice value = s3_call_answer_header(head, *names);
        if (value.len > 0) {
            s3_call_header(request, *names, value);
        }
    }
}

enum errc copy_headers_metadata(const struct copy_options *options, const struct s3_call *head, struct s3_call *request, struct error *e)
{
    if (s3_call_answer_header(head, "x-amz-missing-meta").len > 0) {
        return error_set(e, ERRC_UNSUPPORTED, "some of its metadata cannot be sent in a header: use 'cairn batch copy'");
    }
    if (options->content_type != NULL) {
        s3_call_header(request, "Content-Type", slice_str(options->content_type));
    } else {
        headers_repeat(head, WORDS("Content-Type"), request);
    }
    headers_repeat(head, WORDS("Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Expires"), request);
    struct s3_header header;
    for (struct slice lines = enc_slice(&head->answer_headers); object_head_next_metadata(&lines, &header);) {
        s3_call_header(request, arena_strndup(&request->arena, header.name.data, header.name.len), header.value);
    }
    return ERRC_OK;
}

static void tags_attach(json_t *tags, struct s3_call *request)
{
    struct enc text = ENC_INIT;
    const char *key;
    json_t *value;
    json_object_foreach(tags, key, value)
    {
        enc_format(&text, "%s", text.len > 0 ? "&" : "");
        s3_uri_encode(&text, slice_str(key), false);
        enc_u8(&text, '=');
        s3_uri_encode(&text, slice_str(json_string_value(value)), false);
    }
    if (text.len > 0) {
        s3_call_header(request, "x-amz-tagging", enc_slice(&text));
    }
    enc_free(&text);
}

/* A caller who may not read the tags is not told whether there are any. */
enum errc copy_headers_tags(struct copy_item *item, struct s3_session *session, const struct object_url *source, struct s3_call *request,
                            struct error *e)
{
    const struct copy_options *options = &item->batch->options;
    json_auto_t *tags = json_object();
    if (object_tags_read(session, source, options->version_id, tags, e) == ERRC_DENIED && !options->is_move) {
        copy_batch_warn(item->batch, item->name, "you may not read its tags, so the copy has none");
        error_clear(e);
    }
    tags_attach(tags, request);
    return e->code;
}

/* Whoever may write can begin an upload and see how it would be encrypted. Few may call GetBucketEncryption. */
static enum errc default_learn(struct copy_item *item, struct s3_session *session, const struct object_url *destination, struct error *e)
{
    struct multipart probe = { .item = item, .url = destination };
    struct s3_call request;
    multipart_create_init(&probe, &request);
    if (s3_session_run_to_end(session, &request, e) == ERRC_OK) {
        const struct slice id = s3_call_answer_text(&request, "UploadId");
        const bool is_kms = s3_call_answer_header(&request, SSE_HEADER_KEY).len > 0;
        item->batch->default_encryption = is_kms ? COPY_DEFAULT_KMS : COPY_DEFAULT_OTHER;
        probe.id = arena_strndup(&request.arena, id.data, id.len);
        multipart_abort(&probe, session);
    } else if (e->code == ERRC_DENIED) { /* a policy may demand the very headers that the source's encryption supplies */
        error_clear(e);
    }
    s3_call_end(&request);
    return e->code;
}

enum errc copy_headers_encryption(struct copy_item *item, struct s3_session *session, const struct object_url *destination,
                                  const struct s3_call *head, struct s3_call *request, struct error *e)
{
    struct copy_batch *batch = item->batch;
    if (batch->options.uses_default_encryption || s3_call_answer_header(head, SSE_HEADER_MODE).len == 0) {
        return ERRC_OK;
    }
    if (batch->default_encryption == COPY_DEFAULT_UNKNOWN && default_learn(item, session, destination, e) != ERRC_OK) {
        return e->code;
    }
    if (batch->default_encryption != COPY_DEFAULT_KMS) {
        headers_repeat(head, WORDS(SSE_HEADER_MODE, SSE_HEADER_KEY, SSE_HEADER_BUCKET_KEY), request);
    }
    return ERRC_OK;
}
