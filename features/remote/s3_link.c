#include "features/remote/s3_link.h"

#include "common/base/assert.h"
#include "common/base/base64.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "features/remote/http/answer_text.h"
#include "features/remote/http/http_sign.h"
#include "gateway/s3/s3_uri.h"

#include <stdio.h>
#include <string.h>

#define ARENA_BYTES (16u << 20)
#define ANSWER_BYTES_MAX (8u << 20)
#define CONTINUE_BYTES_MIN (256u << 10) /* from here on a refusal spares the body */
#define STEP_MS            100
#define TIDY_MS            2000
#define TRICKLE_MS_MAX     3600000

struct s3_link {
    const struct s3_link_config *config;
    struct http_client *http;

    /* of the call under way */
    struct s3_call *call;
    uint64_t stoppable_ns;

    /* of a download */
    struct http_call download;
    char *download_url;  /* NULL: there is none */
    struct enc received; /* by one round of the HTTP client, which runs only when this is empty */
    bool is_delivered;
};

struct s3_link *s3_link_create(const struct s3_link_config *config)
{
    struct s3_link *link = mem_zalloc(sizeof(*link));
    struct http_route route = config->route;
    route.needs_http1 = true;
    link->config = config;
    link->http = http_client_create(&route);
    return link;
}

void s3_link_destroy(struct s3_link *link)
{
    if (link != NULL) {
        s3_link_download_end(link);
        enc_free(&link->received);
        http_client_destroy(link->http);
        mem_free(link);
    }
}

/* ---- a call ---- */

void s3_call_init(struct s3_call *call, const char *method, struct slice bucket, struct slice key)
{
    memset(call, 0, sizeof(*call));
    call->method = method;
    call->bucket_len = bucket.len;
    arena_init(&call->arena, ARENA_BYTES);
    enc_u8(&call->target, '/');
    enc_raw(&call->target, bucket.data, bucket.len);
    if (key.len > 0) {
        enc_u8(&call->target, '/');
        s3_uri_encode(&call->target, key, true);
    }
}

void s3_call_param(struct s3_call *call, const char *name, struct slice value)
{
    enc_format(&call->target, "%c%s=", memchr(call->target.data, '?', call->target.len) != NULL ? '&' : '?', name);
    s3_uri_encode(&call->target, value, false);
}

void s3_call_header(struct s3_call *call, const char *name, struct slice value)
{
    if (call->header_count++ < S3_CALL_HEADERS_MAX) {
        call->headers[call->header_count - 1] = (struct s3_header){ arena_copy(&call->arena, slice_str(name)),
                                                                    arena_copy(&call->arena, value) };
    }
}

void s3_call_end(struct s3_call *call)
{
    enc_free(&call->target);
    enc_free(&call->answer);
    enc_free(&call->answer_headers);
    arena_done(&call->arena);
}

void s3_call_md5(struct s3_call *call, const uint8_t md5[MD5_BYTES])
{
    char text[2 * MD5_BYTES];
    s3_call_header(call, "Content-MD5", slice_of(text, base64_encode(md5, MD5_BYTES, text)));
}

bool s3_call_has_header(const struct s3_call *call, const char *name_prefix)
{
    for (size_t i = 0; i < call->header_count && i < S3_CALL_HEADERS_MAX; i++) {
        if (s3_name_starts(call->headers[i].name, name_prefix)) {
            return true;
        }
    }
    return false;
}

struct slice s3_call_answer_header(const struct s3_call *call, const char *name)
{
    return answer_header(enc_slice(&call->answer_headers), name);
}

struct slice s3_call_answer_text(const struct s3_call *call, const char *element)
{
    return answer_element(enc_slice(&call->answer), element);
}

bool s3_call_has_code(const struct s3_call *call, const char *code)
{
    return slice_equal_str(s3_call_answer_text(call, "Code"), code);
}

bool s3_call_succeeded(const struct s3_call *call)
{
    return call->status / 100 == 2 && s3_call_answer_text(call, "Code").len == 0;
}

/* ---- running it ---- */

static size_t body_read(void *data, uint8_t *bytes, size_t most)
{
    const struct s3_link *link = data;
    return link->call->read(link->call->data, bytes, most);
}

static bool body_rewind(void *data)
{
    const struct s3_link *link = data;
    return link->call->rewind(link->call->data);
}

