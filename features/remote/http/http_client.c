/*
 * The address filter judges each address just before its socket is opened. Behind a proxy that would only be the proxy's address, so a
 * filtered call first resolves the service's name here, without connecting, and then asks the proxy for a tunnel to an allowed address.
 * The proxy never resolves the name, and so cannot get another answer for it.
 */
#include "features/remote/http/http_client.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "features/remote/http/backoff.h"
#include "features/remote/http/http_sign.h"
#include "features/remote/http/http_trust.h"
#include "gateway/s3/s3_request.h"

#include <curl/curl.h>
#include <netdb.h>
#include <pthread.h>
#include <time.h>

#define NS_PER_MS      UINT64_C(1000000)
#define STEP_MS        100
#define ATTEMPTS_MAX   4
#define HEAD_BYTES_MAX (256u << 10)
#define PROGRESS_BYTES 1024

_Static_assert(HTTP_PROBLEM_BYTES >= CURL_ERROR_SIZE, "libcurl writes its errors there");

struct http_client {
    struct http_route route;
    CURLM *multi; /* made for the first call, because it holds descriptors */
};

enum transfer_phase { TRANSFER_RESOLVING, TRANSFER_SENDING };

/* One attempt. */
struct http_transfer {
    struct http_client *client;
    struct http_call *call;
    enum transfer_phase phase;
    CURL *curl;
    struct curl_slist *headers, *tunnel;
    char address[64];    /* that resolving has found, and the filter allows */
    const char *refusal; /* of the filter */
    bool has_socket;
    enum http_outcome stopped_as; /* by a callback; RUNNING: not stopped */
    uint64_t moved_ns;
    curl_off_t sent_bytes;
    size_t head_bytes, uncounted_bytes;
};

static uint64_t now_ns(void)
{
    return env_now_ns(env_real());
}

static void wiped_free(struct enc *bytes)
{
    if (bytes->data != NULL) {
        mem_wipe(bytes->data, bytes->len);
    }
    enc_free(bytes);
}

/* ---- libcurl's callbacks ---- */

/* IPv4 is preferred, because it is not known whether the proxy has IPv6. */
static void address_note(struct http_transfer *transfer, const struct curl_sockaddr *address)
{
    const bool is_better = transfer->address[0] == '\0' || (strchr(transfer->address, ':') != NULL && address->family == AF_INET);
    if (is_better &&
        getnameinfo(&address->addr, address->addrlen, transfer->address, sizeof(transfer->address), NULL, 0, NI_NUMERICHOST) != 0) {
        transfer->address[0] = '\0';
    }
}

