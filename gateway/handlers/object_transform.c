#include "gateway/handlers/object_transform.h"

#include "gateway/request/object/object_record.h"
#include "gateway/s3/s3_uri.h"
#include "gateway/transform/transform_caller.h"

#define NAME_PARAM "transform"
#define ARN_PARAM "lambdaArn"
#define OWN_PARAMS "transform-" /* the function's */

struct transform_run {
    struct transform_source source;
    const struct transform *transform;
    struct transform_caller *caller;
    struct transform_call *call;  /* NULL: it has given all of its answer */
    enum transform_result result; /* should the request end now */
    struct timer timer;
    uint64_t given;               /* bytes of the object */
    uint64_t sent;                /* bytes of the answer, at the last check */
    bool reading;                 /* the reader's on_ready is due */
    bool writing;                 /* HTTP's on_written is due */
    struct http_part unsent;      /* of the answer, with its reference */
};

static void call_close(struct transform_run *run)
{
    if (run->call != NULL) {
        run->caller->close(run->call);
        run->call = NULL;
    }
    object_stream_close(run->source.stream);
}

static void run_cleanup(struct request *r)
{
    struct transform_run *run = r->state;
    timer_stop(r->executor, &run->timer);
    call_close(run);
    buffer_unref(run->unsent.buffer);
    r->gateway->transforms.results[run->result]++;
    r->gateway->transforms.active--;
}

/* With r->err, where it is not too late for that. */
static void run_fail(struct request *r, enum transform_result result)
{
    ((struct transform_run *)r->state)->result = result;
    (r->replied ? request_cut : request_fail)(r);
}

static const char *text_keep(struct request *r, const char *text)
{
    return text != NULL ? arena_strndup(&r->scratch, text, strlen(text)) : NULL;
}

static void call_failed(struct request *r, const struct transform_news *news)
{
    const struct slice name = ((struct transform_run *)r->state)->transform->name;
    r->err = *news->failure;
    r->err.message = text_keep(r, r->err.message); /* the call ends before a website has made its page */
    r->err.given_code = text_keep(r, r->err.given_code);
    if (news->story != NULL) {
        r->cause = arena_format(&r->scratch, "transform %.*s: %s", (int)name.len, (const char *)name.data, news->story);
    }
    run_fail(r, news->story != NULL ? TRANSFORM_FAILED : TRANSFORM_REFUSED);
}

/* ---- the object to the function ---- */

/* False: the request is over. */
static bool object_give(struct transform_run *run)
{
    struct object_stream *stream = run->source.stream;
    while (object_stream_is_open(stream) && !run->reading && run->caller->has_room(run->call)) {
        struct http_part piece;
        enum errc code = object_stream_next(stream, &piece.bytes, &piece.buffer);
        if (code == ERRC_WOULD_BLOCK) {
            run->reading = true;
        } else if (code != ERRC_OK) {
            object_stream_fail(stream, code);
            return false;
        } else if (piece.bytes.len == 0) {
            object_stream_close(stream); /* the function may take its time */
        } else {
            run->given += piece.bytes.len;
            run->caller->give(run->call, piece.bytes, piece.buffer);
        }
    }
    return true;
}

/* ---- its answer to the client ---- */

static void run_pump(void *data);

static void answer_start(struct request *r, const struct transform_run *run, const struct transform_head *head)
{
    static const struct meta_row no_row;
    const struct meta_object_reply *reply = run->source.reply;
    object_headers_write(r, &no_row, &(struct meta_body){ .headers = head->headers }, run->source.overrides);
    request_header_str(r, "Accept-Ranges", "none");
    if (reply->bucket.versioning != META_VERSIONING_UNSET) {
        request_header_version(r, "x-amz-version-id", &reply->row);
    }
    request_reply_start(r, 200, head->length == TRANSFORM_LENGTH_UNKNOWN ? (uint64_t)HTTP_LENGTH_UNKNOWN : head->length);
}

