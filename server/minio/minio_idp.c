#include "server/minio/minio_idp.h"

#include "features/identity/federation/directory.h"
#include "features/identity/store/users_change.h"
#include "gateway/s3/s3_time.h"
#include "server/server.h"

#define WELL_KNOWN "/.well-known/openid-configuration"
#define NAMELESS "_"
#define NO_CONFIG "XMinioAdminNoSuchConfigTarget"

/* MinIO's keys that are settings here. The others are ignored: the console's redirect URI follows from its address. */
static const struct key {
    bool is_ldap;
    const char *theirs, *ours;
} keys[] = {
    { false, "client_id", "client-id" },
    { false, "claim_name", "policy-claim" },
    { false, "role_policy", "policy" },
    { false, "client_secret", "client-secret" },
    { false, "display_name", "display-name" },
    { false, "redirect_uri", NULL },
    { false, "redirect_uri_dynamic", NULL },
    { false, "scopes", "login-scopes" },
    { false, "comment", NULL },
    { true, "lookup_bind_dn", "bind-dn" },
    { true, "lookup_bind_password", "bind-password" },
    { true, "user_dn_search_base_dn", "user-base" },
    { true, "user_dn_search_filter", "user-filter" },
    { true, "group_search_base_dn", "group-base" },
    { true, "group_search_filter", "group-filter" },
    { true, "comment", NULL },
};
#define KEY_COUNT (sizeof(keys) / sizeof(keys[0]))

struct config {
    bool is_ldap;
    const char *type, *name; /* as MinIO calls it; ours, NULL: all of the type */
};

static unsigned config_read(struct minio_request *request, bool needs_name, struct config *ret)
{
    const struct slice rest = slice_skip(request->name, strlen(MINIO_IDP_CONFIG));
    char *type = arena_format(&request->arena, "%.*s", (int)rest.len, rest.len > 0 ? (const char *)rest.data : "");
    char *slash = type != NULL ? strchr(type, '/') : NULL;
    if (slash != NULL) {
        *slash = '\0';
    }
    if (type == NULL || (strcmp(type, "ldap") != 0 && strcmp(type, "openid") != 0) || (needs_name && slash == NULL)) {
        return server_fail(&request->e, 400, "the path must continue with openid/NAME or ldap/NAME");
    }
    *ret = (struct config){ *type == 'l', type, slash == NULL ? NULL : strcmp(slash + 1, NAMELESS) == 0 ? type : slash + 1 };
    return 200;
}

static bool is_of_type(const json_t *provider, const struct config *config)
{
    return strcmp(minio_text(provider, "type"), config->is_ldap ? "ldap" : "oidc") == 0 &&
           strcmp(minio_text(provider, "account"), ACCOUNT_ROOT) == 0;
}

static unsigned provider_ask(struct minio_request *request, const struct config *config, json_t **ret_provider)
{
    const unsigned status = minio_ask(request, "GET", "/admin/v1/idps/show", config->name, NULL, ret_provider);
    request->code = status != 200 ? NO_CONFIG : request->code;
    return status != 200 || is_of_type(*ret_provider, config) ? status : server_fail(&request->e, 404, "that provider is of another type");
}

/* ---- ls, info ---- */

/* Programs that were given it send it as RoleArn; any of this form means "no role". NULL: it has no policy for all. */
static const char *role_arn(struct minio_request *request, const json_t *provider)
{
    return *minio_text(json_object_get(provider, "settings"), "policy") != '\0' && strcmp(minio_text(provider, "type"), "oidc") == 0
               ? arena_format(&request->arena, "arn:minio:iam:::role/%s", minio_text(provider, "name"))
               : NULL;
}

static const char *name_shown(const json_t *provider, const struct config *config)
{
    return strcmp(minio_text(provider, "name"), config->type) == 0 ? NAMELESS : minio_text(provider, "name");
}

static unsigned list(struct minio_request *request, const struct config *config, json_t **ret_json)
{
    json_t *answer = NULL, *provider;
    size_t index;
    const unsigned status = minio_ask(request, "GET", "/admin/v1/idps", NULL, NULL, &answer);
    *ret_json = json_array();
    json_array_foreach(json_object_get(answer, "providers"), index, provider) {
        if (is_of_type(provider, config)) {
            (void)json_array_append_new(
                *ret_json, json_pack("{s:s,s:s,s:b,s:s*}", "type", config->type, "name", name_shown(provider, config), "enabled",
                                     strcmp(minio_text(provider, "state"), "enabled") == 0, "roleARN", role_arn(request, provider)));
        }
    }
    json_decref(answer);
    return status;
}

