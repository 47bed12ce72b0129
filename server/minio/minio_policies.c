/* Policies as MinIO's admin API has them. The built-in ones have its names (gateway/access/policy/policy_canned.c). */
#include "common/io/log.h"
#include "gateway/access/policy/minio_policy.h"
#include "gateway/s3/s3_time.h"
#include "server/minio/minio_verbs.h"
#include "server/server.h"

json_t *minio_policy_shown(const json_t *answer)
{
    json_t *written = json_object_get(answer, "as_written");
    return written != NULL ? written : json_object_get(answer, "policy");
}

/* The document of a policy; gives, in *ret_json. */
static unsigned document_ask(struct minio_request *request, const char *name, json_t **ret_json)
{
    json_t *answer = NULL;
    unsigned status = minio_ask(request, "GET", "/admin/v1/policies/show", name, NULL, &answer);
    *ret_json = json_incref(minio_policy_shown(answer));
    json_decref(answer);
    return status;
}

unsigned minio_policies(struct minio_request *request, json_t **ret_json)
{
    json_t *answer = NULL;
    unsigned status = minio_ask(request, "GET", "/admin/v1/policies", NULL, NULL, &answer);
    size_t index;
    json_t *policy;
    *ret_json = status == 200 ? json_object() : NULL;
    json_array_foreach(json_object_get(answer, "policies"), index, policy) {
        const char *name = json_string_value(json_object_get(policy, "name"));
        json_t *document = NULL;
        if (document_ask(request, name, &document) == 200) {
            (void)json_object_set_new(*ret_json, name, document);
        } else {
            minio_forget(request); /* it was deleted meanwhile, or cannot be read: 'cairn policy list' says so */
        }
    }
    json_decref(answer);
    return status;
}

unsigned minio_policy(struct minio_request *request, json_t **ret_json)
{
    const char *name = minio_param(request, "name");
    json_t *document = NULL;
    request->code = MINIO_NO_POLICY;
    unsigned status = document_ask(request, name, &document);
    bool described = strcmp(minio_param(request, "v"), "2") == 0;
    *ret_json = status != 200 ? NULL : described ? json_pack("{s:s,s:O}", "PolicyName", name, "Policy", document) : json_incref(document);
    json_decref(document);
    return status;
}

json_t *minio_policy_text(struct minio_request *request, const char *name, struct slice given)
{
    struct enc text = ENC_INIT;
    json_auto_t *notes = json_array();
    const bool is_valid = minio_policy_adapt(given, MINIO_POLICY_SENT, &text, notes, &request->e) == ERRC_OK;
    json_t *json = is_valid ? json_stringn((const char *)given.data, given.len) : NULL;
    enc_free(&text);
    if (is_valid && json_array_size(notes) > 0) { /* mc has no way to show them */
        json_auto_t *joined = minio_joined(notes);
        LOG_WARN(log_event("policy_adapted"), log_text("name", name), log_text("note", json_string_value(joined)));
    }
    return json;
}

unsigned minio_policy_add(struct minio_request *request, json_t **ret_json)
{
    (void)ret_json;
    request->code = "MalformedPolicy";
    json_t *text = minio_policy_text(request, minio_param(request, "name"), request->body);
    if (text == NULL) {
        return 400;
    }
    return minio_change(request, "/admin/v1/policies",
                        json_pack("{s:s,s:o,s:b}", "name", minio_param(request, "name"), "policy", text, "minio_meaning", true));
}

unsigned minio_policy_remove(struct minio_request *request, json_t **ret_json)
{
    (void)ret_json;
    request->code = MINIO_NO_POLICY;
    const char *name = minio_param(request, "name");
    const unsigned status = minio_delete(request, "/admin/v1/policies/delete", name);
    if (status != 404) {
        return status;
    }
    /* Start scripts remove a policy before they create it. One whose name differs only in case is still there, and they must hear that. */
    const struct error refusal = request->e;
    minio_forget(request);
    const bool is_missing = minio_ask(request, "GET", "/admin/v1/policies/show", name, NULL, NULL) == 404;
    request->e = is_missing ? (struct error)ERROR_INIT : refusal;
    return is_missing ? 200 : 404;
}

/* ---- attach, detach ---- */

struct holder { const char *kind, *name; }; /* "user" or "group" */

static unsigned policy_move(struct minio_request *request, struct holder holder, const char *policy, bool attach)
{
    return minio_change(request, attach ? "/admin/v1/policies/attach" : "/admin/v1/policies/detach",
                        json_pack("{s:s,s:s}", "name", policy, holder.kind, holder.name));
}

static unsigned policy_find(struct minio_request *request, const char *name)
{
    return minio_ask(request, "GET", "/admin/v1/policies/show", name, NULL, NULL);
}

/* Before any is attached: an unknown one leaves everything as it was. */
static unsigned policies_find(struct minio_request *request, json_t *policies)
{
    unsigned status = 200;
    size_t index;
    json_t *policy;
    json_array_foreach(policies, index, policy) {
        status = status == 200 ? policy_find(request, json_string_value(policy)) : status;
    }
    return status;
}

