#include "server/federation/issuer_fetch.h"

#include "common/base/env.h"
#include "common/base/mem.h"
#include "gateway/access/policy_value.h"
#include "journal/targets/target_address.h"
#include "server/federation/jwt.h"

#include <curl/curl.h>
#include <netinet/in.h>
#include <pthread.h>

#define REDIRECTS_MAX 3L
#define SPECIAL_V4 \
    "0.0.0.0/8,10.0.0.0/8,100.64.0.0/10,127.0.0.0/8,169.254.0.0/16,172.16.0.0/12,192.0.0.0/24,192.168.0.0/16,198.18.0.0/15,224.0.0.0/3"
#define GLOBAL_V6 "2000::/3"
#define TUNNELS_V6 "2001::/32,2002::/16" /* they hold an address of IPv4 */

struct fetch {
    const struct provider *provider;
    uint64_t deadline_ms;
    char bearer[JWT_BYTES_MAX + 1]; /* empty: none */
    struct enc answer;
    const char *refusal;            /* why we have ended it ourselves */
};

static uint64_t now_ms(void)
{
    return env_now_ns(env_real()) / 1000000;
}

bool issuer_address_is_public(const uint8_t address[16])
{
    static const uint8_t of_v4[12] = { [10] = 0xff, [11] = 0xff };
    return memcmp(address, of_v4, sizeof(of_v4)) == 0
               ? !policy_ranges_hold(slice_str(SPECIAL_V4), address)
               : policy_ranges_hold(slice_str(GLOBAL_V6), address) && !policy_ranges_hold(slice_str(TUNNELS_V6), address);
}

static curl_socket_t socket_open(void *data, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct fetch *fetch = data;
    uint8_t bytes[16] = { [10] = 0xff, [11] = 0xff };
    (void)purpose;
    if (address->family == AF_INET) {
        memcpy(bytes + 12, (const uint8_t *)&address->addr + offsetof(struct sockaddr_in, sin_addr), 4);
    } else if (address->family == AF_INET6) { /* libcurl has room for it behind `addr` */
        memcpy(bytes, (const uint8_t *)address + offsetof(struct curl_sockaddr, addr) + offsetof(struct sockaddr_in6, sin6_addr), 16);
    }
    if (!fetch->provider->is_roots && !issuer_address_is_public(bytes)) {
        fetch->refusal = "its address is not public, and the provider is not of root's account";
    } else if (!target_address_allowed(fetch->provider->forbidden, &address->addr)) {
        fetch->refusal = TARGET_FORBIDDEN_TEXT;
    } else {
        return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
    }
    return CURL_SOCKET_BAD;
}

static size_t on_bytes(char *bytes, size_t size, size_t count, void *data)
{
    struct fetch *fetch = data;
    if (fetch->answer.len + size * count > ISSUER_ANSWER_BYTES_MAX) {
        fetch->refusal = "its answer is longer than 256 KiB";
        return 0;
    }
    enc_raw(&fetch->answer, bytes, size * count);
    return size * count;
}

static void curl_begin(void)
{
    (void)curl_global_init(CURL_GLOBAL_DEFAULT); /* what fails here fails each GET */
}

/* Options fail only where libcurl was built without them, which the GET then says. */
static void options_set(CURL *curl, struct fetch *fetch, const char *url, bool needs_tls)
{
    const char *ca_file = provider_text(fetch->provider, "ca-file");
    const char *scheme = needs_tls || strncmp(url, "http:", 5) != 0 ? "https" : "http";
    const uint64_t now = now_ms();
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, scheme);
    (void)curl_easy_setopt(curl, CURLOPT_REDIR_PROTOCOLS_STR, scheme);
    (void)curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, *fetch->bearer == '\0' ? 1L : 0L);
    (void)curl_easy_setopt(curl, CURLOPT_MAXREDIRS, REDIRECTS_MAX);
    (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
    (void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, fetch->deadline_ms > now ? (long)(fetch->deadline_ms - now) : 1L);
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, "cairn/" CAIRN_VERSION);
    (void)curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, socket_open);
    (void)curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, fetch);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_bytes);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, fetch);
    if (ca_file != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, ca_file);
        (void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    }
    if (*fetch->bearer != '\0') {
        (void)curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        (void)curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, fetch->bearer);
    }
}