static void info_add(json_t *info, const char *key, const char *value, bool is_setting)
{
    if (value != NULL && *value != '\0') {
        (void)json_array_append_new(info, json_pack("{s:s,s:s,s:b,s:b}", "key", key, "value", value, "isCfg", is_setting, "isEnv", 0));
    }
}

unsigned minio_idp_get(struct minio_request *request, json_t **ret_json)
{
    struct config config = { 0 };
    json_t *provider = NULL;
    unsigned status = config_read(request, false, &config);
    if (status != 200 || config.name == NULL) {
        return status != 200 ? status : list(request, &config, ret_json);
    }
    status = provider_ask(request, &config, &provider);
    const json_t *settings = json_object_get(provider, "settings");
    json_t *info = json_array();
    info_add(info, "enable", strcmp(minio_text(provider, "state"), "enabled") == 0 ? "on" : "off", true);
    info_add(info, config.is_ldap ? "server_addr" : "config_url",
             arena_format(&request->arena, "%s%s", minio_text(settings, "url"), config.is_ldap ? "" : WELL_KNOWN), true);
    for (size_t i = 0; i < KEY_COUNT; i++) {
        if (keys[i].is_ldap == config.is_ldap && keys[i].ours != NULL) {
            info_add(info, keys[i].theirs, minio_text(settings, keys[i].ours), true);
        }
    }
    info_add(info, "roleARN", role_arn(request, provider), false);
    *ret_json = json_pack("{s:s,s:s,s:o}", "type", config.type, "name", name_shown(provider, &config), "info", info);
    json_decref(provider);
    return status;
}

/* ---- add, update, rm ---- */

static bool is_on(const json_t *pairs, const char *key)
{
    return strcmp(minio_text(pairs, key), "on") == 0 || strcmp(minio_text(pairs, key), "true") == 0;
}

static unsigned address_translate(struct minio_request *request, const json_t *pairs, json_t *settings)
{
    const char *address = minio_text(pairs, "server_addr");
    const bool is_plain = is_on(pairs, "server_insecure") || is_on(pairs, "server_starttls");
    struct enc urls = ENC_INIT;
    if (is_on(pairs, "tls_skip_verify")) {
        return server_fail(&request->e, 400,
                           "certificates are always checked: leave tls_skip_verify out, then run 'cairn idp set NAME ca-file=FILE'");
    }
    if (*address == '\0') {
        return json_object_get(pairs, "server_insecure") == NULL && json_object_get(pairs, "server_starttls") == NULL
                   ? 200
                   : server_fail(&request->e, 400, "server_insecure and server_starttls require server_addr");
    }
    for (struct slice rest = slice_str(address), one; provider_list_next(&rest, ',', &one);) {
        enc_format(&urls, "%s%s%.*s", urls.len > 0 ? "," : "", memmem(one.data, one.len, "://", 3) != NULL ? "" : is_plain ? "ldap://" : "ldaps://",
                   (int)one.len, (const char *)one.data);
    }
    (void)json_object_set_new(settings, "url", json_stringn((const char *)urls.data, urls.len));
    (void)json_object_set_new(settings, "tls", json_string(is_on(pairs, "server_insecure") && !is_on(pairs, "server_starttls") ? "none" : ""));
    enc_free(&urls);
    return 200;
}

/* MinIO separates scopes with commas. Without the scope openid, a provider sends no ID token, so nobody could log in. */
static void scopes_translate(struct minio_request *request, json_t *settings)
{
    char *scopes = arena_format(&request->arena, "%s", minio_text(settings, "login-scopes"));
    if (scopes == NULL || *scopes == '\0') {
        return;
    }
    for (char *comma = strchr(scopes, ','); comma != NULL; comma = strchr(comma, ',')) {
        *comma = ' ';
    }
    const char *padded = arena_format(&request->arena, " %s ", scopes);
    const bool has_openid = padded != NULL && strstr(padded, " openid ") != NULL;
    (void)json_object_set_new(settings, "login-scopes", json_sprintf("%s%s", has_openid ? "" : "openid ", scopes));
}

