#include "server/kms/service_http.h"

#include "common/base/base64.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "journal/targets/target_address.h"

#include <curl/curl.h>
#include <pthread.h>

#define IDLE_MAX 16
#define ANSWER_BYTES_MAX (64u << 10)

struct service_http {
    char *url, *ca_file, *forbidden;
    const atomic_bool *hurries;
    pthread_mutex_t lock;
    CURL *idle[IDLE_MAX];
    unsigned idle_count;
};

struct exchange {
    const struct service_http *http;
    uint64_t begun_ns;
    char *answer;        /* never moved, so that it is wiped where it was */
    size_t answer_len;
    const char *refusal; /* why we have ended it ourselves */
};

json_t *base64_json(struct slice bytes)
{
    char *text = mem_alloc(base64_len(bytes.len) + 1);
    const size_t len = base64_encode(bytes.data, bytes.len, text);
    json_t *json = json_stringn_nocheck(text, len);
    mem_wipe(text, len);
    mem_free(text);
    return json;
}

bool base64_of_json(const json_t *text, struct enc *out)
{
    const size_t before = out->len, text_len = json_string_length(text);
    size_t len = 0;
    const bool is = text_len > 0 && base64_decode(json_string_value(text), text_len, enc_reserve(out, base64_decoded_max(text_len)), &len);
    out->len = before + (is ? len : 0);
    return is;
}

static void texts_wipe(json_t *json)
{
    const char *name;
    json_t *member;
    if (json_is_string(json)) {
        mem_wipe((void *)(uintptr_t)json_string_value(json), json_string_length(json));
    }
    json_object_foreach(json, name, member) {
        texts_wipe(member);
    }
}

void secret_json_free(json_t *json)
{
    texts_wipe(json);
    json_decref(json);
}

void secret_enc_free(struct enc *bytes)
{
    if (bytes->data != NULL) {
        mem_wipe(bytes->data, bytes->capacity);
    }
    enc_free(bytes);
}

static curl_socket_t socket_open(void *data, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct exchange *exchange = data;
    (void)purpose;
    if (!target_address_allowed(exchange->http->forbidden, &address->addr)) {
        exchange->refusal = TARGET_FORBIDDEN_TEXT;
        return CURL_SOCKET_BAD;
    }
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

static size_t on_bytes(char *bytes, size_t size, size_t count, void *data)
{
    struct exchange *exchange = data;
    if (size * count > ANSWER_BYTES_MAX - exchange->answer_len) {
        exchange->refusal = "its answer is longer than 64 KiB";
        return 0;
    }
    memcpy(exchange->answer + exchange->answer_len, bytes, size * count);
    exchange->answer_len += size * count;
    return size * count;
}

/* At least once a second. */
static int on_progress(void *data, curl_off_t to_get, curl_off_t got, curl_off_t to_send, curl_off_t sent)
{
    struct exchange *exchange = data;
    const bool hurries = exchange->http->hurries != NULL && atomic_load(exchange->http->hurries);
    (void)to_get, (void)got, (void)to_send, (void)sent;
    if (!hurries || env_now_ns(env_real()) - exchange->begun_ns < SERVICE_HURRIED_NS) {
        return 0;
    }
    exchange->refusal = "this process stops";
    return 1;
}

static CURL *handle_take(struct service_http *http)
{
    (void)pthread_mutex_lock(&http->lock);
    CURL *curl = http->idle_count > 0 ? http->idle[--http->idle_count] : NULL;
    (void)pthread_mutex_unlock(&http->lock);
    return curl != NULL ? curl : curl_easy_init();
}

static void handle_give(struct service_http *http, CURL *curl)
{
    curl_easy_reset(curl); /* its connection stays */
    (void)pthread_mutex_lock(&http->lock);
    const bool is_kept = http->idle_count < IDLE_MAX;
    if (is_kept) {
        http->idle[http->idle_count++] = curl;
    }
    (void)pthread_mutex_unlock(&http->lock);
    if (!is_kept) {
        curl_easy_cleanup(curl);
    }
}

/* Options fail only where libcurl was built without them, which the request then says. */
static void options_set(CURL *curl, struct exchange *exchange, const struct service_ask *ask)
{
    const uint64_t now_ns = env_now_ns(env_real());
    (void)curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
    (void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L); /* else the deadline waits for a resolver that hangs */
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, ask->deadline_ns > now_ns ? (long)((ask->deadline_ns - now_ns) / 1000000) + 1 : 1L);
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, "cairn/" CAIRN_VERSION);
    (void)curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, socket_open);
    (void)curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, exchange);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_bytes);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, exchange);
    (void)curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    (void)curl_easy_setopt(curl, CURLOPT_XFERINFODATA, exchange);
    (void)curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    if (exchange->http->ca_file != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, exchange->http->ca_file);
        (void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    }
    if (ask->sigv4 != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, ask->sigv4);
        (void)curl_easy_setopt(curl, CURLOPT_USERNAME, ask->access_key);
        (void)curl_easy_setopt(curl, CURLOPT_PASSWORD, ask->secret_key);
    }
}

