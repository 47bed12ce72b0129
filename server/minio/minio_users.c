/* Users and groups as MinIO's admin API has them. */
#include "server/minio/minio_verbs.h"
#include "server/server.h"

static json_t *user_json(json_t *user)
{
    const char *state = json_string_value(json_object_get(user, "state"));
    bool enabled = state != NULL && strcmp(state, "enabled") == 0;
    return json_pack("{s:o,s:s,s:O,s:O}", "policyName", minio_joined(json_object_get(user, "policies")), "status",
                     enabled ? "enabled" : "disabled", "memberOf", json_object_get(user, "groups"), "updatedAt",
                     json_object_get(user, "created"));
}

unsigned minio_users(struct minio_request *request, json_t **ret_json)
{
    json_t *answer = NULL;
    unsigned status = minio_ask(request, "GET", "/admin/v1/users", NULL, NULL, &answer);
    size_t index;
    json_t *user;
    *ret_json = status == 200 ? json_object() : NULL;
    json_array_foreach(json_object_get(answer, "users"), index, user) {
        (void)json_object_set_new(*ret_json, json_string_value(json_object_get(user, "name")), user_json(user));
    }
    json_decref(answer);
    return status;
}

unsigned minio_user(struct minio_request *request, json_t **ret_json)
{
    json_t *user = NULL;
    request->code = MINIO_NO_USER;
    unsigned status = minio_ask(request, "GET", "/admin/v1/users/show", minio_param(request, "accessKey"), NULL, &user);
    *ret_json = status == 200 ? user_json(user) : NULL;
    json_decref(user);
    return status;
}

static unsigned state_read(struct minio_request *request, const char *state, bool *ret_enabled)
{
    *ret_enabled = strcmp(state, "enabled") == 0;
    return *ret_enabled || strcmp(state, "disabled") == 0 ? 200 : server_fail(&request->e, 400, "a status must be enabled or disabled");
}

static unsigned state_set(struct minio_request *request, const char *name, bool enabled)
{
    return minio_change(request, "/admin/v1/users/state", json_pack("{s:s,s:b}", "name", name, "enabled", enabled));
}

/*
 * This is MinIO's only way to change a secret. `mc` always sends the status "enabled", and start scripts repeat the call, so it neither
 * enables the user nor gives it a key that it lacks.
 */
static unsigned user_change(struct minio_request *request, const char *name, const char *secret, bool enabled)
{
    unsigned status = enabled ? 200 : state_set(request, name, false);
    if (status == 200) {
        status = minio_change(request, "/admin/v1/keys/change",
                              json_pack("{s:s,s:s,s:s}", "user", name, "access_key", name, "secret_key", secret));
    }
    if (status == 404) {
        minio_forget(request);
        return server_fail(&request->e, 409,
                           "this user already exists, but has no access key of its own name: add one with 'cairn key create', or choose "
                           "another name");
    }
    return status;
}

static unsigned user_add(struct minio_request *request, const char *name, const char *secret, bool enabled)
{
    json_auto_t *user = NULL;
    unsigned status = minio_ask(request, "GET", "/admin/v1/users/show", name, NULL, &user);
    if (status != 200 && status != 404) {
        return status;
    }
    if (status == 200 && strcmp(minio_text(user, "name"), name) == 0) {
        return user_change(request, name, secret, enabled);
    }
    minio_forget(request);
    status = minio_change(request, "/admin/v1/users",
                          json_pack("{s:s,s:s,s:s,s:s}", "name", name, "account", "root", "access_key", name, "secret_key", secret));
    return status == 200 && !enabled ? state_set(request, name, false) : status; /* nothing is attached to him meanwhile */
}

unsigned minio_user_add(struct minio_request *request, json_t **ret_json)
{
    json_t *body = minio_body(request);
    json_t *state = json_object_get(body, "status");
    const char *secret = json_string_value(json_object_get(body, "secretKey"));
    const char *state_text = state != NULL ? json_string_value(state) : "enabled";
    bool enabled = false;
    (void)ret_json;
    unsigned status = 400;
    if (secret != NULL) {
        status = state_read(request, state_text != NULL ? state_text : "", &enabled);
        status = status == 200 ? user_add(request, minio_param(request, "accessKey"), secret, enabled) : status;
    } else if (body != NULL) {
        status = server_fail(&request->e, 400, "a user needs a secret key");
    }
    json_decref(body);
    return status;
}

unsigned minio_user_state(struct minio_request *request, json_t **ret_json)
{
    bool enabled = false;
    (void)ret_json;
    request->code = MINIO_NO_USER;
    unsigned status = state_read(request, minio_param(request, "status"), &enabled);
    return status == 200 ? state_set(request, minio_param(request, "accessKey"), enabled) : status;
}

unsigned minio_user_remove(struct minio_request *request, json_t **ret_json)
{
    (void)ret_json;
    request->code = MINIO_NO_USER;
    return minio_delete(request, "/admin/v1/users/delete", minio_param(request, "accessKey"));
}

