#include "remote/s3_link.h"

#include "common/base/digest.h"
#include "common/base/env.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "gateway/auth/auth_signer.h"
#include "gateway/s3/s3_uri.h"

#include <curl/curl.h>
#include <stdio.h>
#include <string.h>

#define ARENA_BYTES (16u << 20)
#define ANSWER_BYTES_MAX (8u << 20)
#define UPLOAD_BUFFER_BYTES (256L << 10)
#define NS_PER_MS UINT64_C(1000000)
#define TIDY_NS (2000 * NS_PER_MS)

struct s3_link {
    const struct s3_link_config *config;
    CURL *curl;
    char problem[CURL_ERROR_SIZE];

    /* of the call under way */
    struct s3_call *call;
    struct slice unsent;
    uint64_t moved_ns;
    const char *why;  /* it was ended here; NULL: not */
    bool is_canceled;
};

struct s3_link *s3_link_create(const struct s3_link_config *config)
{
    struct s3_link *link = mem_zalloc(sizeof(*link));
    link->config = config;
    link->curl = curl_easy_init();
    return link;
}

void s3_link_destroy(struct s3_link *link)
{
    if (link != NULL) {
        curl_easy_cleanup(link->curl);
        mem_free(link);
    }
}

/* ---- a call ---- */

void s3_call_init(struct s3_call *call, const char *method, struct slice bucket, struct slice key)
{
    memset(call, 0, sizeof(*call));
    call->method = method;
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

struct slice s3_call_answer_header(const struct s3_call *call, const char *name)
{
    for (struct dec dec = dec_of(enc_slice(&call->answer_headers)); dec_left(&dec) > 0;) {
        struct slice line = dec_bytes(&dec);
        size_t at = strlen(name);
        if (line.len > at && line.data[at] == ':' && s3_name_starts(line, name)) {
            for (at++; at < line.len && line.data[at] == ' '; at++) {
            }
            return slice_skip(line, at);
        }
    }
    return SLICE_EMPTY;
}

struct slice s3_call_answer_text(const struct s3_call *call, const char *element)
{
    char tag[64];
    size_t len = (size_t)snprintf(tag, sizeof(tag), "<%s>", element);
    const uint8_t *first = call->answer.len > 0 ? memmem(call->answer.data, call->answer.len, tag, len) : NULL;
    struct slice rest = first != NULL ? slice_skip(enc_slice(&call->answer), (size_t)(first - call->answer.data) + len) : SLICE_EMPTY;
    const uint8_t *end = rest.len > 0 ? memchr(rest.data, '<', rest.len) : NULL;
    return end != NULL ? slice_of(rest.data, (size_t)(end - rest.data)) : SLICE_EMPTY;
}

/* ---- libcurl's callbacks ---- */

static size_t body_read(char *bytes, size_t size, size_t count, void *data)
{
    struct s3_link *link = data;
    size_t len = size * count < link->unsent.len ? size * count : link->unsent.len;
    if (link->call->read != NULL) {
        len = link->call->read(link->call->data, (uint8_t *)bytes, size * count);
        link->is_canceled = len == 0;
    } else if (len > 0) {
        memcpy(bytes, link->unsent.data, len);
        link->unsent = slice_skip(link->unsent, len);
    }
    link->moved_ns = env_now_ns(env_real());
    return link->is_canceled ? CURL_READFUNC_ABORT : len;
}

/* A connection that was closed while it was idle is made anew, and the body is asked for again. */
static int body_seek(void *data, curl_off_t offset, int origin)
{
    struct s3_link *link = data;
    link->unsent = link->call->body;
    return link->call->read == NULL && offset == 0 && origin == SEEK_SET ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_CANTSEEK;
}

static bool answer_fits(struct s3_link *link)
{
    link->moved_ns = env_now_ns(env_real());
    link->why = link->call->answer.len + link->call->answer_headers.len > ANSWER_BYTES_MAX ? "its answer does not end" : NULL;
    return link->why == NULL;
}

static size_t answer_take(char *bytes, size_t size, size_t count, void *data)
{
    struct s3_link *link = data;
    enc_raw(&link->call->answer, bytes, size * count);
    return answer_fits(link) ? size * count : 0;
}

static size_t header_take(char *bytes, size_t size, size_t count, void *data)
{
    struct s3_link *link = data;
    size_t len = size * count;
    while (len > 0 && (bytes[len - 1] == '\n' || bytes[len - 1] == '\r')) {
        len--;
    }
    enc_bytes(&link->call->answer_headers, slice_of(bytes, len));
    return answer_fits(link) ? size * count : 0;
}

static int progress(void *data, curl_off_t down_total, curl_off_t down, curl_off_t up_total, curl_off_t up)
{
    struct s3_link *link = data;
    (void)down_total, (void)down, (void)up_total, (void)up;
    uint64_t still_ns = env_now_ns(env_real()) - link->moved_ns;
    link->is_canceled = link->is_canceled || (atomic_load(link->config->stops) && (!link->call->outlasts_stop || still_ns > TIDY_NS));
    if (still_ns > link->config->timeout_ms * NS_PER_MS) {
        link->why = "it does not answer in time";
    }
    return link->is_canceled || link->why != NULL;
}

static curl_socket_t socket_open(void *data, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct s3_link *link = data;
    (void)purpose;
    if (!link->config->allows(link->config->ranges, &address->addr)) {
        link->why = "its address is one of --forbid-targets";
        return CURL_SOCKET_BAD;
    }
    link->why = NULL;
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

/* ---- running it ---- */

static struct curl_slist *line_add(struct curl_slist *list, struct slice name, struct slice value)
{
    char *line = mem_format("%.*s%s%.*s", (int)name.len, (const char *)name.data, value.len > 0 ? ": " : ";", (int)value.len,
                            value.len > 0 ? (const char *)value.data : "");
    list = curl_slist_append(list, line);
    mem_free(line);
    return list;
}

/* NULL: it cannot be signed. */
static struct curl_slist *head_make(const struct s3_link_config *config, struct s3_call *call)
{
    const struct auth_signer keys = { slice_str(config->access_key), slice_str(config->secret_key), slice_str(config->region) };
    const struct slice host = slice_str(strstr(config->endpoint, "://") + 3);
    char hash[2 * SHA256_BYTES + 1] = "UNSIGNED-PAYLOAD";
    uint8_t sum[SHA256_BYTES];
    struct auth_signed values;
    if (call->read == NULL) {
        sha256_once(call->body.data, call->body.len, sum);
        hex_encode(sum, sizeof(sum), hash);
    }
    if (call->header_count > S3_CALL_HEADERS_MAX ||
        auth_sign(&keys, &call->arena, call->method, enc_slice(&call->target), host, call->headers,
                                                              call->header_count, slice_str(hash), env_wall_ms(env_real()),
                                                              &values) != ERRC_OK) {
        return NULL;
    }
    struct curl_slist *list = line_add(NULL, slice_str("Host"), host);
    list = line_add(list, slice_str("Authorization"), values.authorization);
    list = line_add(list, slice_str("x-amz-date"), values.date);
    list = line_add(list, slice_str("x-amz-content-sha256"), values.payload);
    for (size_t i = 0; i < call->header_count; i++) {
        list = line_add(list, call->headers[i].name, call->headers[i].value);
    }
    return call->length < UPLOAD_BUFFER_BYTES ? curl_slist_append(list, "Expect:") : list; /* else a refusal spares the body */
}

/* Options fail only where libcurl was built without them, which the call then says. */
static void options_set(struct s3_link *link, const char *url, struct curl_slist *head)
{
    const struct s3_call *call = link->call;
    CURL *curl = link->curl;
    curl_easy_reset(curl); /* keeps the connection */
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    (void)curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, call->method);
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, head);
    (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
    (void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, "cairn/" CAIRN_VERSION);
    (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, link->problem);
    (void)curl_easy_setopt(curl, CURLOPT_NOBODY, (long)(strcmp(call->method, "HEAD") == 0));
    if (call->method[0] == 'P') {
        (void)curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
        (void)curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, UPLOAD_BUFFER_BYTES);
        (void)curl_easy_setopt(curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t)(call->read != NULL ? call->length : call->body.len));
    }
    if (link->config->ca_file != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, link->config->ca_file);
    }
    (void)curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    (void)curl_easy_setopt(curl, CURLOPT_READFUNCTION, body_read);
    (void)curl_easy_setopt(curl, CURLOPT_SEEKFUNCTION, body_seek);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, answer_take);
    (void)curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, header_take);
    (void)curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, progress);
    (void)curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, socket_open);
    static const CURLoption for_link[] = { CURLOPT_READDATA,   CURLOPT_SEEKDATA,     CURLOPT_WRITEDATA,
                                           CURLOPT_HEADERDATA, CURLOPT_XFERINFODATA, CURLOPT_OPENSOCKETDATA };
    for (size_t i = 0; i < sizeof(for_link) / sizeof(for_link[0]); i++) {
        (void)curl_easy_setopt(curl, for_link[i], link);
    }
}