static bool body_take(void *data, struct slice bytes)
{
    const struct s3_link *link = data;
    return link->call->on_body(link->call->data, bytes);
}

static bool link_should_stop(void *data)
{
    const struct s3_link *link = data;
    const atomic_bool *stops = link->config->stops, *cancels = link->config->cancels;
    const bool is_asked = (stops != NULL && atomic_load(stops)) || (cancels != NULL && atomic_load(cancels));
    return is_asked && env_now_ns(env_real()) >= link->stoppable_ns;
}

static char *url_make(const struct s3_link_config *config, const struct s3_call *call)
{
    const char *target = (const char *)call->target.data;
    /* A wildcard certificate does not cover a name with dots. */
    const bool fits_host =
        call->bucket_len > 0 && (strncmp(config->endpoint, "https:", 6) != 0 || memchr(target + 1, '.', call->bucket_len) == NULL);
    if (!config->uses_virtual_hosts || !fits_host) {
        return mem_format("%s%.*s", config->endpoint, (int)call->target.len, target);
    }
    const char *host = strstr(config->endpoint, "://") + 3;
    size_t rest = 1 + call->bucket_len;
    if (rest < call->target.len && target[rest] == '/') {
        rest++;
    }
    return mem_format("%.*s%.*s.%s/%.*s", (int)(host - config->endpoint), config->endpoint, (int)call->bucket_len, target + 1, host,
                      (int)(call->target.len - rest), target + rest);
}

/* S3 may send its 200 before it knows the outcome, and a web server in the wrong place sends one for anything. */
static enum errc result_check(const struct s3_call *call, struct error *e)
{
    if (call->result_element != NULL && s3_call_answer_text(call, call->result_element).len == 0) {
        return error_set(e, ERRC_CORRUPT, "it answers %ld without a result (no element %s)", call->status, call->result_element);
    }
    if (call->result_header != NULL && s3_call_answer_header(call, call->result_header).len == 0) {
        return error_set(e, ERRC_CORRUPT, "it answers %ld without a result (no header %s)", call->status, call->result_header);
    }
    return ERRC_OK;
}

static enum errc answer_take(struct s3_call *call, const struct http_call *http, struct error *e)
{
    call->status = http->status;
    call->retry_after_ms = http->retry_after_ms;
    enc_reset(&call->answer);
    enc_reset(&call->answer_headers);
    enc_raw(&call->answer, http->answer.data, http->answer.len);
    enc_raw(&call->answer_headers, http->answer_headers.data, http->answer_headers.len);
    if (http->outcome == HTTP_CALL_CANCELED) {
        return error_set(e, ERRC_CANCELED, "%s", http->problem);
    }
    if (http->outcome == HTTP_CALL_UNSENDABLE) {
        return error_set(e, ERRC_LIMIT, "%s", http->problem);
    }
    if (http->outcome != HTTP_CALL_ANSWERED && http->outcome != HTTP_CALL_RUNNING &&
        call->status < 400) { /* a refusal may cut the body off */
        return error_set(e, ERRC_UNAVAILABLE, "%s", http->problem);
    }
    return s3_call_succeeded(call) ? result_check(call, e) : ERRC_OK;
}

static struct http_call http_call_make(struct s3_link *link, struct s3_call *call, const char *url)
{
    const struct s3_link_config *config = link->config;
    struct http_call http = {
        .method = call->method,
        .url = url,
        .body = call->body,
        .read_bytes = call->length,
        .expects_continue = call->length >= CONTINUE_BYTES_MIN,
        .keys = config->is_anonymous ? NULL : &config->keys,
        .service = "s3",
        .read_sha256 = call->read_sha256,
        .deadline_ns = call->may_trickle ? http_deadline_ns(TRICKLE_MS_MAX) : 0,
        .connect_ms = config->connect_ms,
        .stall_ms = config->timeout_ms,
        .may_trickle = call->may_trickle,
        .answer_bytes_max = ANSWER_BYTES_MAX,
        .retry = config->retry,
        .data = link,
        .read = call->read != NULL ? body_read : NULL,
        .rewind = call->rewind != NULL ? body_rewind : NULL,
        .on_body = call->on_body != NULL ? body_take : NULL,
        .should_stop = link_should_stop,
    };
    for (size_t i = 0; i < call->header_count; i++) {
        http_call_header_slices(&http, call->headers[i].name, call->headers[i].value);
    }
    http_call_header(&http, "x-amz-request-payer", config->pays_requests ? "requester" : NULL);
    link->call = call;
    link->stoppable_ns = call->outlasts_stop ? http_deadline_ns(TIDY_MS) : 0;
    return http;
}

