#include "server/minio/minio_verbs.h"

#include "common/base/mem.h"
#include "common/messages/cluster_messages.h"
#include "gateway/s3/s3_uri.h"
#include "server/admin/admin_api.h"
#include "server/admin/admin_audit.h"
#include "server/admin/admin_verb.h"
#include "server/admin/security/route_denial.h"
#include "server/minio/minio_idp.h"
#include "server/server.h"

#include <stdlib.h>

static const struct minio_verb verbs[] = {
    /* method, path, verb, sealed body, sealed answer, 204, action */
    { "GET", "info", minio_info, false, false, false, MAY_STATUS_READ },
    { "GET", "storageinfo", minio_storage_info, false, false, false, MAY_STATUS_READ },
    { "GET", "datausageinfo", minio_data_usage, false, false, false, MAY_SETTING_READ },
    { "GET", "accountinfo", minio_account_info, false, false, false, MAY_SETTING_READ },
    { "POST", "service", minio_service, false, false, false, MAY_SERVICE_RESTART },
    { "GET", "list-users", minio_users, false, true, false, MAY_IDENTITY_READ },
    { "GET", "user-info", minio_user, false, false, false, MAY_IDENTITY_READ },
    { "PUT", "add-user", minio_user_add, true, false, false, MAY_IDENTITY_WRITE },
    { "PUT", "set-user-status", minio_user_state, false, false, false, MAY_IDENTITY_WRITE },
    { "DELETE", "remove-user", minio_user_remove, false, false, false, MAY_IDENTITY_WRITE },
    { "GET", "groups", minio_groups, false, false, false, MAY_IDENTITY_READ },
    { "GET", "group", minio_group, false, false, false, MAY_IDENTITY_READ },
    { "PUT", "update-group-members", minio_group_update, false, false, false, MAY_IDENTITY_WRITE },
    { "PUT", "set-group-status", minio_group_state, false, false, false, MAY_IDENTITY_WRITE },
    { "GET", "list-canned-policies", minio_policies, false, false, false, MAY_IDENTITY_READ },
    { "GET", "info-canned-policy", minio_policy, false, false, false, MAY_IDENTITY_READ },
    { "PUT", "add-canned-policy", minio_policy_add, false, false, false, MAY_IDENTITY_WRITE },
    { "DELETE", "remove-canned-policy", minio_policy_remove, false, false, false, MAY_IDENTITY_WRITE },
    { "POST", "idp/builtin/policy/attach", minio_policy_attach, true, true, false, MAY_IDENTITY_WRITE },
    { "POST", "idp/builtin/policy/detach", minio_policy_detach, true, true, false, MAY_IDENTITY_WRITE },
    { "PUT", "set-user-or-group-policy", minio_policy_set, false, false, false, MAY_IDENTITY_WRITE },
    { "GET", "idp/builtin/policy-entities", minio_policy_entities, false, true, false, MAY_IDENTITY_READ },
    { "PUT", "add-service-account", minio_key_add, true, true, false, MAY_IDENTITY_WRITE },
    { "POST", "update-service-account", minio_key_change, true, false, true, MAY_IDENTITY_WRITE },
    { "GET", "list-service-accounts", minio_keys, false, true, false, MAY_IDENTITY_READ },
    { "GET", "list-access-keys-bulk", minio_keys_of_all, false, true, false, MAY_IDENTITY_READ },
    { "GET", "info-service-account", minio_key, false, true, false, MAY_IDENTITY_READ },
    { "GET", "info-access-key", minio_key, false, true, false, MAY_IDENTITY_READ },
    { "DELETE", "delete-service-account", minio_key_remove, false, false, true, MAY_IDENTITY_WRITE },
    { "GET", MINIO_IDP_CONFIG, minio_idp_get, false, true, false, MAY_IDENTITY_READ },
    { "PUT", MINIO_IDP_CONFIG, minio_idp_add, true, false, false, MAY_IDENTITY_WRITE },
    { "POST", MINIO_IDP_CONFIG, minio_idp_update, true, false, false, MAY_IDENTITY_WRITE },
    { "DELETE", MINIO_IDP_CONFIG, minio_idp_remove, false, false, false, MAY_IDENTITY_WRITE },
    { "POST", "idp/ldap/policy/attach", minio_ldap_attach, true, true, false, MAY_IDENTITY_WRITE },
    { "POST", "idp/ldap/policy/detach", minio_ldap_detach, true, true, false, MAY_IDENTITY_WRITE },
    { "GET", "idp/ldap/policy-entities", minio_ldap_entities, false, true, false, MAY_IDENTITY_READ },
    { "GET", "get-bucket-quota", minio_quota, false, false, false, MAY_SETTING_READ },
    { "PUT", "set-bucket-quota", minio_quota_set, false, false, false, MAY_LIMIT_WRITE },
    { "GET", "get-config-kv", minio_config_get, false, true, false, MAY_SETTING_READ },
    { "PUT", "set-config-kv", minio_config_set, true, false, false, MAY_EVENT_WRITE },
    { "DELETE", "del-config-kv", minio_config_reset, true, false, false, MAY_EVENT_WRITE },
    { "GET", "export-iam", minio_iam_export, false, false, false, MAY_IDENTITY_READ },
    { "GET", "site-replication/status", minio_site_status, false, false, false, MAY_STATUS_READ },
    { "GET", "site-replication/info", minio_site_status, false, false, false, MAY_STATUS_READ },
    { "POST", "key/create", minio_kms_key_create, false, false, false, MAY_KMS_WRITE },
    { "POST", "kms/key/create", minio_kms_key_create, false, false, false, MAY_KMS_WRITE },
    { "GET", "key/list", minio_kms_keys, false, false, false, MAY_KMS_READ },
    { "GET", "kms/key/status", minio_kms_key_status, false, false, false, MAY_KMS_READ },
    { "GET", "key/status", minio_kms_key_status, false, false, false, MAY_KMS_READ },
};