/* False: the request is over. */
static bool answer_take(struct request *r, struct transform_run *run)
{
    const struct transform_news news = run->caller->take(run->call);
    if (news.failure != NULL) {
        call_failed(r, &news);
        return false;
    }
    if (news.head != NULL && !r->replied && news.head->length == TRANSFORM_LENGTH_UNKNOWN && r->http->minor_version == 0) {
        (void)s3_fail(&r->err, S3_ERROR_INVALID_REQUEST,
                      "The function's response has no Content-Length, so the request must use HTTP/1.1."); /* sent now */
        run_fail(r, TRANSFORM_REFUSED);
        return false;
    }
    if (news.head != NULL && !r->replied) {
        answer_start(r, run, news.head);
    }
    if (news.bytes != NULL) {
        run->unsent = (struct http_part){ buffer_slice(news.bytes), news.bytes };
    }
    if (news.is_end) {
        call_close(run); /* before the last byte: the client's next request finds the place free */
    }
    return true;
}

static void on_written(void *data, struct http_request *http, enum errc code)
{
    struct request *r = data;
    (void)http;
    ((struct transform_run *)r->state)->writing = false;
    if (code == ERRC_OK) {
        run_pump(r);
    } else {
        request_cut(r);
    }
}

static void answer_send(struct request *r, struct transform_run *run)
{
    size_t bytes = request_rate_allow(r, run->unsent.bytes.len, run_pump, r);
    if (bytes == 0) {
        return;
    }
    run->writing = true;
    request_meter_progress(r);
    http_body_write(r->http, &(struct http_part){ slice_of(run->unsent.bytes.data, bytes), run->unsent.buffer }, 1, on_written, r);
    run->unsent.bytes = slice_skip(run->unsent.bytes, bytes);
    if (run->unsent.bytes.len == 0) {
        buffer_unref(run->unsent.buffer);
        run->unsent.buffer = NULL;
    }
}

/* ---- both ---- */

/* Whatever has happened: moves all that can move. */
static void run_pump(void *data)
{
    struct request *r = data;
    struct transform_run *run = r->state;
    if (!object_give(run) || run->writing || (run->unsent.buffer == NULL && run->call != NULL && !answer_take(r, run))) {
        return;
    }
    if (run->unsent.buffer != NULL) {
        answer_send(r, run);
    } else if (run->call == NULL) {
        run->result = TRANSFORM_OK;
        request_finish(r);
    }
}

static void on_ready(void *data)
{
    ((struct transform_run *)((struct request *)data)->state)->reading = false;
    run_pump(data);
}

/* With nothing to write, a client that has left looks like one that has only ended its side. It must not keep its place. */
static bool client_has_left(struct request *r, struct transform_run *run)
{
    uint64_t sent = http_sent_bytes(r->http);
    bool waits_for_function = sent == run->sent && !run->writing && run->unsent.buffer == NULL;
    run->sent = sent;
    return request_gone(r) || (waits_for_function && http_client_has_ended(r->http));
}

/* A function that says nothing brings no news, and one that takes nothing keeps memory which other downloads may need. */
static void on_timer(struct task *task)
{
    struct transform_run *run = container_of(task, struct transform_run, timer.task);
    struct object_stream *stream = run->source.stream;
    struct request *r = stream->request;
    if (client_has_left(r, run)) {
        request_cut(r);
    } else if (object_stream_is_open(stream) && object_stream_hinders(stream, !run->reading, run->given)) {
        (void)s3_fail(&r->err, S3_ERROR_SLOW_DOWN, "The function is reading the object too slowly while the gateway is short of memory.");
        run_fail(r, TRANSFORM_BUSY);
    } else {
        timer_start(r->executor, &run->timer, OBJECT_STREAM_CHECK_MS);
    }
}

/* ---- the begin ---- */

