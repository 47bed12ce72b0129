#include "features/identity/federation/provider.h"

#include "features/identity/federation/client_certificate.h"
#include "features/identity/federation/directory.h"
#include "features/identity/federation/jwt.h"
#include "features/remote/http/url_parts.h"
#include "gateway/access/session_token.h"

#include <stdlib.h>

#define SETTING_BYTES_MAX (64u << 10)
#define URL_BYTES_MAX 255
#define CLIENT_IDS_MAX 100

enum { OIDC = 1 << PROVIDER_OIDC, LDAP = 1 << PROVIDER_LDAP, CERTIFICATE = 1 << PROVIDER_CERTIFICATE };
enum form { TEXT, SECRET, NUMBER, CHOICE, URL, FILE_NAME, PROXY };

static const struct setting {
    const char *name;
    unsigned types;
    enum form form;
    const char *initial, *other; /* the two of a choice */
    unsigned least, most;
} known[] = {
    { "policy", OIDC | LDAP | CERTIFICATE, .form = TEXT },
    { "max-seconds", OIDC | LDAP | CERTIFICATE, NUMBER, "43200", .least = SESSION_SECONDS_MIN, .most = SESSION_SECONDS_MAX },
    { "timeout", OIDC | LDAP, NUMBER, "5", .least = 1, .most = 30 },
    { "ca-file", OIDC | LDAP, .form = FILE_NAME },
    { "policy-claim", OIDC, .form = TEXT },
    { "groups-claim", OIDC, TEXT, .initial = "groups" },
    { "name-claim", OIDC, TEXT, .initial = "sub" },
    { "claims", OIDC, TEXT, .initial = "azp,amr,email,preferred_username,upn,groups" },
    { "discovery-url", OIDC, .form = URL },
    { "keys-url", OIDC, .form = URL },
    { "keys", OIDC, .form = TEXT },
    { "keys-seconds", OIDC, NUMBER, "300", .least = 1, .most = 86400 },
    { "refetch-seconds", OIDC, NUMBER, "5", .least = 1, .most = 3600 },
    { "proxy", OIDC, .form = PROXY },
    { "token-file", OIDC, .form = FILE_NAME },
    { "login-client", OIDC, .form = TEXT },
    { "login-scopes", OIDC, TEXT, .initial = "openid profile email" },
    { "console-client", OIDC, .form = TEXT },
    { "client-secret", OIDC, .form = SECRET },
    { "display-name", OIDC | LDAP, .form = TEXT },
    { "key-days", OIDC | LDAP, NUMBER, "30", .least = 0, .most = 3650 },
    { "tls", LDAP, CHOICE, "required", .other = "none" },
    { "bind-dn", LDAP, .form = TEXT },
    { "bind-password", LDAP, .form = SECRET },
    { "user-base", LDAP, .form = TEXT },
    { "user-filter", LDAP, TEXT, .initial = "(uid=%s)" },
    { "group-base", LDAP, .form = TEXT },
    { "group-filter", LDAP, TEXT, .initial = "(|(member=%d)(uniqueMember=%d))" },
    { "nesting", LDAP, NUMBER, "8", .least = 0, .most = 32 },
    { "session-groups", OIDC | LDAP, CHOICE, "all", .other = "mapped" },
    { "ca", CERTIFICATE, .form = TEXT },
    { "name-is-policy", CERTIFICATE, CHOICE, "yes", .other = "no" },
};

static const struct setting *setting_find(enum provider_type type, const char *name)
{
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if ((known[i].types & 1u << type) != 0 && strcmp(known[i].name, name) == 0) {
            return &known[i];
        }
    }
    return NULL;
}

const char *provider_type_text(enum provider_type type)
{
    static const char *const texts[] = { "oidc", "ldap", "certificate", "unknown" };
    return texts[type];
}

enum provider_type provider_type_of(const char *text)
{
    unsigned type = text != NULL ? PROVIDER_OIDC : PROVIDER_UNKNOWN;
    while (type < PROVIDER_UNKNOWN && strcmp(text, provider_type_text((enum provider_type)type)) != 0) {
        type++;
    }
    return (enum provider_type)type;
}

static struct provider provider_of(json_t *json, bool is_roots)
{
    const char *url = json_string_value(json_object_get(json, "url"));
    return (struct provider){ .type = provider_type_of(json_string_value(json_object_get(json, "type"))), .json = json,
                              .url = url != NULL ? url : "", .is_roots = is_roots };
}

void provider_init(struct provider *provider, const struct identity *record, const char *forbidden)
{
    *provider = provider_of(json_loadb((const char *)record->text.data, record->text.len, 0, NULL),
                            slice_equal_str(record->account, ACCOUNT_ROOT));
    provider->record = record;
    provider->forbidden = forbidden;
}

void provider_done(struct provider *provider)
{
    json_decref(provider->json);
    provider->json = NULL;
}

