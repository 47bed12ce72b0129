#include "features/identity/federation/issuer_fetch.h"

#include "common/base/base64.h"
#include "common/base/mem.h"
#include "features/identity/federation/jwt.h"
#include "features/remote/http/answer_text.h"
#include "features/remote/http/http_client.h"
#include "gateway/s3/s3_uri.h"

#include <strings.h>

#define REDIRECTS_MAX 3

struct fetch {
    const struct provider *provider;
    struct http_route route;
    struct http_client *client;
    uint64_t deadline_ns;
    char bearer[JWT_BYTES_MAX + 1]; /* empty: none */
    struct enc answer;
    json_t *document; /* of the discovery */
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

static bool discovery_uses_tls(const struct provider *provider)
{
    const char *given = provider_text(provider, "discovery-url");
    return strncmp(given != NULL ? given : provider->url, "http:", 5) != 0;
}

static enum errc document_get(struct fetch *fetch, const char *url, struct error *e)
{
    const char *said, *keys_url;
    const enum errc rc = get(fetch, url, false, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    fetch->document = json_loadb((const char *)fetch->answer.data, fetch->answer.len, 0, NULL);
    if (json_unpack(fetch->document, "{s:s,s:s}", "issuer", &said, "jwks_uri", &keys_url) != 0) {
        return error_set(e, ERRC_UNAVAILABLE, "%.120s: the response is not JSON with issuer and jwks_uri", url);
    }
    if (!slice_equal(provider_subject_of(said), provider_subject_of(fetch->provider->url))) {
        return error_set(e, ERRC_UNAVAILABLE, "the issuer identifies itself as '%.120s': use that as the provider's URL", said);
    }
    return ERRC_OK;
}

static enum errc discover(struct fetch *fetch, struct error *e)
{
    const char *issuer = fetch->provider->url, *given = provider_text(fetch->provider, "discovery-url");
    const struct slice subject = provider_subject_of(issuer);
    char *url = given != NULL
                    ? mem_strdup(given)
                    : mem_format("%.*s/.well-known/openid-configuration", (int)((const char *)subject.data + subject.len - issuer), issuer);
    const enum errc rc = document_get(fetch, url, e);
    mem_free(url);
    return rc;
}

static enum errc discovered_get(struct fetch *fetch, struct error *e)
{
    const enum errc rc = discover(fetch, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    return get(fetch, json_string_value(json_object_get(fetch->document, "jwks_uri")), discovery_uses_tls(fetch->provider), e);
}

static void fetch_begin(struct fetch *fetch, const struct provider *provider)
{
    fetch->route = (struct http_route){ .proxy = provider->is_roots ? provider_text(provider, "proxy") : provider->tenant_proxy,
                                        .filter = { .forbidden = provider->forbidden, .public_only = !provider->is_roots },
                                        .ca_file = provider_text(provider, "ca-file"),
                                        .trusts_ca_file_only = true };
    fetch->provider = provider;
    fetch->client = http_client_create(&fetch->route);
    fetch->deadline_ns = http_deadline_ns(provider_number(provider, "timeout") * UINT64_C(1000));
}

static void fetch_end(struct fetch *fetch)
{
    mem_wipe(fetch->bearer, sizeof(fetch->bearer));
    enc_free(&fetch->answer);
    json_decref(fetch->document);
    http_client_destroy(fetch->client);
}

enum errc issuer_fetch(const struct provider *provider, json_t **ret_keys, struct error *e)
{
    const char *given = provider_text(provider, "keys"), *keys_url = provider_text(provider, "keys-url");
    struct fetch fetch = { 0 };
    fetch_begin(&fetch, provider);
    enum errc rc = given != NULL ? ERRC_OK : bearer_read(&fetch, e);
    if (rc == ERRC_OK && given == NULL) {
        rc = keys_url != NULL ? get(&fetch, keys_url, false, e) : discovered_get(&fetch, e);
    }
    if (rc == ERRC_OK && (*ret_keys = jwt_keys_read(given != NULL ? slice_str(given) : enc_slice(&fetch.answer))) == NULL) {
        rc = error_set(e, ERRC_UNAVAILABLE, "the issuer's key set has no key for signatures, or more than %d", JWT_KEYS_MAX);
    }
    fetch_end(&fetch);
    return rc;
}

/* ---- the authorization code flow ---- */

/* Returns NULL after an error. The URL lives as long as the fetch. */
static const char *endpoint_find(struct fetch *fetch, const char *name, struct error *e)
{
    if (discover(fetch, e) != ERRC_OK) {
        return NULL;
    }
    const char *url = json_string_value(json_object_get(fetch->document, name));
    if (url == NULL || provider_subject_of(url).len == 0 || (discovery_uses_tls(fetch->provider) && strncmp(url, "https:", 6) != 0)) {
        (void)error_set(e, ERRC_UNAVAILABLE, "the issuer's discovery document has no https URL as its %s", name);
        return NULL;
    }
    return url;
}

static void field_add(struct enc *form, const char *name, const char *value)
{
    enc_format(form, "&%s=", name);
    s3_uri_encode(form, slice_str(value), false);
}

enum errc issuer_sign_in_url(const struct provider *provider, const struct issuer_sign_in *sign_in, struct enc *ret_url, struct error *e)
{
    struct fetch fetch = { 0 };
    fetch_begin(&fetch, provider);
    const char *url = endpoint_find(&fetch, "authorization_endpoint", e);
    const enum errc rc = url != NULL ? ERRC_OK : ERRC_UNAVAILABLE;
    if (url != NULL) {
        enc_format(ret_url, "%s%cresponse_type=code&code_challenge_method=S256", url, strchr(url, '?') != NULL ? '&' : '?');
        field_add(ret_url, "client_id", provider_console_client(provider));
        field_add(ret_url, "scope", provider_text(provider, "login-scopes"));
        field_add(ret_url, "redirect_uri", sign_in->redirect_uri);
        field_add(ret_url, "state", sign_in->state);
        field_add(ret_url, "code_challenge", sign_in->challenge);
        field_add(ret_url, "nonce", sign_in->challenge);
    }
    fetch_end(&fetch);
    return rc;
}

/* It is the default where the issuer lists no methods. */
static bool takes_basic_authentication(const json_t *document)
{
    const json_t *methods = json_object_get(document, "token_endpoint_auth_methods_supported");
    for (size_t i = 0; i < json_array_size(methods); i++) {
        const char *method = json_string_value(json_array_get(methods, i));
        if (method != NULL && strcmp(method, "client_secret_basic") == 0) {
            return true;
        }
    }
    return json_array_size(methods) == 0;
}

static void text_wipe(struct enc *text)
{
    mem_wipe(text->data, text->len);
    enc_free(text);
}

/* RFC 6749, 2.3.1 */
static void client_authenticate(const struct fetch *fetch, struct http_call *call, struct enc *form)
{
    const char *client = provider_console_client(fetch->provider), *secret = provider_text(fetch->provider, "client-secret");
    if (secret == NULL || !takes_basic_authentication(fetch->document)) {
        field_add(form, "client_id", client);
        if (secret != NULL) {
            field_add(form, "client_secret", secret);
        }
        return;
    }
    struct enc pair = ENC_INIT, header = ENC_INIT;
    s3_uri_encode(&pair, slice_str(client), false);
    enc_u8(&pair, ':');
    s3_uri_encode(&pair, slice_str(secret), false);
    enc_format(&header, "Basic ");
    (void)base64_encode(pair.data, pair.len, (char *)enc_reserve(&header, base64_len(pair.len) + 1));
    http_call_header(call, "Authorization", (const char *)header.data);
    text_wipe(&pair);
    text_wipe(&header);
}

static enum errc id_token_take(const struct http_call *call, char **ret_token, struct error *e)
{
    if (call->outcome != HTTP_CALL_ANSWERED) {
        return error_set(e, ERRC_UNAVAILABLE, "%s", call->problem);
    }
    json_t *json = json_loadb((const char *)call->answer.data, call->answer.len, 0, NULL);
    const char *token = json_string_value(json_object_get(json, "id_token")), *refusal = json_string_value(json_object_get(json, "error"));
    enum errc rc = ERRC_OK;
    if (call->status == 200 && token != NULL) {
        *ret_token = mem_strdup(token);
    } else if (refusal != NULL) {
        rc = error_set(e, ERRC_DENIED, "The identity provider refused the sign-in: %.64s.", refusal);
    } else if (call->status == 200) {
        rc = error_set(e, ERRC_DENIED, "The identity provider sent no ID token. Its login-scopes must include openid.");
    } else {
        rc = error_set(e, ERRC_UNAVAILABLE, "the token endpoint answers with status %ld", call->status);
    }
    json_decref(json);
    return rc;
}

static enum errc code_post(struct fetch *fetch, const char *url, const struct issuer_sign_in *sign_in, char **ret_token, struct error *e)
{
    struct http_call call = {
        .method = "POST", .url = url, .deadline_ns = fetch->deadline_ns, .answer_bytes_max = ISSUER_ANSWER_BYTES_MAX
    };
    struct enc form = ENC_INIT;
    enc_format(&form, "grant_type=authorization_code");
    field_add(&form, "code", sign_in->code);
    field_add(&form, "code_verifier", sign_in->verifier);
    field_add(&form, "redirect_uri", sign_in->redirect_uri);
    client_authenticate(fetch, &call, &form);
    http_call_header(&call, "Content-Type", "application/x-www-form-urlencoded");
    call.body = enc_slice(&form);
    http_call_run(fetch->client, &call);
    const enum errc rc = id_token_take(&call, ret_token, e);
    http_call_end(&call);
    text_wipe(&form);
    return rc;
}

enum errc issuer_code_redeem(const struct provider *provider, const struct issuer_sign_in *sign_in, char **ret_token, struct error *e)
{
    struct fetch fetch = { 0 };
    fetch_begin(&fetch, provider);
    const char *url = endpoint_find(&fetch, "token_endpoint", e);
    const enum errc rc = url != NULL ? code_post(&fetch, url, sign_in, ret_token, e) : ERRC_UNAVAILABLE;
    fetch_end(&fetch);
    return rc;
}