static void context_add(struct enc *out, struct slice name, struct slice value)
{
    enc_raw(out, "&", out->len > 0);
    s3_uri_encode(out, name, false);
    enc_u8(out, '=');
    s3_uri_encode(out, value, true);
}

/* Never the client's signature: with that the function could ask in his name. */
static void context_write(struct request *r, const struct meta_object_reply *reply, struct enc *out)
{
    const struct principal *principal = r->auth.principal;
    context_add(out, slice_str("bucket"), r->s3.bucket);
    context_add(out, slice_str("key"), r->s3.key);
    context_add(out, slice_str("version"), request_version_text(r, &reply->row));
    context_add(out, slice_str("etag"), reply->row.etag);
    context_add(out, slice_str("principal"), principal->kind == PRINCIPAL_ANONYMOUS ? slice_str("anonymous") : principal->arn);
    for (size_t i = 0; i < r->s3.param_count; i++) {
        if (slice_starts(r->s3.params[i].name, slice_str(OWN_PARAMS))) {
            context_add(out, r->s3.params[i].name, r->s3.params[i].value);
        }
    }
}

static struct slice stored_header(const struct meta_body *body, const char *name)
{
    struct meta_pair pair;
    for (size_t at = 0; meta_pairs_next(body->headers, &at, &pair);) {
        if (slice_equal_str(pair.name, name)) {
            return pair.value;
        }
    }
    return SLICE_EMPTY;
}

static struct transform_call *call_begin(struct request *r, const struct transform_run *run)
{
    const struct meta_object_reply *reply = run->source.reply;
    struct enc context = ENC_INIT;
    context_write(r, reply, &context);
    const struct transform_order order = {
        .transform = run->transform,
        .id = r->id,
        .context = enc_slice(&context),
        .object_bytes = reply->row.size,
        .content_type = stored_header(&reply->body, "Content-Type"),
        .content_encoding = stored_header(&reply->body, "Content-Encoding"),
        .executor = r->executor,
        .on_news = run_pump,
        .data = r,
        .account = r->auth.principal->kind == PRINCIPAL_ANONYMOUS ? reply->bucket.owner : r->auth.principal->account.canonical_id,
    };
    struct transform_call *call = run->caller->begin(run->caller, &order);
    enc_free(&context);
    return call;
}

static void object_open(struct request *r, struct transform_run *run)
{
    const struct meta_object_reply *reply = run->source.reply;
    const struct meta_query more = { .type = META_QRY_EXTENTS, .bucket_id = reply->bucket.id, .key = r->s3.key, .has_version = true,
                                     .version = { .seq = reply->row.seq, .nonce = reply->row.nonce } };
    if (reply->inline_bytes.len > 0) {
        struct buffer *buffer = buffer_new(reply->inline_bytes.len);
        buffer->len = reply->inline_bytes.len;
        memcpy(buffer->data, reply->inline_bytes.data, buffer->len);
        run->caller->give(run->call, buffer_slice(buffer), buffer);
    } else if (reply->row.size > 0) {
        object_stream_open(run->source.stream, reply, &more, &(struct s3_range){ 0, reply->row.size }, on_ready, r);
    }
    object_stream_unpin(run->source.stream);
}

static void run_begin(struct request *r, const struct transform_source *source, const struct transform *transform)
{
    struct transform_run *run = request_zalloc(r, sizeof(*run));
    *run = (struct transform_run){ .source = *source, .transform = transform, .caller = request_config(r)->transform_caller,
                                   .result = TRANSFORM_ABANDONED, .timer.task.run = on_timer };
    r->state = run;
    r->cleanup = run_cleanup;
    r->gateway->transforms.active++;
    timer_start(r->executor, &run->timer, OBJECT_STREAM_CHECK_MS);
    run->call = call_begin(r, run);
    if (run->call == NULL) {
        (void)s3_fail(&r->err, S3_ERROR_SLOW_DOWN, "The function has reached its limit of concurrent requests.");
        run_fail(r, TRANSFORM_BUSY);
        return;
    }
    object_open(r, run);
    run_pump(r);
}