const char *provider_text(const struct provider *provider, const char *name)
{
    const char *text = json_string_value(json_object_get(json_object_get(provider->json, "settings"), name));
    const struct setting *setting = setting_find(provider->type, name);
    return setting == NULL ? NULL : text != NULL ? text : setting->initial;
}

unsigned provider_number(const struct provider *provider, const char *name)
{
    return (unsigned)strtoul(provider_text(provider, name), NULL, 10);
}

bool provider_setting_is(const struct provider *provider, const char *name, const char *value)
{
    const char *text = provider_text(provider, name);
    return text != NULL && strcmp(text, value) == 0;
}

json_t *provider_settings_shown(const struct provider *provider)
{
    json_t *shown = *provider->url != '\0' ? json_pack("{s:s}", "url", provider->url) : json_object(), *value;
    struct enc ids = ENC_INIT;
    const char *name;
    size_t index;
    json_array_foreach(json_object_get(provider->json, "client_ids"), index, value) {
        enc_format(&ids, "%s%s", index > 0 ? "," : "", json_is_string(value) ? json_string_value(value) : "");
    }
    if (ids.len > 0) {
        (void)json_object_set_new(shown, "client-id", json_stringn((const char *)ids.data, ids.len));
    }
    json_object_foreach(json_object_get(provider->json, "settings"), name, value) {
        const struct setting *setting = setting_find(provider->type, name);
        const bool has_password =
            setting != NULL && setting->form == PROXY && json_is_string(value) && strchr(json_string_value(value), '@') != NULL;
        (void)json_object_set_new(
            shown, name, setting != NULL && setting->form != SECRET && !has_password ? json_incref(value) : json_string("(not shown)"));
    }
    enc_free(&ids);
    return shown;
}

bool provider_list_next(struct slice *rest, char separator, struct slice *ret)
{
    while (rest->len > 0 && (rest->data[0] == ' ' || rest->data[0] == (uint8_t)separator)) {
        *rest = slice_skip(*rest, 1);
    }
    const uint8_t *end = rest->len > 0 ? memchr(rest->data, separator, rest->len) : NULL;
    *ret = slice_of(rest->data, end != NULL ? (size_t)(end - rest->data) : rest->len);
    *rest = end != NULL ? slice_skip(*rest, ret->len) : SLICE_EMPTY;
    while (ret->len > 0 && ret->data[ret->len - 1] == ' ') {
        ret->len--;
    }
    return ret->len > 0;
}

struct slice provider_subject_of(const char *url)
{
    const size_t scheme = strncmp(url, "https://", 8) == 0 ? 8 : strncmp(url, "http://", 7) == 0 ? 7 : strlen(url);
    struct slice subject = slice_str(url + scheme);
    subject.len -= subject.len > 0 && subject.data[subject.len - 1] == '/' ? 1 : 0;
    return subject;
}

/* ---- what may be set ---- */

static enum errc url_check(const char *name, const char *url, bool is_roots, struct error *e)
{
    if (provider_subject_of(url).len == 0 || strlen(url) > URL_BYTES_MAX || strpbrk(url, " \t\r\n#") != NULL) {
        return error_set(e, ERRC_INVALID, "%s must be https://HOST[/PATH], of at most %d bytes", name, URL_BYTES_MAX);
    }
    return is_roots || strncmp(url, "https:", 6) == 0
               ? ERRC_OK
               : error_set(e, ERRC_INVALID, "%s: only providers of root's account may use http", name);
}

static enum errc value_check(const struct setting *setting, const char *value, bool is_roots, struct error *e)
{
    const unsigned long number = value[strspn(value, "0123456789")] == '\0' ? strtoul(value, NULL, 10) : UINT32_MAX;
    if (setting->form == NUMBER && (number < setting->least || number > setting->most)) {
        return error_set(e, ERRC_INVALID, "%s must be a number from %u to %u", setting->name, setting->least, setting->most);
    }
    if (setting->form == CHOICE && strcmp(value, setting->initial) != 0 && strcmp(value, setting->other) != 0) {
        return error_set(e, ERRC_INVALID, "%s is %s or %s", setting->name, setting->initial, setting->other);
    }
    if (setting->form == FILE_NAME && (*value != '/' || !is_roots)) {
        return error_set(e, ERRC_INVALID, "%s must be an absolute path on the gateways, and is only for providers of root's account",
                         setting->name);
    }
    if (setting->form == PROXY && (!url_is_proxy(value) || !is_roots)) {
        return error_set(e, ERRC_INVALID, "proxy must look like " PROXY_URL_FORM ", and is only for providers of root's account");
    }
    return setting->form == URL ? url_check(setting->name, value, is_roots, e) : ERRC_OK;
}

static json_t *list_of(const char *text)
{
    json_t *list = json_array();
    for (struct slice rest = slice_str(text), one; provider_list_next(&rest, ',', &one);) {
        (void)json_array_append_new(list, json_stringn((const char *)one.data, one.len));
    }
    return list;
}