static unsigned issuer_translate(struct minio_request *request, const json_t *pairs, json_t *settings)
{
    const char *url = minio_text(pairs, "config_url"), *end = strstr(url, WELL_KNOWN);
    if (*url != '\0' && (end == NULL || end[strlen(WELL_KNOWN)] != '\0')) {
        return server_fail(&request->e, 400,
                           "config_url must end in " WELL_KNOWN "; for another URL, use discovery-url with 'cairn idp add'");
    }
    scopes_translate(request, settings);
    if (end != NULL) {
        (void)json_object_set_new(settings, "url", json_stringn(url, (size_t)(end - url)));
    }
    return 200;
}

static unsigned settings_translate(struct minio_request *request, bool is_ldap, json_t *pairs, json_t *settings)
{
    const char *others = is_ldap ? " enable server_addr server_insecure server_starttls tls_skip_verify " : " enable config_url ", *name;
    json_t *value;
    json_object_foreach(pairs, name, value) {
        size_t i = 0;
        while (i < KEY_COUNT && (keys[i].is_ldap != is_ldap || strcmp(keys[i].theirs, name) != 0)) {
            i++;
        }
        const char *word = arena_format(&request->arena, " %.64s ", name);
        if (i == KEY_COUNT && (word == NULL || strstr(others, word) == NULL)) {
            return identity_fail(&request->e, 400, "%.64s is not supported: 'cairn idp --help' lists the settings", name);
        }
        if (i < KEY_COUNT && keys[i].ours != NULL) {
            (void)json_object_set(settings, keys[i].ours, value);
        }
    }
    return is_ldap ? address_translate(request, pairs, settings) : issuer_translate(request, pairs, settings);
}

static unsigned config_write(struct minio_request *request, bool adds)
{
    struct config config = { 0 };
    json_t *pairs = minio_pairs_read(request->body), *settings = json_object(), *provider = NULL;
    unsigned status = config_read(request, true, &config);
    status = status == 200 && !adds ? provider_ask(request, &config, &provider) : status;
    status = status == 200 ? settings_translate(request, config.is_ldap, pairs, settings) : status;
    if (adds && !config.is_ldap && *minio_text(settings, "policy") == '\0' && *minio_text(settings, "policy-claim") == '\0') {
        (void)json_object_set_new(settings, "policy-claim", json_string("policy"));
    }
    json_t *enabled = json_object_get(pairs, "enable") != NULL ? json_boolean(is_on(pairs, "enable")) : NULL;
    if (status == 200) {
        status = minio_change(request, adds ? "/admin/v1/idps" : "/admin/v1/idps/set",
                              json_pack("{s:s,s:s,s:O*,s:O}", "name", config.name, "type", config.is_ldap ? "ldap" : "oidc", "enabled", enabled,
                                        "settings", settings));
    }
    json_decref(provider);
    json_decref(settings);
    json_decref(pairs);
    return status;
}

unsigned minio_idp_add(struct minio_request *request, json_t **ret_json)
{
    (void)ret_json;
    return config_write(request, true);
}

unsigned minio_idp_update(struct minio_request *request, json_t **ret_json)
{
    (void)ret_json;
    return config_write(request, false);
}

unsigned minio_idp_remove(struct minio_request *request, json_t **ret_json)
{
    struct config config = { 0 };
    json_t *provider = NULL;
    unsigned status = config_read(request, true, &config);
    (void)ret_json;
    status = status == 200 ? provider_ask(request, &config, &provider) : status;
    json_decref(provider);
    return status == 200 ? minio_change(request, "/admin/v1/idps/remove", json_pack("{s:s}", "name", config.name)) : status;
}

/* ---- policies of a directory's users and groups ---- */

/* The only one, or the one that mc has made. */
static unsigned directory_ask(struct minio_request *request, json_t **ret_provider)
{
    struct config config = { true, "ldap", "ldap" };
    json_t *all = NULL;
    unsigned status = list(request, &config, &all);
    const char *only = json_array_size(all) == 1 ? minio_text(json_array_get(all, 0), "name") : NAMELESS;
    config.name = strcmp(only, NAMELESS) != 0 ? only : config.name;
    status = status == 200 ? provider_ask(request, &config, ret_provider) : status;
    json_decref(all);
    return status;
}

/* mc takes a user's name where it takes his DN. */
static unsigned user_find(struct minio_request *request, const json_t *provider, const char *user, json_t **ret_person)
{
    json_t *answer = NULL;
    const bool is_dn = strchr(user, '=') != NULL || *user == '\0';
    const unsigned status = is_dn ? 200
                                  : minio_ask(request, "POST", "/admin/v1/idps/test", NULL,
                                              json_pack("{s:s,s:s}", "name", minio_text(provider, "name"), "user", user), &answer);
    *ret_person = is_dn ? json_pack("{s:s}", "dn", user) : json_incref(json_object_get(answer, "user"));
    json_decref(answer);
    return status;
}