enum errc s3_call_run(struct s3_link *link, struct s3_call *call, struct error *e)
{
    const struct s3_link_config *config = link->config;
    s3_link_download_end(link);
    if (strcmp(call->method, "PUT") == 0 && call->read == NULL && !s3_call_has_header(call, "content-md5")) {
        uint8_t md5[MD5_BYTES];
        digest_once(DIGEST_MD5, call->body.data, call->body.len, md5);
        s3_call_md5(call, md5);
    }
    if (call->header_count > S3_CALL_HEADERS_MAX) {
        return error_set(e, ERRC_LIMIT, "its request has too many headers");
    }
    char *url = url_make(config, call);
    struct http_call http = http_call_make(link, call, url);
    http_call_run(link->http, &http);
    const enum errc rc = answer_take(call, &http, e);
    http_call_end(&http);
    mem_free(url);
    return rc;
}

/* ---- downloads ---- */

/* libcurl delivers up to 100 of its buffers in one step, so a larger buffer than its default of 16 KiB would multiply this memory. */
static bool download_take(void *data, struct slice bytes)
{
    struct s3_link *link = data;
    enc_raw(&link->received, bytes.data, bytes.len);
    return true;
}

static bool download_is_waiting(const struct s3_link *link)
{
    return link->download.outcome == HTTP_CALL_RUNNING && link->received.len == 0;
}

static enum errc download_await(struct s3_link *link, struct error *e)
{
    while (download_is_waiting(link)) {
        if (link_should_stop(link)) {
            return error_set(e, ERRC_CANCELED, "the request was canceled");
        }
        http_client_work(link->http);
        if (download_is_waiting(link)) {
            http_client_wait(link->http, STEP_MS);
        }
    }
    return ERRC_OK;
}

enum errc s3_call_download(struct s3_link *link, struct s3_call *call, struct error *e)
{
    ASSERT(call->header_count <= S3_CALL_HEADERS_MAX && call->read == NULL && call->body.len == 0);
    s3_link_download_end(link);
    link->download_url = url_make(link->config, call);
    link->download = http_call_make(link, call, link->download_url);
    link->download.on_body = download_take;
    http_call_start(link->http, &link->download);
    const enum errc rc = download_await(link, e);
    return rc == ERRC_OK ? answer_take(call, &link->download, e) : rc;
}

enum errc s3_link_read(struct s3_link *link, struct slice *ret_bytes, struct error *e)
{
    ASSERT(link->download_url != NULL);
    if (link->is_delivered) {
        enc_reset(&link->received);
    }
    if (link->download.outcome == HTTP_CALL_RUNNING) {
        http_call_excuse(&link->download);
    }
    const enum errc rc = download_await(link, e);
    link->is_delivered = true;
    *ret_bytes = enc_slice(&link->received);
    if (rc == ERRC_OK && ret_bytes->len == 0 && link->download.outcome != HTTP_CALL_ANSWERED) {
        return error_set(e, ERRC_UNAVAILABLE, "%s", link->download.problem);
    }
    return rc;
}

void s3_link_download_end(struct s3_link *link)
{
    if (link->download_url != NULL) {
        http_call_end(&link->download);
        mem_free(link->download_url);
        link->download_url = NULL;
        link->is_delivered = false;
        enc_reset(&link->received);
    }
}

char *s3_call_presign(const struct s3_link *link, struct s3_call *call, uint32_t seconds, uint64_t wall_ms)
{
    const struct aws_keys *keys = &link->config->keys;
    if (keys->session_token != NULL && keys->session_token[0] != '\0') {
        s3_call_param(call, "X-Amz-Security-Token", slice_str(keys->session_token));
    }
    char *url = url_make(link->config, call);
    char *signed_url = http_presign(keys, call->method, url, seconds, wall_ms);
    mem_free(url);
    return signed_url;
}
