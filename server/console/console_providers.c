/* Sign-in through LDAP and OpenID Connect. The user gets the same policies as from STS without a role. */
#include "common/base/base64.h"
#include "common/base/digest.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/identity/federation/issuer_fetch.h"
#include "features/identity/federation/jwt.h"
#include "features/identity/federation/provider_turn.h"
#include "features/identity/store/users_change.h"
#include "gateway/access/text_list.h"
#include "server/config/public_url.h"
#include "server/console/console_actions.h"
#include "server/console/console_route.h"
#include "server/console/federated_keys.h"

#define PKCE_OTHERS         "-._~"
#define PKCE_CHARACTERS_MIN 43
#define PKCE_CHARACTERS_MAX 128
#define CODE_CHARACTERS_MAX 8192

static bool provider_offered(struct vouched *vouched, struct slice name, enum provider_type type)
{
    return vouched_provider_take(vouched, identity_set_find(vouched->set, IDENTITY_PROVIDER, name), type) && vouched->provider.is_roots &&
           (type == PROVIDER_LDAP || provider_console_client(&vouched->provider) != NULL);
}

static void providers_add(struct vouched *vouched, enum provider_type type, json_t *list)
{
    for (struct slice names = vouched_providers(vouched, type), name; text_list_next(&names, &name);) {
        if (provider_offered(vouched, name, type)) {
            const char *shown = provider_text(&vouched->provider, "display-name");
            (void)json_array_append_new(list, json_pack("{s:o,s:s,s:o}", "name", identity_text_json(name), "type", provider_type_text(type),
                                                        "display_name", identity_text_json(shown != NULL ? slice_str(shown) : name)));
        }
    }
}

static bool list_run(struct vouched *vouched)
{
    json_t *list = json_array();
    providers_add(vouched, PROVIDER_OIDC, list);
    providers_add(vouched, PROVIDER_LDAP, list);
    return console_answer(vouched->call, json_pack("{s:o}", "providers", list));
}

bool console_providers_list(struct query_call *call, struct identity_set *set)
{
    return vouched_run(call, set, list_run);
}

static bool session_issue(struct vouched *vouched)
{
    const uint64_t ends_ms = vouched->call->now_ms + provider_number(&vouched->provider, "max-seconds") * UINT64_C(1000);
    if (!console_session_begin(vouched->call, vouched->set, &vouched->session, ends_ms)) {
        return false;
    }
    federated_keys_refresh(vouched->call, vouched->set, &vouched->session);
    return true;
}

static bool ldap_run(struct vouched *vouched)
{
    vouched->issue = session_issue;
    return vouched_by_directory(vouched);
}

bool console_ldap_sign_in(struct query_call *call, struct identity_set *set)
{
    return vouched_run(call, set, ldap_run);
}

/* ---- OpenID Connect ---- */

static bool issuer_choose(struct vouched *vouched, struct issuer_sign_in *sign_in)
{
    const char *name, *uri = query_text(vouched->call, "RedirectUri");
    if (!query_text_check(vouched->call, "ProviderId", 1, IDENTITY_NAME_BYTES_MAX, NULL, &name)) {
        return false;
    }
    if (uri == NULL || public_url_origin(uri).len == 0 || strcmp(strrchr(uri, '/'), CONSOLE_CALLBACK_PATH) != 0) {
        return query_fail(vouched->call, 400, "ValidationError", "RedirectUri must be a URL that ends in " CONSOLE_CALLBACK_PATH ".");
    }
    sign_in->redirect_uri = uri;
    return provider_offered(vouched, slice_str(name), PROVIDER_OIDC) ||
           query_fail(vouched->call, 400, "InvalidParameterValue", "The console has no such identity provider.");
}

static bool issuer_fail(struct vouched *vouched, enum errc rc, const struct error *e)
{
    LOG_WARN(log_event("console_sign_in_failed"), log_slice("provider", vouched->provider.record->name), log_error_of(e));
    return rc == ERRC_DENIED ? vouched_fail(vouched, 403, "AccessDenied", e->text) : vouched_fail_away(vouched, rc, e);
}