static curl_socket_t on_socket_wanted(void *data, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct http_transfer *transfer = data;
    struct address_filter filter = transfer->client->route.filter;
    const bool is_proxy = transfer->phase == TRANSFER_SENDING && transfer->client->route.proxy != NULL;
    (void)purpose;
    if (is_proxy) { /* the operator has chosen it */
        filter.public_only = false;
    }
    const char *refusal = address_filter_refusal(filter, &address->addr);
    if (refusal != NULL) {
        transfer->refusal = is_proxy ? "the address of its proxy is blocked by --forbid-targets" : refusal;
        return CURL_SOCKET_BAD;
    }
    if (transfer->phase == TRANSFER_RESOLVING) {
        address_note(transfer, address);
        return CURL_SOCKET_BAD;
    }
    transfer->has_socket = true;
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

static size_t on_body_wanted(char *room, size_t size, size_t count, void *data)
{
    struct http_transfer *transfer = data;
    const size_t len = transfer->call->read(transfer->call->data, (uint8_t *)room, size * count);
    transfer->moved_ns = now_ns();
    if (len == 0) {
        transfer->stopped_as = HTTP_CALL_CANCELED;
        return CURL_READFUNC_ABORT;
    }
    return len == HTTP_READ_LATER ? CURL_READFUNC_PAUSE : len;
}

/* A kept connection has turned out to be closed, and the body is needed again. */
static int on_seek(void *data, curl_off_t offset, int origin)
{
    const struct http_call *call = ((struct http_transfer *)data)->call;
    return offset == 0 && origin == SEEK_SET && call->rewind != NULL && call->rewind(call->data) ? CURL_SEEKFUNC_OK
                                                                                                 : CURL_SEEKFUNC_CANTSEEK;
}

/* Returns what libcurl expects of a callback that was given `len` bytes. */
static size_t bytes_received(struct http_transfer *transfer, size_t len)
{
    transfer->uncounted_bytes += len;
    if (transfer->call->may_trickle || transfer->uncounted_bytes >= PROGRESS_BYTES) {
        transfer->uncounted_bytes = 0;
        transfer->moved_ns = now_ns();
    }
    return transfer->stopped_as == HTTP_CALL_RUNNING ? len : 0;
}

static size_t on_head_line(char *bytes, size_t size, size_t count, void *data)
{
    struct http_transfer *transfer = data;
    struct http_call *call = transfer->call;
    const struct slice line = slice_of(bytes, size * count);
    (void)curl_easy_getinfo(transfer->curl, CURLINFO_RESPONSE_CODE, &call->status);
    transfer->head_bytes += line.len;
    if (transfer->head_bytes > HEAD_BYTES_MAX) {
        transfer->stopped_as = HTTP_CALL_TOO_LONG;
    } else if (call->on_head_line == NULL) {
        enc_raw(&call->answer_headers, line.data, line.len);
    } else if (!call->on_head_line(call->data, line)) {
        transfer->stopped_as = HTTP_CALL_CANCELED;
    }
    return bytes_received(transfer, line.len);
}

static size_t on_body(char *bytes, size_t size, size_t count, void *data)
{
    struct http_transfer *transfer = data;
    struct http_call *call = transfer->call;
    const size_t len = size * count;
    if (call->on_body != NULL && (call->wants_raw_body || call->status / 100 == 2)) {
        if (!call->on_body(call->data, slice_of(bytes, len))) {
            transfer->stopped_as = HTTP_CALL_CANCELED;
        }
    } else if (len > call->answer_bytes_max - call->answer.len) {
        transfer->stopped_as = HTTP_CALL_TOO_LONG;
    } else {
        enc_raw(&call->answer, bytes, len);
    }
    return bytes_received(transfer, len);
}

static int on_progress(void *data, curl_off_t to_get, curl_off_t got, curl_off_t to_send, curl_off_t sent)
{
    struct http_transfer *transfer = data;
    (void)to_get, (void)got, (void)to_send;
    if (sent != transfer->sent_bytes) {
        transfer->sent_bytes = sent;
        transfer->moved_ns = now_ns();
    }
    if (now_ns() - transfer->moved_ns <= transfer->call->stall_ms * NS_PER_MS) {
        return 0;
    }
    transfer->stopped_as = HTTP_CALL_TIMED_OUT;
    return 1;
}

/* ---- options: one fails only where libcurl was built without it, which the call then reports ---- */

static bool headers_make(struct http_transfer *transfer)
{
    const struct http_call *call = transfer->call;
    struct enc all = ENC_INIT, line = ENC_INIT;
    bool has_type = false;
    enc_raw(&all, call->headers.data, call->headers.len);
    bool is_sound = call->keys == NULL || http_sign(call, env_wall_ms(env_real()), &all);
    for (struct dec dec = dec_of(enc_slice(&all)); is_sound && dec_left(&dec) > 0;) {
        const struct slice name = dec_bytes(&dec);
        const struct slice value = dec_bytes(&dec);
        has_type = has_type || s3_name_equal(name, "content-type");
        enc_raw(&line, name.data, name.len);
        enc_format(&line, "%s", value.len > 0 ? ": " : ";"); /* libcurl's notation for an empty value */
        enc_raw(&line, value.data, value.len);
        enc_u8(&line, 0);
        is_sound = strpbrk((const char *)line.data, "\r\n") == NULL;
        transfer->headers = curl_slist_append(transfer->headers, (const char *)line.data);
        wiped_free(&line);
    }
    wiped_free(&all);
    if (!has_type) { /* otherwise libcurl calls the body a form */
        transfer->headers = curl_slist_append(transfer->headers, "Content-Type:");
    }
    if (!call->expects_continue) {
        transfer->headers = curl_slist_append(transfer->headers, "Expect:");
    }
    return is_sound;
}

static void route_set(struct http_transfer *transfer)
{
    const struct http_route *route = &transfer->client->route;
    CURL *curl = transfer->curl;
    if (route->proxy != NULL && transfer->phase == TRANSFER_SENDING) {
        (void)curl_easy_setopt(curl, CURLOPT_PROXY, route->proxy);
        (void)curl_easy_setopt(curl, CURLOPT_NOPROXY, ""); /* no_proxy does not override a setting */
    } else if (!route->uses_proxy_variables) {
        (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
    }
    if (transfer->tunnel != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_CONNECT_TO, transfer->tunnel);
        (void)curl_easy_setopt(curl, CURLOPT_HTTPPROXYTUNNEL, 1L);
    }
    http_trust_set(curl, route->ca_file, route->trusts_ca_file_only);
    if (route->needs_http1) {
        (void)curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    }
    (void)curl_easy_setopt(curl, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_SSLCERT, route->cert_file);
    (void)curl_easy_setopt(curl, CURLOPT_SSLKEY, route->key_file);
}

static void request_set(struct http_transfer *transfer)
{
    const struct http_call *call = transfer->call;
    CURL *curl = transfer->curl;
    (void)curl_easy_setopt(curl, CURLOPT_URL, call->url);
    (void)curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    (void)curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L); /* "a/../b" is a key like any other */
    (void)curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, call->method);
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, transfer->headers);
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, "cairn/" CAIRN_VERSION);
    if (call->read != NULL && call->read_bytes > 0) {
        (void)curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
        (void)curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, HTTP_STREAM_BYTES);
        (void)curl_easy_setopt(curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t)call->read_bytes);
        (void)curl_easy_setopt(curl, CURLOPT_READFUNCTION, on_body_wanted);
        (void)curl_easy_setopt(curl, CURLOPT_SEEKFUNCTION, on_seek);
    } else if (call->body.len > 0 || strcmp(call->method, "POST") == 0 || strcmp(call->method, "PUT") == 0) {
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body.len);
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, call->body.len > 0 ? (const char *)call->body.data : "");
    } else if (strcmp(call->method, "HEAD") == 0) {
        (void)curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
    }
    if (call->wants_raw_body) {
        (void)curl_easy_setopt(curl, CURLOPT_HTTP_TRANSFER_DECODING, 0L);
    }
    if (call->wants_raw_body) {
        (void)curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, HTTP_STREAM_BYTES);
    }
}