static enum errc get(struct fetch *fetch, const char *url, bool needs_tls, struct error *e)
{
    char problem[CURL_ERROR_SIZE] = "";
    long status = 0;
    CURL *curl = curl_easy_init();
    enc_reset(&fetch->answer);
    fetch->refusal = NULL;
    options_set(curl, fetch, url, needs_tls || *fetch->bearer != '\0' || !fetch->provider->is_roots);
    (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, problem);
    const CURLcode code = curl_easy_perform(curl);
    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_cleanup(curl);
    if (code != CURLE_OK) {
        return error_set(e, ERRC_UNAVAILABLE, "%.120s: %s", url,
                         fetch->refusal != NULL               ? fetch->refusal
                         : code == CURLE_UNSUPPORTED_PROTOCOL ? "it is not https, or leads to another scheme"
                         : *problem != '\0'                   ? problem
                                                              : curl_easy_strerror(code));
    }
    return status == 200 ? ERRC_OK : error_set(e, ERRC_UNAVAILABLE, "%.120s: it answers with status %ld", url, status);
}

/* Each time: Kubernetes replaces it. */
static enum errc bearer_read(struct fetch *fetch, struct error *e)
{
    const char *path = provider_text(fetch->provider, "token-file");
    FILE *file = path != NULL ? fopen(path, "re") : NULL;
    if (file != NULL) {
        fetch->bearer[fread(fetch->bearer, 1, JWT_BYTES_MAX, file)] = '\0';
        fetch->bearer[strcspn(fetch->bearer, "\r\n")] = '\0';
        (void)fclose(file); /* read only */
    }
    return path == NULL || *fetch->bearer != '\0' ? ERRC_OK
                                                  : error_set(e, ERRC_UNAVAILABLE, "token-file '%s' cannot be read, or is empty", path);
}

static enum errc discovered_get(struct fetch *fetch, struct error *e)
{
    const char *issuer = fetch->provider->url, *given = provider_text(fetch->provider, "discovery-url");
    const struct slice subject = provider_subject_of(issuer);
    char *url = given != NULL ? mem_strdup(given)
                              : mem_format("%.*s/.well-known/openid-configuration",
                                           (int)((const char *)subject.data + subject.len - issuer), issuer);
    enum errc rc = get(fetch, url, false, e);
    json_t *document = rc == ERRC_OK ? json_loadb((const char *)fetch->answer.data, fetch->answer.len, 0, NULL) : NULL;
    const char *said, *keys_url;
    if (rc == ERRC_OK && json_unpack(document, "{s:s,s:s}", "issuer", &said, "jwks_uri", &keys_url) != 0) {
        rc = error_set(e, ERRC_UNAVAILABLE, "%.120s: it is no JSON with issuer and jwks_uri", url);
    } else if (rc == ERRC_OK && !slice_equal(provider_subject_of(said), subject)) {
        rc = error_set(e, ERRC_UNAVAILABLE, "the issuer calls itself '%.120s': that has to be the provider's URL", said);
    } else if (rc == ERRC_OK) {
        rc = get(fetch, keys_url, strncmp(url, "http:", 5) != 0, e);
    }
    json_decref(document);
    mem_free(url);
    return rc;
}

enum errc issuer_fetch(const struct provider *provider, json_t **ret_keys, struct error *e)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const char *given = provider_text(provider, "keys"), *keys_url = provider_text(provider, "keys-url");
    struct fetch fetch = { .provider = provider, .deadline_ms = now_ms() + provider_number(provider, "timeout") * UINT64_C(1000) };
    (void)pthread_once(&once, curl_begin);
    enum errc rc = given != NULL ? ERRC_OK : bearer_read(&fetch, e);
    if (rc == ERRC_OK && given == NULL) {
        rc = keys_url != NULL ? get(&fetch, keys_url, false, e) : discovered_get(&fetch, e);
    }
    if (rc == ERRC_OK && (*ret_keys = jwt_keys_read(given != NULL ? slice_str(given) : enc_slice(&fetch.answer))) == NULL) {
        rc = error_set(e, ERRC_UNAVAILABLE, "the issuer's key set has no key for signatures, or more than %d", JWT_KEYS_MAX);
    }
    mem_wipe(fetch.bearer, sizeof(fetch.bearer));
    enc_free(&fetch.answer);
    return rc;
}