static bool start_run(struct vouched *vouched)
{
    struct query_call *call = vouched->call;
    struct issuer_sign_in sign_in = { 0 };
    struct error e = ERROR_INIT;
    struct enc url = ENC_INIT;
    unsigned turn;
    if (!issuer_choose(vouched, &sign_in) || !query_text_check(call, "State", 1, PKCE_CHARACTERS_MAX, NULL, &sign_in.state) ||
        !query_text_check(call, "CodeChallenge", PKCE_CHARACTERS_MIN, PKCE_CHARACTERS_MIN, PKCE_OTHERS, &sign_in.challenge)) {
        return false;
    }
    enum errc rc = provider_turn_take(&vouched->provider, &turn, &e);
    if (rc == ERRC_OK) {
        rc = issuer_sign_in_url(&vouched->provider, &sign_in, &url, &e);
        provider_turn_end(turn);
    }
    if (rc != ERRC_OK) {
        return issuer_fail(vouched, rc, &e);
    }
    return console_answer(call, json_pack("{s:o}", "url", identity_text_json(query_keep(call, &url))));
}

bool console_openid_start(struct query_call *call, struct identity_set *set)
{
    return vouched_run(call, set, start_run);
}

static bool is_of_issuer(const struct jwt *jwt, const struct provider *provider)
{
    const struct slice subject = strstr(jwt->issuer, "://") != NULL ? provider_subject_of(jwt->issuer) : slice_str(jwt->issuer);
    return slice_equal(subject, provider->record->subject);
}

/* The nonce ties the token to the verifier even if the issuer ignores PKCE. The signature is checked afterwards. */
static bool token_is_for_sign_in(struct vouched *vouched, const char *token, const char *verifier)
{
    uint8_t hash[SHA256_BYTES];
    char challenge[2 * SHA256_BYTES];
    struct error e = ERROR_INIT;
    struct jwt jwt = { 0 };
    sha256_once(verifier, strlen(verifier), hash);
    (void)base64url_encode(hash, sizeof(hash), challenge);
    const char *nonce = jwt_parse(slice_str(token), &jwt, &e) == ERRC_OK ? json_string_value(json_object_get(jwt.claims, "nonce")) : NULL;
    const bool fits = nonce != NULL && strcmp(nonce, challenge) == 0 && is_of_issuer(&jwt, &vouched->provider);
    jwt_done(&jwt);
    return fits || query_fail(vouched->call, 400, "InvalidIdentityToken", "The identity provider's token does not belong to this sign-in.");
}

static bool finish_run(struct vouched *vouched)
{
    struct issuer_sign_in sign_in = { 0 };
    struct error e = ERROR_INIT;
    char *token = NULL;
    unsigned turn;
    if (!issuer_choose(vouched, &sign_in) || !query_text_check(vouched->call, "Code", 1, CODE_CHARACTERS_MAX, NULL, &sign_in.code) ||
        !query_text_check(vouched->call, "CodeVerifier", PKCE_CHARACTERS_MIN, PKCE_CHARACTERS_MAX, PKCE_OTHERS, &sign_in.verifier)) {
        return false;
    }
    enum errc rc = provider_turn_take(&vouched->provider, &turn, &e);
    if (rc == ERRC_OK) {
        rc = issuer_code_redeem(&vouched->provider, &sign_in, &token, &e);
        provider_turn_end(turn);
    }
    if (rc != ERRC_OK) {
        return issuer_fail(vouched, rc, &e);
    }
    vouched->issue = session_issue;
    const bool ok = token_is_for_sign_in(vouched, token, sign_in.verifier) && vouched_by_token(vouched, token);
    mem_wipe(token, strlen(token));
    mem_free(token);
    return ok;
}

bool console_openid_sign_in(struct query_call *call, struct identity_set *set)
{
    return vouched_run(call, set, finish_run);
}