/* ---- which, and whether ---- */

bool object_transform_is_named(const struct request *r)
{
    return r->site == NULL && (s3_param_get(&r->s3, NAME_PARAM) != NULL || s3_param_get(&r->s3, ARN_PARAM) != NULL) &&
           r->auth.principal->kind != PRINCIPAL_ANONYMOUS; /* a CDN may pass such a parameter on; anybody could leave it out */
}

static enum s3_error name_read(struct request *r, struct slice *ret_name)
{
    const struct s3_param *plain = s3_param_get(&r->s3, NAME_PARAM), *param = plain != NULL ? plain : s3_param_get(&r->s3, ARN_PARAM);
    *ret_name = plain != NULL ? plain->value : transform_name_of_arn(param->value);
    if (ret_name->len == 0 || s3_param_count(&r->s3, NAME_PARAM) + s3_param_count(&r->s3, ARN_PARAM) > 1) {
        return s3_fail_argument(&r->err, "Name one function: transform=NAME, or lambdaArn=arn:minio:s3-object-lambda::NAME:webhook",
                                plain != NULL ? NAME_PARAM : ARN_PARAM, param->value);
    }
    return S3_ERROR_NONE;
}

/* name: empty where the request has none, and then there is a transform. */
static enum s3_error request_judge(struct request *r, const struct transform_source *source, const struct transform *transform,
                                   struct slice name)
{
    const struct meta_object_reply *reply = source->reply;
    if (transform == NULL) {
        return s3_fail(&r->err, S3_ERROR_LAMBDA_NOT_FOUND, "There is no transform of this name.");
    }
    if (name.len > 0 && !slice_equal(name, transform->name)) {
        return s3_fail(&r->err, S3_ERROR_ACCESS_DENIED, "The object is under a path that is bound to another transform.");
    }
    if (r->http->is_head || source->is_partial) {
        return s3_fail(&r->err, S3_ERROR_NOT_IMPLEMENTED,
                       "A transformed object must be read in full, with a GET that has no Range or partNumber.");
    }
    if (reply->row.size > transform->object_bytes_max) {
        (void)s3_fail(&r->err, S3_ERROR_ENTITY_TOO_LARGE, "The object exceeds the transform's size limit."); /* returned below */
        s3_error_add_number(&r->err, &r->scratch, "MaxSizeAllowed", transform->object_bytes_max);
        return r->err.code;
    }
    return reply->inline_bytes.len == 0 || reply->inline_bytes.len == reply->row.size
               ? S3_ERROR_NONE
               : s3_fail(&r->err, S3_ERROR_INTERNAL_ERROR, "The object's metadata record is missing its inline data.");
}

bool object_transform(struct request *r, const struct transform_source *source)
{
    struct slice name = SLICE_EMPTY;
    bool is_named = object_transform_is_named(r);
    if (!is_named && !atomic_load(&r->gateway->transforms.has_paths)) {
        return false;
    }
    if (is_named && name_read(r, &name) != S3_ERROR_NONE) {
        request_fail(r);
        return true;
    }
    const struct transform *transform = request_transform_find(r, r->s3.bucket, source->reply->bucket.owner, r->s3.key, name);
    if (transform == NULL && !is_named) {
        return false;
    }
    struct s3_conditions conditions = *source->conditions;
    conditions.has_if_none_match = conditions.has_modified_since = false; /* the same object need not give the same answer */
    if (request_judge(r, source, transform, name) != S3_ERROR_NONE) {
        request_fail(r);
    } else if (object_condition_read(r, &conditions, &source->reply->row) == S3_CONDITION_PASS && request_rate_download(r, 1)) {
        run_begin(r, source, transform);
    }
    return true;
}
