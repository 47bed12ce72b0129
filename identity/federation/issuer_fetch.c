#include "identity/federation/issuer_fetch.h"

#include "common/base/mem.h"
#include "identity/federation/jwt.h"
#include "remote/http/answer_text.h"
#include "remote/http/http_client.h"

#include <strings.h>

#define REDIRECTS_MAX 3

struct fetch {
    const struct provider *provider;
    struct http_client *client;
    uint64_t deadline_ns;
    char bearer[JWT_BYTES_MAX + 1]; /* empty: none */
    struct enc answer;
};

/* Each redirect is a call of its own, and so passes the address filter. A token is never sent on. */
static enum errc get_following(struct fetch *fetch, const char *url, const char *scheme, unsigned redirects_left, struct error *e)
{
    if (strncasecmp(url, scheme, strlen(scheme)) != 0) {
        return error_set(e, ERRC_UNAVAILABLE, "the URL is not https, or redirects to another scheme");
    }
    struct http_call call = { .method = "GET",
                              .url = url,
                              .deadline_ns = fetch->deadline_ns,
                              .answer_bytes_max = ISSUER_ANSWER_BYTES_MAX,
                              .retry = HTTP_RETRY_THROTTLED };
    char message[ANSWER_MESSAGE_BYTES];
    enum errc rc = ERRC_OK;
    if (*fetch->bearer != '\0') {
        char *value = mem_format("Bearer %s", fetch->bearer);
        http_call_header(&call, "Authorization", value);
        mem_wipe(value, strlen(value));
        mem_free(value);
    }
    http_call_run(fetch->client, &call);
    if (call.outcome != HTTP_CALL_ANSWERED) {
        rc = error_set(e, ERRC_UNAVAILABLE, "%s", call.problem);
    } else if (call.status == 200) {
        enc_raw(&fetch->answer, call.answer.data, call.answer.len);
    } else if (call.location == NULL || call.status / 100 != 3 || *fetch->bearer != '\0') {
        rc = error_set(e, ERRC_UNAVAILABLE, "it answers with status %ld%s", call.status,
                       answer_message_suffix(enc_slice(&call.answer), message));
    } else if (redirects_left == 0) {
        rc = error_set(e, ERRC_UNAVAILABLE, "it redirects more than %d times", REDIRECTS_MAX);
    } else {
        rc = get_following(fetch, call.location, scheme, redirects_left - 1, e);
    }
    http_call_end(&call);
    return rc;
}

static enum errc get(struct fetch *fetch, const char *url, bool needs_tls, struct error *e)
{
    const bool may_be_plain = !needs_tls && *fetch->bearer == '\0' && fetch->provider->is_roots && strncmp(url, "http:", 5) == 0;
    struct error why = ERROR_INIT;
    enc_reset(&fetch->answer);
    const enum errc rc = get_following(fetch, url, may_be_plain ? "http://" : "https://", REDIRECTS_MAX, &why);
    return rc == ERRC_OK ? ERRC_OK : error_set(e, rc, "%.120s: %s", url, why.text);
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
        rc = error_set(e, ERRC_UNAVAILABLE, "%.120s: the response is not JSON with issuer and jwks_uri", url);
    } else if (rc == ERRC_OK && !slice_equal(provider_subject_of(said), subject)) {
        rc = error_set(e, ERRC_UNAVAILABLE, "the issuer identifies itself as '%.120s': use that as the provider's URL", said);
    } else if (rc == ERRC_OK) {
        rc = get(fetch, keys_url, strncmp(url, "http:", 5) != 0, e);
    }
    json_decref(document);
    mem_free(url);
    return rc;
}

enum errc issuer_fetch(const struct provider *provider, json_t **ret_keys, struct error *e)
{
    const char *given = provider_text(provider, "keys"), *keys_url = provider_text(provider, "keys-url");
    const struct http_route route = { .proxy = provider->is_roots ? provider_text(provider, "proxy") : provider->tenant_proxy,
                                      .filter = { .forbidden = provider->forbidden, .public_only = !provider->is_roots },
                                      .ca_file = provider_text(provider, "ca-file"),
                                      .trusts_ca_file_only = true };
    struct fetch fetch = { .provider = provider,
                           .client = http_client_create(&route),
                           .deadline_ns = http_deadline_ns(provider_number(provider, "timeout") * UINT64_C(1000)) };
    enum errc rc = given != NULL ? ERRC_OK : bearer_read(&fetch, e);
    if (rc == ERRC_OK && given == NULL) {
        rc = keys_url != NULL ? get(&fetch, keys_url, false, e) : discovered_get(&fetch, e);
    }
    if (rc == ERRC_OK && (*ret_keys = jwt_keys_read(given != NULL ? slice_str(given) : enc_slice(&fetch.answer))) == NULL) {
        rc = error_set(e, ERRC_UNAVAILABLE, "the issuer's key set has no key for signatures, or more than %d", JWT_KEYS_MAX);
    }
    mem_wipe(fetch.bearer, sizeof(fetch.bearer));
    enc_free(&fetch.answer);
    http_client_destroy(fetch.client);
    return rc;
}