enum errc service_http_ask(struct service_http *http, const struct service_ask *ask, long *ret_status, json_t **ret_json, struct error *e)
{
    char problem[CURL_ERROR_SIZE] = "";
    struct exchange exchange = { .http = http, .begun_ns = env_now_ns(env_real()), .answer = mem_alloc(ANSWER_BYTES_MAX) };
    struct enc body = ENC_INIT;
    struct curl_slist *headers = NULL;
    char *url = mem_format("%s%s", http->url, ask->path);
    CURL *curl = handle_take(http);
    options_set(curl, &exchange, ask);
    for (size_t i = 0; i < SERVICE_HEADERS_MAX; i++) {
        headers = ask->headers[i] != NULL ? curl_slist_append(headers, ask->headers[i]) : headers;
    }
    if (ask->body != NULL) {
        const size_t len = json_dumpb(ask->body, NULL, 0, JSON_COMPACT);
        (void)json_dumpb(ask->body, (char *)enc_reserve(&body, len), len, JSON_COMPACT);
        enc_u8(&body, 0); /* libcurl's signer measures it so */
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body.data);
    }
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, problem);
    const CURLcode code = curl_easy_perform(curl);
    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, ret_status);
    handle_give(http, curl);
    *ret_json = code == CURLE_OK ? json_loadb(exchange.answer, exchange.answer_len, 0, NULL) : NULL;
    mem_wipe(exchange.answer, exchange.answer_len);
    mem_free(exchange.answer);
    curl_slist_free_all(headers);
    secret_enc_free(&body);
    secret_json_free(ask->body);
    mem_free(url);
    return code == CURLE_OK ? ERRC_OK
                            : error_set(e, ERRC_UNAVAILABLE, "%s", exchange.refusal != NULL ? exchange.refusal
                                                                   : *problem != '\0'       ? problem
                                                                                            : curl_easy_strerror(code));
}

static void curl_begin(void)
{
    (void)curl_global_init(CURL_GLOBAL_DEFAULT); /* what fails here fails each request */
}

struct service_http *service_http_create(const struct service_place *place)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct service_http *http = mem_zalloc(sizeof(*http));
    size_t len = strlen(place->url);
    (void)pthread_once(&once, curl_begin);
    while (len > 0 && place->url[len - 1] == '/') {
        len--;
    }
    http->url = mem_strndup(place->url, len);
    http->ca_file = place->ca_file != NULL ? mem_strdup(place->ca_file) : NULL;
    http->forbidden = place->forbidden != NULL ? mem_strdup(place->forbidden) : NULL;
    http->hurries = place->hurries;
    (void)pthread_mutex_init(&http->lock, NULL);
    return http;
}

void service_http_destroy(struct service_http *http)
{
    if (http == NULL) {
        return;
    }
    for (unsigned i = 0; i < http->idle_count; i++) {
        curl_easy_cleanup(http->idle[i]);
    }
    (void)pthread_mutex_destroy(&http->lock);
    mem_free(http->url);
    mem_free(http->ca_file);
    mem_free(http->forbidden);
    mem_free(http);
}