static enum errc setting_apply(const struct provider *provider, const char *name, const char *value, struct error *e)
{
    const struct setting *setting = setting_find(provider->type, name);
    json_t *settings = json_object_get(provider->json, "settings");
    if (value == NULL || strlen(value) > SETTING_BYTES_MAX) {
        return error_set(e, ERRC_INVALID, "%.64s must be a string of at most %u KiB", name, SETTING_BYTES_MAX >> 10);
    }
    if (strcmp(name, "url") == 0 && provider->type != PROVIDER_CERTIFICATE) {
        (void)json_object_set_new(provider->json, "url", json_string(value));
    } else if (strcmp(name, "client-id") == 0 && provider->type == PROVIDER_OIDC) {
        (void)json_object_set_new(provider->json, "client_ids", list_of(value));
    } else if (setting == NULL) {
        return error_set(e, ERRC_INVALID, "a provider of type %s has no setting '%.64s': see 'cairn idp --help'",
                         provider_type_text(provider->type), name);
    } else if (*value == '\0') {
        (void)json_object_del(settings, name);
    } else {
        (void)json_object_set_new(settings, name, json_string(value));
        return value_check(setting, value, provider->is_roots, e);
    }
    return ERRC_OK;
}

static bool client_is_accepted(const json_t *ids, const char *client)
{
    for (size_t i = 0; client != NULL && i < json_array_size(ids); i++) {
        if (json_is_string(json_array_get(ids, i)) && strcmp(json_string_value(json_array_get(ids, i)), client) == 0) {
            return true;
        }
    }
    return client == NULL;
}

const char *provider_console_client(const struct provider *provider)
{
    const char *client = provider_text(provider, "console-client");
    if (client != NULL || (provider_text(provider, "client-secret") == NULL && provider_text(provider, "display-name") == NULL)) {
        return client;
    }
    return json_string_value(json_array_get(json_object_get(provider->json, "client_ids"), 0));
}

static enum errc issuer_check(const struct provider *provider, struct error *e)
{
    const json_t *ids = json_object_get(provider->json, "client_ids");
    const char *keys = provider_text(provider, "keys"), *login = provider_text(provider, "login-client");
    json_t *usable = keys != NULL ? jwt_keys_read(slice_str(keys)) : NULL;
    const bool has_keys = usable != NULL;
    const bool knows_login = client_is_accepted(ids, login);
    json_decref(usable);
    if (!client_is_accepted(ids, provider_text(provider, "console-client"))) {
        return error_set(e, ERRC_INVALID, "console-client must be one of those in client-id");
    }
    if (!provider->is_roots && provider_console_client(provider) != NULL) {
        return error_set(e, ERRC_INVALID, "console-client, client-secret and display-name are only for providers of root's account");
    }
    if (json_array_size(ids) == 0 || json_array_size(ids) > CLIENT_IDS_MAX) {
        return error_set(e, ERRC_INVALID, "client-id must list the accepted token audiences (aud): 1 to %d, separated by commas",
                         CLIENT_IDS_MAX);
    }
    if (keys != NULL && !has_keys) {
        return error_set(e, ERRC_INVALID, "keys must be a JSON Web Key Set with 1 to %d keys for signatures: keys=@FILE", JWT_KEYS_MAX);
    }
    if ((keys != NULL) + (provider_text(provider, "keys-url") != NULL) + (provider_text(provider, "discovery-url") != NULL) > 1) {
        return error_set(e, ERRC_INVALID, "give only one of keys, keys-url and discovery-url");
    }
    return knows_login ? url_check("the issuer's URL", provider->url, provider->is_roots, e)
                       : error_set(e, ERRC_INVALID, "login-client must be one of those in client-id");
}

enum errc provider_settings_apply(json_t *json, json_t *settings, bool is_roots, struct error *e)
{
    struct provider provider = provider_of(json, is_roots);
    const char *name;
    json_t *value;
    if (provider.type == PROVIDER_UNKNOWN || (!is_roots && provider.type != PROVIDER_OIDC)) {
        return error_set(e, ERRC_INVALID, "a provider's type must be oidc or, in root's account, ldap or certificate");
    }
    if (!json_is_object(json_object_get(json, "settings"))) {
        (void)json_object_set_new(json, "settings", json_object());
    }
    json_object_foreach(settings, name, value) {
        if (setting_apply(&provider, name, json_string_value(value), e) != ERRC_OK) {
            return ERRC_INVALID;
        }
    }
    provider = provider_of(json, is_roots);
    return provider.type == PROVIDER_OIDC   ? issuer_check(&provider, e)
           : provider.type == PROVIDER_LDAP ? directory_settings_check(&provider, e)
                                            : client_certificate_authorities(provider_text(&provider, "ca"), NULL, e);
}