const struct minio_verb *minio_verb_find(struct slice method, struct slice name)
{
    name = slice_starts(name, slice_str(MINIO_IDP_CONFIG)) ? slice_str(MINIO_IDP_CONFIG) : name;
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        if (slice_equal_str(method, verbs[i].method) && slice_equal_str(name, verbs[i].name)) {
            return &verbs[i];
        }
    }
    return NULL;
}

bool minio_verb_is_of_keys(const struct minio_verb *verb)
{
    return verb->run == minio_keys || verb->run == minio_keys_of_all || verb->run == minio_key || verb->run == minio_key_add ||
           verb->run == minio_key_change || verb->run == minio_key_remove;
}

/* ---- what they share ---- */

const char *minio_param(struct minio_request *request, const char *name)
{
    for (size_t i = 0; i < request->param_count; i++) {
        if (slice_equal_str(request->params[i].name, name)) {
            struct slice value = request->params[i].value;
            const char *text = arena_format(&request->arena, "%.*s", (int)value.len, (const char *)value.data);
            return text != NULL ? text : "";
        }
    }
    return "";
}

bool minio_is_asked(struct minio_request *request, const char *name, const char *value)
{
    bool is_named = false, is_asked = false;
    for (size_t i = 0; i < request->param_count; i++) {
        bool is_one = slice_equal_str(request->params[i].name, name) && request->params[i].value.len > 0;
        is_named = is_named || is_one;
        is_asked = is_asked || (is_one && slice_equal_str(request->params[i].value, value));
    }
    return is_asked || !is_named;
}

json_t *minio_body(struct minio_request *request)
{
    json_t *body = json_loadb((const char *)request->body.data, request->body.len, 0, NULL);
    if (!json_is_object(body)) {
        json_decref(body);
        (void)server_fail(&request->e, 400, "the body is not a JSON object");
        return NULL;
    }
    return body;
}

bool minio_are_texts(json_t *list)
{
    bool all = json_is_array(list);
    size_t index;
    json_t *one;
    json_array_foreach(list, index, one) {
        all = all && json_is_string(one);
    }
    return all;
}

/* What a change reads for its own use is shown to nobody, so no Deny applies to it. */
static struct admin_answer route_run(struct minio_request *request, const struct admin_request *asked)
{
    const bool is_shown_or_changes = slice_equal_str(request->http->method, "GET") || !slice_equal_str(asked->method, "GET");
    struct error e = ERROR_INIT;
    if (is_shown_or_changes && !request->caller->is_root) {
        const unsigned status = route_denial_check(&request->server->context, request->http, request->caller->access_key, asked, &e);
        if (status != 200) {
            request->code = status == 403 ? "AccessDenied" : "SlowDown";
            return admin_answer_error(status, e.text);
        }
    }
    /* A gateway of a cluster runs these by itself: all that they need is in the metadata. */
    return admin_verb_run(request->run, admin_route_find(asked->method, asked->path), asked->query, asked->body);
}