static void watch_set(struct http_transfer *transfer)
{
    static const CURLoption pointers[] = { CURLOPT_PRIVATE,    CURLOPT_READDATA,     CURLOPT_SEEKDATA,      CURLOPT_WRITEDATA,
                                           CURLOPT_HEADERDATA, CURLOPT_XFERINFODATA, CURLOPT_OPENSOCKETDATA };
    struct http_call *call = transfer->call;
    CURL *curl = transfer->curl;
    for (size_t i = 0; i < sizeof(pointers) / sizeof(pointers[0]); i++) {
        (void)curl_easy_setopt(curl, pointers[i], transfer);
    }
    (void)curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, on_socket_wanted);
    (void)curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_head_line);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
    (void)curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    (void)curl_easy_setopt(curl, CURLOPT_NOPROGRESS, (long)(call->stall_ms == 0));
    (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, call->problem);
    (void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L); /* otherwise a time-out waits for a resolver that hangs */
    (void)curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)call->connect_ms);
    transfer->moved_ns = now_ns();
    if (call->deadline_ns != 0) {
        const uint64_t left_ns = call->deadline_ns > transfer->moved_ns ? call->deadline_ns - transfer->moved_ns : 0;
        (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)(left_ns / NS_PER_MS) + 1);
    }
}

/* ---- one attempt ---- */

static void phase_end(struct http_transfer *transfer)
{
    (void)curl_multi_remove_handle(transfer->client->multi, transfer->curl);
    curl_easy_cleanup(transfer->curl);
}