static unsigned associate(struct minio_request *request, bool attaches, json_t **ret_json)
{
    char now[S3_TIME_ISO_BYTES];
    json_t *body = minio_body(request), *provider = NULL, *person = NULL, *policies = json_object_get(body, "policies");
    unsigned status = body != NULL ? directory_ask(request, &provider) : 400;
    status = status == 200 ? user_find(request, provider, minio_text(body, "user"), &person) : status;
    if (status == 200) {
        status = minio_change(request, attaches ? "/admin/v1/idps/attach" : "/admin/v1/idps/detach",
                              json_pack("{s:s,s:s,s:s,s:O*}", "name", minio_text(provider, "name"), "user", minio_text(person, "dn"),
                                        "group", minio_text(body, "group"), "policies", policies));
    }
    s3_time_iso(env_wall_ms(request->server->env), now);
    *ret_json =
        status == 200 ? json_pack("{s:O,s:s}", attaches ? "policiesAttached" : "policiesDetached", policies, "updatedAt", now) : NULL;
    json_decref(person);
    json_decref(provider);
    json_decref(body);
    return status;
}

unsigned minio_ldap_attach(struct minio_request *request, json_t **ret_json)
{
    return associate(request, true, ret_json);
}

unsigned minio_ldap_detach(struct minio_request *request, json_t **ret_json)
{
    return associate(request, false, ret_json);
}

/* Is `dn` among the parameters of that name, however they spell it? */
static bool is_named(struct minio_request *request, const char *kind, const char *dn)
{
    bool is = false;
    for (size_t i = 0; i < request->param_count && !is; i++) {
        struct error e = ERROR_INIT;
        struct enc given = ENC_INIT, normal = ENC_INIT;
        enc_raw(&given, request->params[i].value.data, request->params[i].value.len);
        enc_u8(&given, 0);
        is = slice_equal_str(request->params[i].name, kind) && directory_name_normalize((const char *)given.data, &normal, &e) == ERRC_OK &&
             slice_equal_str(enc_slice(&normal), dn);
        enc_free(&given);
        enc_free(&normal);
    }
    return is;
}

static void holder_note(json_t *by_policy, const char *policy, const char *kind, const char *dn)
{
    if (json_object_get(by_policy, policy) == NULL) {
        (void)json_object_set_new(by_policy, policy, json_pack("{s:s,s:[],s:[]}", "policy", policy, "users", "groups"));
    }
    (void)json_array_append_new(json_object_get(json_object_get(by_policy, policy), *kind == 'u' ? "users" : "groups"), json_string(dn));
}

unsigned minio_ldap_entities(struct minio_request *request, json_t **ret_json)
{
    char now[S3_TIME_ISO_BYTES];
    json_t *provider = NULL, *users = json_array(), *groups = json_array(), *policies = json_array(), *by_policy = json_object(), *one;
    const char *user = minio_param(request, "user"), *name;
    const bool by_policies = *minio_param(request, "policy") != '\0' || (*user == '\0' && *minio_param(request, "group") == '\0');
    size_t index;
    const unsigned status = *user == '\0' || strchr(user, '=') != NULL ? directory_ask(request, &provider)
                                                                       : server_fail(&request->e, 400, "--user must be a DN");
    json_array_foreach(json_object_get(provider, "mappings"), index, one) {
        const char *kind = json_object_get(one, "user") != NULL ? "user" : "group";
        const json_t *has = json_object_get(one, "policies");
        if (is_named(request, kind, minio_text(one, kind))) {
            (void)json_array_append(*kind == 'u' ? users : groups, one);
        }
        for (size_t i = 0; by_policies && i < json_array_size(has); i++) {
            if (minio_is_asked(request, "policy", json_string_value(json_array_get(has, i)))) {
                holder_note(by_policy, json_string_value(json_array_get(has, i)), kind, minio_text(one, kind));
            }
        }
    }
    json_object_foreach(by_policy, name, one) {
        (void)json_array_append(policies, one);
    }
    s3_time_iso(env_wall_ms(request->server->env), now);
    *ret_json =
        json_pack("{s:s,s:o,s:o,s:o}", "timestamp", now, "userMappings", users, "groupMappings", groups, "policyMappings", policies);
    json_decref(by_policy);
    json_decref(provider);
    return status;
}