/* The policies of a user or group, by the lists that the admin API has; gives. NULL: there is no such one. */
static json_t *policies_of(struct minio_request *request, struct holder holder, unsigned *ret_status)
{
    bool is_user = strcmp(holder.kind, "user") == 0;
    json_t *answer = NULL;
    *ret_status = minio_ask(request, "GET", is_user ? "/admin/v1/users" : "/admin/v1/groups", NULL, NULL, &answer);
    json_t *one = minio_named(json_object_get(answer, is_user ? "users" : "groups"), holder.name);
    json_t *found = json_incref(json_object_get(one, "policies"));
    json_decref(answer);
    if (*ret_status == 200 && found == NULL) {
        request->code = is_user ? MINIO_NO_USER : MINIO_NO_GROUP;
        *ret_status = server_fail(&request->e, 404, is_user ? "there is no such user: see 'cairn user list'"
                                                            : "there is no such group: see 'cairn group list'");
    }
    return found;
}

/* Scripts say it again: what is attached already, or was never attached, is no error. */
static unsigned policies_move(struct minio_request *request, struct holder holder, json_t *policies, bool attach)
{
    unsigned status = 0;
    json_decref(policies_of(request, holder, &status));
    status = status == 200 && attach ? policies_find(request, policies) : status;
    for (size_t i = 0; status == 200 && i < json_array_size(policies); i++) {
        status = policy_move(request, holder, json_string_value(json_array_get(policies, i)), attach);
        if (status == 404 && !attach) {
            minio_forget(request);
            status = 200;
        }
    }
    return status;
}

/* The one that is named: both, or neither, is an error. */
static bool holder_of(json_t *body, struct holder *ret)
{
    const char *user = json_string_value(json_object_get(body, "user"));
    const char *group = json_string_value(json_object_get(body, "group"));
    bool is_user = user != NULL && *user != '\0';
    bool is_group = group != NULL && *group != '\0';
    *ret = is_user ? (struct holder){ "user", user } : (struct holder){ "group", group };
    return is_user != is_group;
}

static unsigned associate(struct minio_request *request, bool attach, json_t **ret_json)
{
    char now[S3_TIME_ISO_BYTES];
    struct holder holder;
    json_t *body = minio_body(request);
    json_t *policies = json_object_get(body, "policies");
    request->code = MINIO_NO_POLICY;
    unsigned status = 400;
    if (body != NULL && !holder_of(body, &holder)) {
        status = server_fail(&request->e, 400, "specify either 'user' or 'group'");
    } else if (body != NULL && (!minio_are_texts(policies) || json_array_size(policies) == 0)) {
        status = server_fail(&request->e, 400, "'policies' must be a list of names");
    } else if (body != NULL) {
        status = policies_move(request, holder, policies, attach);
    }
    s3_time_iso(env_wall_ms(request->server->env), now);
    *ret_json = status == 200 ? json_pack("{s:O,s:s}", attach ? "policiesAttached" : "policiesDetached", policies, "updatedAt", now) : NULL;
    json_decref(body);
    return status;
}

unsigned minio_policy_attach(struct minio_request *request, json_t **ret_json)
{
    return associate(request, true, ret_json);
}

unsigned minio_policy_detach(struct minio_request *request, json_t **ret_json)
{
    return associate(request, false, ret_json);
}

/* ---- set: these and no others ---- */

/* "a,b" */
static bool is_in_list(const char *names, const char *name)
{
    size_t len = strlen(name);
    bool found = false;
    for (const char *at = names; !found && *at != '\0'; at += *at == ',' ? 1 : 0) {
        size_t at_len = strcspn(at, ",");
        found = at_len == len && memcmp(at, name, len) == 0;
        at += at_len;
    }
    return found;
}

/* What the holder has and the list has not. */
static unsigned others_detach(struct minio_request *request, struct holder holder, json_t *has, const char *names)
{
    unsigned status = 200;
    size_t index;
    json_t *policy;
    json_array_foreach(has, index, policy) {
        const char *name = json_string_value(policy);
        status = status == 200 && !is_in_list(names, name) ? policy_move(request, holder, name, false) : status;
    }
    return status;
}

/* Attaches each, or only looks whether there is such a policy. */
static unsigned names_each(struct minio_request *request, struct holder holder, const char *names, bool attach)
{
    unsigned status = 200;
    for (const char *at = names; status == 200 && *at != '\0';) {
        size_t len = strcspn(at, ",");
        const char *name = arena_format(&request->arena, "%.*s", (int)len, at);
        status = name == NULL ? 400 : attach ? policy_move(request, holder, name, true) : policy_find(request, name);
        at += at[len] == ',' ? len + 1 : len;
    }
    return status;
}

unsigned minio_policy_set(struct minio_request *request, json_t **ret_json)
{
    bool is_group = strcmp(minio_param(request, "isGroup"), "true") == 0;
    const struct holder holder = { is_group ? "group" : "user", minio_param(request, "userOrGroup") };
    const char *names = minio_param(request, "policyName");
    unsigned status = 0;
    (void)ret_json;
    request->code = MINIO_NO_POLICY;
    json_t *has = policies_of(request, holder, &status);
    status = status == 200 ? names_each(request, holder, names, false) : status;
    status = status == 200 ? names_each(request, holder, names, true) : status;
    status = status == 200 ? others_detach(request, holder, has, names) : status;
    json_decref(has);
    return status;
}