/* `parameter`: "name=" or "after=". */
static unsigned page_ask(struct minio_request *request, const char *method, const char *path, const char *parameter, const char *name,
                         json_t *body, json_t **ret_json)
{
    struct enc query = ENC_INIT;
    if (name != NULL) {
        enc_raw(&query, parameter, strlen(parameter));
        s3_uri_encode(&query, slice_str(name), false);
    }
    char *text = body != NULL ? json_dumps(body, JSON_COMPACT) : NULL;
    const struct admin_request asked = { slice_str(method), slice_str(path), enc_slice(&query), slice_str(text != NULL ? text : "") };
    struct admin_answer answer = route_run(request, &asked);
    admin_change_log(request->server, request->http->peer, slice_str(request->caller->arn), &asked, answer.status);
    request->is_recorded = true;
    json_t *json = json_loads(answer.text, 0, NULL);
    if (answer.status != 200) {
        const char *error = json_string_value(json_object_get(json, "error"));
        (void)server_fail(&request->e, answer.status, error != NULL ? error : "the command failed");
    }
    if (answer.status == 200 && ret_json != NULL) {
        *ret_json = json_incref(json);
    }
    json_decref(json);
    json_decref(body);
    if (text != NULL) {
        mem_wipe(text, strlen(text)); /* a secret key may be in it */
    }
    free(text);
    mem_wipe(answer.text, strlen(answer.text));
    free(answer.text);
    enc_free(&query);
    return answer.status;
}

unsigned minio_ask(struct minio_request *request, const char *method, const char *path, const char *name, json_t *body,
                   json_t **ret_json)
{
    json_t *all = NULL;
    unsigned status = page_ask(request, method, path, "name=", name, body, &all);
    while (status == 200 && json_is_string(json_object_get(all, "next"))) {
        json_t *page = NULL, *value;
        const char *member;
        status = page_ask(request, method, path, "after=", json_string_value(json_object_get(all, "next")), NULL, &page);
        (void)json_object_del(all, "next");
        json_object_foreach(page, member, value) {
            (void)(json_is_array(value) ? json_array_extend(json_object_get(all, member), value) : json_object_set(all, member, value));
        }
        json_decref(page);
    }
    if (status == 200 && ret_json != NULL) {
        *ret_json = json_incref(all);
    }
    json_decref(all);
    return status;
}

unsigned minio_change(struct minio_request *request, const char *path, json_t *body)
{
    return minio_ask(request, "POST", path, NULL, body, NULL);
}

unsigned minio_delete(struct minio_request *request, const char *path, const char *name)
{
    return minio_change(request, path, json_pack("{s:s,s:b}", "name", name, "exact_case", true));
}

void minio_forget(struct minio_request *request)
{
    error_clear(&request->e);
}

/* KEY=VALUE KEY=VALUE; mc adds no quotes, so a value goes on up to the next word that begins like a key. Gives. */
json_t *minio_pairs_read(struct slice text)
{
    json_t *pairs = json_object();
    struct slice key = SLICE_EMPTY;
    size_t value_at = 0;
    for (size_t at = 0; at <= text.len; at++) {
        size_t end = at;
        while (end < text.len && (text.data[end] == '_' || (text.data[end] >= 'a' && text.data[end] <= 'z'))) {
            end++;
        }
        const struct slice word = end > at ? slice_of(text.data + at, end - at) : SLICE_EMPTY;
        const bool is_key = word.len > 0 && (at == 0 || text.data[at - 1] == ' ') && end < text.len && text.data[end] == '=' &&
                            (memchr(word.data, '_', word.len) != NULL || word.len > strlen("title")); /* not cn= or ou= */
        if ((is_key || at == text.len) && key.len > 0) {
            struct slice value = slice_of(text.data + value_at, at - value_at - (is_key ? 1 : 0));
            const bool is_quoted = value.len >= 2 && value.data[0] == '"' && value.data[value.len - 1] == '"';
            if (is_quoted) {
                value = slice_of(value.data + 1, value.len - 2);
            }
            (void)json_object_setn_new(pairs, (const char *)key.data, key.len, json_stringn((const char *)value.data, value.len));
        }
        if (is_key) {
            key = word;
            value_at = end + 1;
        }
        if (word.len > 0) {
            at = end - 1;
        }
    }
    return pairs;
}

const char *minio_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text != NULL ? text : "";
}

json_t *minio_joined(json_t *texts)
{
    struct enc joined = ENC_INIT;
    size_t index;
    json_t *text;
    json_array_foreach(texts, index, text) {
        enc_raw(&joined, ",", index > 0 ? 1 : 0);
        enc_raw(&joined, json_string_value(text), json_string_length(text));
    }
    json_t *json = json_stringn(joined.len > 0 ? (const char *)joined.data : "", joined.len);
    enc_free(&joined);
    return json;
}

json_t *minio_named(json_t *list, const char *name)
{
    size_t index;
    json_t *one;
    json_array_foreach(list, index, one) {
        if (strcmp(json_string_value(json_object_get(one, "name")), name) == 0) {
            return one;
        }
    }
    return NULL;
}