/* problem NULL: the call has its text already. */
static void transfer_end(struct http_transfer *transfer, enum http_outcome outcome, const char *problem)
{
    struct http_call *call = transfer->call;
    phase_end(transfer);
    curl_slist_free_all(transfer->headers);
    curl_slist_free_all(transfer->tunnel);
    mem_free(transfer);
    call->transfer = NULL;
    call->outcome = outcome;
    if (problem != NULL) {
        (void)snprintf(call->problem, sizeof(call->problem), "%s", problem);
    }
}

static void phase_begin(struct http_transfer *transfer, enum transfer_phase phase)
{
    transfer->phase = phase;
    transfer->refusal = NULL;
    transfer->call->problem[0] = '\0';
    transfer->curl = curl_easy_init();
    route_set(transfer);
    request_set(transfer);
    watch_set(transfer);
    if (curl_multi_add_handle(transfer->client->multi, transfer->curl) != CURLM_OK) {
        transfer_end(transfer, HTTP_CALL_FAILED, "libcurl cannot start a request");
    }
}

static void tunnel_begin(struct http_transfer *transfer)
{
    char *rule = mem_format(strchr(transfer->address, ':') != NULL ? "::[%s]:" : "::%s:", transfer->address);
    transfer->tunnel = curl_slist_append(NULL, rule);
    ASSERT(transfer->tunnel != NULL); /* without it the proxy would resolve the name */
    mem_free(rule);
    phase_end(transfer);
    phase_begin(transfer, TRANSFER_SENDING);
}

static enum http_trust trust_of(CURL *curl, CURLcode code)
{
    /* OpenSSL's X509_V_ERR numbers. A wrong host name is found by libcurl, which leaves 0 or 1. */
    enum { UNSPECIFIED = 1, NOT_YET_VALID = 9, EXPIRED = 10 };
    long result = 0;
    if (code != CURLE_PEER_FAILED_VERIFICATION) {
        return code == CURLE_SSL_CACERT_BADFILE ? HTTP_TRUST_BAD_CA_FILE : HTTP_TRUST_NO_PROBLEM;
    }
    (void)curl_easy_getinfo(curl, CURLINFO_SSL_VERIFYRESULT, &result);
    return result <= UNSPECIFIED || result == NOT_YET_VALID || result == EXPIRED ? HTTP_TRUST_BAD_CERTIFICATE : HTTP_TRUST_UNKNOWN_ISSUER;
}

static void results_read(const struct http_transfer *transfer, CURLcode code)
{
    struct http_call *call = transfer->call;
    curl_off_t connected_us = 0, retry_after_s = 0;
    long request_bytes = 0;
    char *location = NULL;
    (void)curl_easy_getinfo(transfer->curl, CURLINFO_CONNECT_TIME_T, &connected_us);
    (void)curl_easy_getinfo(transfer->curl, CURLINFO_REQUEST_SIZE, &request_bytes);
    (void)curl_easy_getinfo(transfer->curl, CURLINFO_RETRY_AFTER, &retry_after_s);
    (void)curl_easy_getinfo(transfer->curl, CURLINFO_REDIRECT_URL, &location);
    call->trust = trust_of(transfer->curl, code);
    call->was_sent = request_bytes > 0;
    /* libcurl reports no connection time after a failed TLS handshake, although someone has answered. */
    const bool has_peer = transfer->has_socket && code != CURLE_COULDNT_CONNECT && code != CURLE_OPERATION_TIMEDOUT;
    call->was_connected = has_peer || connected_us > 0 || call->was_sent;
    call->location = location != NULL ? mem_strdup(location) : NULL;
    if (retry_after_s > 0 && (call->status == 429 || call->status >= 500)) {
        call->retry_after_ms = retry_after_s < RETRY_AFTER_MS_MAX / 1000 ? (uint32_t)retry_after_s * 1000 : RETRY_AFTER_MS_MAX;
    }
}