enum errc s3_call_run(struct s3_link *link, struct s3_call *call, struct error *e)
{
    struct curl_slist *head = head_make(link->config, call);
    if (head == NULL) {
        return error_set(e, ERRC_LIMIT, "its request has too many headers");
    }
    char *url = mem_format("%s%.*s", link->config->endpoint, (int)call->target.len, (const char *)call->target.data);
    *link = (struct s3_link){ .config = link->config, .curl = link->curl, .call = call, .unsent = call->body,
                              .moved_ns = env_now_ns(env_real()) };
    enc_reset(&call->answer);
    enc_reset(&call->answer_headers);
    options_set(link, url, head);
    CURLcode code = curl_easy_perform(link->curl);
    (void)curl_easy_getinfo(link->curl, CURLINFO_RESPONSE_CODE, &call->status);
    curl_slist_free_all(head);
    mem_free(url);
    if (link->is_canceled) {
        return error_set(e, ERRC_CANCELED, "the request was ended");
    }
    const char *why = link->why != NULL ? link->why : link->problem[0] != '\0' ? link->problem : curl_easy_strerror(code);
    return code == CURLE_OK || call->status >= 400 ? ERRC_OK
           : error_set(e, ERRC_UNAVAILABLE, "%s", why); /* a refusal may cut the body off */
}