/* ---- groups ---- */

unsigned minio_groups(struct minio_request *request, json_t **ret_json)
{
    json_t *answer = NULL;
    unsigned status = minio_ask(request, "GET", "/admin/v1/groups", NULL, NULL, &answer);
    size_t index;
    json_t *group;
    *ret_json = status == 200 ? json_array() : NULL;
    json_array_foreach(json_object_get(answer, "groups"), index, group) {
        (void)json_array_append(*ret_json, json_object_get(group, "name"));
    }
    json_decref(answer);
    return status;
}

unsigned minio_group(struct minio_request *request, json_t **ret_json)
{
    json_t *answer = NULL;
    const char *name = minio_param(request, "group");
    request->code = MINIO_NO_GROUP;
    unsigned status = minio_ask(request, "GET", "/admin/v1/groups", NULL, NULL, &answer);
    json_t *group = minio_named(json_object_get(answer, "groups"), name);
    if (group != NULL) {
        *ret_json = json_pack("{s:s,s:s,s:O,s:o}", "name", name, "status",
                              json_is_false(json_object_get(group, "enabled")) ? "disabled" : "enabled", "members",
                              json_object_get(group, "members"), "policy", minio_joined(json_object_get(group, "policies")));
    } else if (status == 200) {
        status = server_fail(&request->e, 404, "there is no such group: see 'cairn group list'");
    }
    json_decref(answer);
    return status;
}

/* Before there is a change: an unknown one leaves everything as it was. */
static unsigned members_find(struct minio_request *request, json_t *members)
{
    unsigned status = 200;
    for (size_t i = 0; status == 200 && i < json_array_size(members); i++) {
        status = minio_ask(request, "GET", "/admin/v1/users/show", json_string_value(json_array_get(members, i)), NULL, NULL);
    }
    request->code = status == 404 ? MINIO_NO_USER : request->code;
    return status;
}

static unsigned members_change(struct minio_request *request, const char *name, json_t *members, bool leave)
{
    unsigned status = 200;
    size_t index;
    json_t *member;
    json_array_foreach(members, index, member) {
        if (status == 200) {
            status = minio_change(request, "/admin/v1/groups/member",
                                  json_pack("{s:s,s:O,s:b}", "group", name, "user", member, "member", !leave));
        }
    }
    return status;
}

static unsigned group_need(struct minio_request *request, const char *name)
{
    json_t *groups = NULL;
    unsigned status = minio_ask(request, "GET", "/admin/v1/groups", NULL, NULL, &groups);
    bool there = minio_named(json_object_get(groups, "groups"), name) != NULL;
    json_decref(groups);
    return status == 200 && !there ? minio_change(request, "/admin/v1/groups", json_pack("{s:s}", "name", name)) : status;
}

/* Members come to a group that need not be there before; without members, `isRemove` takes the group away. */
static unsigned group_update(struct minio_request *request, const char *name, json_t *members, bool leave)
{
    if (leave && json_array_size(members) == 0) {
        return minio_delete(request, "/admin/v1/groups/delete", name);
    }
    unsigned status = members_find(request, members);
    status = status == 200 && !leave ? group_need(request, name) : status;
    return status == 200 ? members_change(request, name, members, leave) : status;
}

/* NULL: it makes sense. What is absent may be null too. */
static const char *group_refusal(json_t *body)
{
    json_t *members = json_object_get(body, "members");
    json_t *leave = json_object_get(body, "isRemove");
    if (!json_is_string(json_object_get(body, "group"))) {
        return "'group' must name the group";
    }
    if (members != NULL && !json_is_null(members) && !minio_are_texts(members)) {
        return "'members' must be a list of users";
    }
    return leave == NULL || json_is_null(leave) || json_is_boolean(leave) ? NULL : "'isRemove' must be true or false";
}

unsigned minio_group_update(struct minio_request *request, json_t **ret_json)
{
    json_t *body = minio_body(request);
    const char *refusal = body != NULL ? group_refusal(body) : NULL;
    (void)ret_json;
    request->code = MINIO_NO_GROUP;
    unsigned status = 400;
    if (refusal != NULL) {
        status = server_fail(&request->e, 400, refusal);
    } else if (body != NULL) {
        status = group_update(request, json_string_value(json_object_get(body, "group")), json_object_get(body, "members"),
                              json_is_true(json_object_get(body, "isRemove")));
    }
    json_decref(body);
    return status;
}

unsigned minio_group_state(struct minio_request *request, json_t **ret_json)
{
    bool enabled = false;
    (void)ret_json;
    const unsigned status = state_read(request, minio_param(request, "status"), &enabled);
    if (status != 200) {
        return status;
    }
    request->code = MINIO_NO_GROUP;
    return minio_change(request, "/admin/v1/groups/state",
                        json_pack("{s:s,s:b}", "name", minio_param(request, "group"), "enabled", enabled));
}