static enum http_outcome outcome_of(CURLcode code)
{
    if (code == CURLE_OK) {
        return HTTP_CALL_ANSWERED;
    }
    if (code == CURLE_OPERATION_TIMEDOUT) {
        return HTTP_CALL_TIMED_OUT;
    }
    return code == CURLE_GOT_NOTHING || code == CURLE_RECV_ERROR || code == CURLE_SEND_ERROR ? HTTP_CALL_HUNG_UP : HTTP_CALL_FAILED;
}

static void phase_over(struct http_transfer *transfer, CURLcode code)
{
    const struct http_call *call = transfer->call;
    if (transfer->phase == TRANSFER_RESOLVING && transfer->address[0] != '\0' && transfer->stopped_as == HTTP_CALL_RUNNING) {
        tunnel_begin(transfer);
        return;
    }
    results_read(transfer, code);
    if (transfer->stopped_as == HTTP_CALL_TOO_LONG) {
        char problem[64];
        const size_t most = transfer->head_bytes > HEAD_BYTES_MAX ? HEAD_BYTES_MAX : call->answer_bytes_max;
        (void)snprintf(problem, sizeof(problem), "its answer is longer than %zu KiB", most >> 10);
        transfer_end(transfer, HTTP_CALL_TOO_LONG, problem);
    } else if (transfer->stopped_as == HTTP_CALL_TIMED_OUT) {
        transfer_end(transfer, HTTP_CALL_TIMED_OUT, "it does not answer in time");
    } else if (transfer->stopped_as == HTTP_CALL_CANCELED) {
        transfer_end(transfer, HTTP_CALL_CANCELED, "the request was canceled");
    } else if (transfer->refusal != NULL && !transfer->has_socket) {
        transfer_end(transfer, HTTP_CALL_FORBIDDEN, transfer->refusal);
    } else {
        transfer_end(transfer, outcome_of(code), call->problem[0] == '\0' ? curl_easy_strerror(code) : NULL);
    }
}

static bool is_filtered(const struct http_route *route)
{
    return route->filter.forbidden != NULL || route->filter.public_only;
}

void http_call_start(struct http_client *client, struct http_call *call)
{
    ASSERT(call->transfer == NULL);
    if (client->multi == NULL) {
        client->multi = curl_multi_init();
        (void)curl_multi_setopt(client->multi, CURLMOPT_MAXCONNECTS,
                                client->route.connections_max > 0 ? (long)client->route.connections_max : 4L);
    }
    call->outcome = HTTP_CALL_RUNNING;
    call->status = 0;
    call->retry_after_ms = 0;
    mem_free(call->location);
    call->location = NULL;
    enc_reset(&call->answer);
    enc_reset(&call->answer_headers);
    call->transfer = mem_alloc(sizeof(*call->transfer));
    *call->transfer = (struct http_transfer){ .client = client, .call = call };
    if (!headers_make(call->transfer)) {
        transfer_end(call->transfer, HTTP_CALL_UNSENDABLE, "the request cannot be signed, or has a line break in a header");
        return;
    }
    phase_begin(call->transfer, client->route.proxy != NULL && is_filtered(&client->route) ? TRANSFER_RESOLVING : TRANSFER_SENDING);
}

void http_client_work(struct http_client *client)
{
    int count;
    (void)curl_multi_perform(client->multi, &count);
    for (const CURLMsg *news; (news = curl_multi_info_read(client->multi, &count)) != NULL;) {
        char *transfer = NULL;
        (void)curl_easy_getinfo(news->easy_handle, CURLINFO_PRIVATE, &transfer);
        phase_over((struct http_transfer *)(void *)transfer, news->data.result);
    }
}

void http_client_wait(struct http_client *client, uint32_t most_ms)
{
    (void)curl_multi_poll(client->multi, NULL, 0, (int)most_ms, NULL);
}

void http_call_resume(struct http_call *call)
{
    (void)curl_easy_pause(call->transfer->curl, CURLPAUSE_CONT); /* an error ends the transfer */
}

void http_call_excuse(struct http_call *call)
{
    call->transfer->moved_ns = now_ns();
}

/* ---- a call with its retries ---- */

static bool call_should_stop(const struct http_call *call)
{
    return call->should_stop != NULL && call->should_stop(call->data);
}

static void attempt_run(struct http_client *client, struct http_call *call)
{
    http_call_start(client, call);
    while (call->outcome == HTTP_CALL_RUNNING) {
        if (call_should_stop(call)) {
            transfer_end(call->transfer, HTTP_CALL_CANCELED, "this process is stopping");
            return;
        }
        http_client_work(client);
        if (call->outcome == HTTP_CALL_RUNNING) {
            http_client_wait(client, STEP_MS);
        }
    }
}

static bool call_deserves_retry(const struct http_call *call)
{
    if (call->status == 429 || (call->status == 503 && call->retry_after_ms > 0)) {
        return call->retry != HTTP_RETRY_NEVER;
    }
    if (call->retry != HTTP_RETRY_TRANSIENT) {
        return false;
    }
    if (call->status >= 400) {
        return backoff_is_transient(call->status);
    }
    return call->outcome == HTTP_CALL_TIMED_OUT || call->outcome == HTTP_CALL_HUNG_UP || call->outcome == HTTP_CALL_FAILED;
}

/* False: there is no further attempt. */
static bool retry_await(const struct http_call *call, unsigned failures)
{
    const struct backoff backoff = { .first_ms = call->retry == HTTP_RETRY_TRANSIENT ? 1300 : 100, .most_ms = 10000 };
    const uint64_t again_ns = http_deadline_ns(backoff_pause_ms(env_real(), backoff, failures, call->retry_after_ms));
    if (call->deadline_ns != 0 && again_ns + STEP_MS * NS_PER_MS >= call->deadline_ns) {
        return false;
    }
    while (now_ns() < again_ns) {
        if (call_should_stop(call)) {
            return false;
        }
        (void)nanosleep(&(struct timespec){ .tv_nsec = 10 * NS_PER_MS }, NULL);
    }
    return call->rewind == NULL || call->rewind(call->data);
}

void http_call_run(struct http_client *client, struct http_call *call)
{
    ASSERT(call->deadline_ns != 0 || call->stall_ms != 0);
    ASSERT(call->retry == HTTP_RETRY_NEVER || call->rewind != NULL || (call->read == NULL && call->on_body == NULL));
    attempt_run(client, call);
    for (unsigned failures = 1; failures < ATTEMPTS_MAX && call_deserves_retry(call) && retry_await(call, failures); failures++) {
        attempt_run(client, call);
    }
}

void http_call_run_once(const struct http_route *route, struct http_call *call)
{
    struct http_client *client = http_client_create(route);
    http_call_run(client, call);
    http_client_destroy(client);
}

uint64_t http_deadline_ns(uint64_t from_now_ms)
{
    return now_ns() + from_now_ms * NS_PER_MS;
}

void http_call_header_slices(struct http_call *call, struct slice name, struct slice value)
{
    enc_bytes(&call->headers, name);
    enc_bytes(&call->headers, value);
}

void http_call_header(struct http_call *call, const char *name, const char *value)
{
    if (value != NULL && value[0] != '\0') {
        http_call_header_slices(call, slice_str(name), slice_str(value));
    }
}

void http_call_end(struct http_call *call)
{
    if (call->transfer != NULL) {
        transfer_end(call->transfer, HTTP_CALL_CANCELED, NULL);
    }
    wiped_free(&call->headers);
    wiped_free(&call->answer);
    enc_free(&call->answer_headers);
    mem_free(call->location);
    call->location = NULL;
}

static void library_init(void)
{
    (void)curl_global_init(CURL_GLOBAL_DEFAULT); /* a failure here fails each call */
}

struct http_client *http_client_create(const struct http_route *route)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    ASSERT(!route->uses_proxy_variables || !is_filtered(route));
    (void)pthread_once(&once, library_init);
    struct http_client *client = mem_alloc(sizeof(*client));
    *client = (struct http_client){ .route = *route };
    return client;
}

void http_client_destroy(struct http_client *client)
{
    if (client != NULL) {
        (void)curl_multi_cleanup(client->multi);
        mem_free(client);
    }
}
