/* Further access keys of users, which MinIO calls service accounts. A user who has no admin action is let in for his own. */
#include "features/identity/store/root_keys.h"
#include "server/minio/minio_verbs.h"
#include "server/server.h"

#include <stdlib.h>

#define NEVER "1970-01-01T00:00:00Z" /* of new keys and in lists, as `mc` reads it: without any time it breaks off */

/* `never`: what stands for no end; NULL: null. */
static json_t *key_json(json_t *key, const char *never)
{
    const char *end = *minio_text(key, "expires") != '\0' ? minio_text(key, "expires") : never;
    return json_pack("{s:s,s:s,s:s,s:b,s:s,s:s,s:s?}", "accessKey", minio_text(key, "access_key"), "parentUser", minio_text(key, "user"),
                     "accountStatus", strcmp(minio_text(key, "state"), "enabled") == 0 ? "on" : "off", "impliedPolicy",
                     !json_is_true(json_object_get(key, "has_policy")), "name", minio_text(key, "name"), "description",
                     minio_text(key, "description"), "expiration", end);
}

/* Is it the key that the user signs in with, named like him? */
static bool is_own(json_t *key)
{
    return json_equal(json_object_get(key, "access_key"), json_object_get(key, "user")) != 0;
}

/* ---- whose ---- */

static unsigned denied(struct minio_request *request, const char *text)
{
    request->code = "AccessDenied";
    return server_fail(&request->e, 403, text);
}

static const char *caller_name(const struct minio_request *request)
{
    return request->caller->is_root ? ROOT_KEY_HOLDER : request->caller->user;
}

/* *ret_user: who is named, or the caller; "": a session, which has no further keys. */
static unsigned user_meant(struct minio_request *request, const char *named, const char **ret_user)
{
    const struct admin_caller *caller = request->caller;
    *ret_user = *named == '\0' || strcmp(named, caller->access_key) == 0 ? caller_name(request) : named;
    return !caller->only_own || strcmp(*ret_user, caller->user) == 0
               ? 200
               : denied(request, "access denied: viewing other users' keys requires cairn:IdentityRead, and changing them requires "
                                 "cairn:IdentityWrite");
}

/* A key that ends must not make one that does not. */
static unsigned changer_check(struct minio_request *request)
{
    json_t *key = NULL;
    if (!request->caller->only_own) {
        return 200;
    }
    const unsigned status = minio_ask(request, "GET", "/admin/v1/keys/show", request->caller->access_key, NULL, &key);
    const bool ends = *minio_text(key, "expires") != '\0';
    json_decref(key);
    return ends ? denied(request, "access denied: a key that expires cannot create or change keys without cairn:IdentityWrite") : status;
}

/* The key that the query names, for a change. Gives. */
static json_t *key_named(struct minio_request *request)
{
    request->code = MINIO_NO_KEY;
    return json_pack("{s:s,s:s*}", "access_key", minio_param(request, "accessKey"), "user",
                     request->caller->only_own ? request->caller->user : NULL);
}

/* ---- lists ---- */

unsigned minio_keys(struct minio_request *request, json_t **ret_json)
{
    const char *user;
    json_t *answer = NULL;
    json_t *accounts = json_array();
    size_t index;
    json_t *key;
    request->code = MINIO_NO_USER;
    unsigned status = user_meant(request, minio_param(request, "user"), &user);
    status = status == 200 && *user != '\0' ? minio_ask(request, "GET", "/admin/v1/keys", user, NULL, &answer) : status;
    if (status == 404 && strcmp(user, ROOT_KEY_HOLDER) == 0) { /* it is made with the first key */
        minio_forget(request);
        status = 200;
    }
    json_array_foreach(json_object_get(answer, "keys"), index, key) {
        if (!is_own(key)) {
            (void)json_array_append_new(accounts, key_json(key, NEVER));
        }
    }
    *ret_json = status == 200 ? json_pack("{s:O}", "accounts", accounts) : NULL;
    json_decref(accounts);
    json_decref(answer);
    return status;
}

/* Those who are named in `users`, or all; else only who asks. */
static bool is_asked_for(struct minio_request *request, const char *user)
{
    return strcmp(minio_param(request, "all"), "true") == 0 ||
           (*minio_param(request, "users") != '\0' ? minio_is_asked(request, "users", user) : strcmp(user, caller_name(request)) == 0);
}

unsigned minio_keys_of_all(struct minio_request *request, json_t **ret_json)
{
    json_t *answer = NULL;
    json_t *users = json_object();
    size_t index;
    json_t *key;
    const char *kind = minio_param(request, "listType"); /* users-only, sts-only (none are kept), svcacc-only, all */
    const char *user;
    bool shows_users = strcmp(kind, "svcacc-only") != 0 && strcmp(kind, "sts-only") != 0;
    bool shows_keys = strcmp(kind, "users-only") != 0 && strcmp(kind, "sts-only") != 0;
    unsigned status = user_meant(request, minio_param(request, "users"), &user);
    status = status == 200 ? minio_ask(request, "GET", "/admin/v1/keys", request->caller->only_own ? user : NULL, NULL, &answer) : status;
    json_array_foreach(json_object_get(answer, "keys"), index, key) {
        bool shows_key = shows_keys && !is_own(key);
        user = minio_text(key, "user");
        if (!is_asked_for(request, user) || (!shows_users && !shows_key)) {
            continue;
        }
        if (json_object_get(users, user) == NULL) {
            (void)json_object_set_new(users, user, json_pack("{s:[],s:[]}", "serviceAccounts", "stsKeys"));
        }
        if (shows_key) {
            (void)json_array_append_new(json_object_get(json_object_get(users, user), "serviceAccounts"), key_json(key, NEVER));
        }
    }
    *ret_json = status == 200 ? json_incref(users) : NULL;
    json_decref(users);
    json_decref(answer);
    return status;
}

/* A document as the text of a member. Gives. */
static json_t *document_text(const json_t *document)
{
    char *text = json_dumps(document, JSON_COMPACT | JSON_PRESERVE_ORDER | JSON_ENCODE_ANY);
    json_t *json = json_string(text != NULL ? text : "");
    free(text);
    return json;
}

/* Another's key and one that is not there get the same answer. */
unsigned minio_key(struct minio_request *request, json_t **ret_json)
{
    json_t *key = NULL;
    request->code = MINIO_NO_KEY;
    unsigned status = minio_ask(request, "GET", "/admin/v1/keys/show", minio_param(request, "accessKey"), NULL, &key);
    if (status == 404 || (status == 200 && request->caller->only_own && strcmp(minio_text(key, "user"), request->caller->user) != 0)) {
        minio_forget(request);
        status = server_fail(&request->e, 404, "there is no such access key: see 'cairn key list'");
    }
    if (status == 200) {
        const json_t *policy = minio_policy_shown(key);
        *ret_json = key_json(key, NULL);
        (void)json_object_set_new(*ret_json, "policy", json_is_object(policy) ? document_text(policy) : json_string(""));
    }
    json_decref(key);
    return status;
}

/* ---- changes ---- */

static bool is_given(json_t *body, const char *name)
{
    const char *text = json_string_value(json_object_get(body, name));
    return text != NULL ? *text != '\0' : json_object_get(body, name) != NULL && !json_is_null(json_object_get(body, name));
}

static void member_take(json_t *asked, const char *ours, json_t *body, const char *theirs)
{
    if (is_given(body, theirs)) {
        (void)json_object_set(asked, ours, json_object_get(body, theirs));
    }
}

/* As there, a policy without statements is none, and the year 1970 is no end. */
static bool limits_take(struct minio_request *request, json_t *asked, json_t *body, const char *policy_member, const char *end_member)
{
    const json_t *policy = json_object_get(body, policy_member), *statements = json_object_get(policy, "Statement");
    const bool is_none = json_is_object(policy) && json_object_size(policy) <= (json_object_get(policy, "Version") != NULL ? 1u : 0u) +
                                                                                   (statements != NULL ? 1u : 0u) &&
                         (statements == NULL || json_is_null(statements) || (json_is_array(statements) && json_array_size(statements) == 0));
    if (is_given(body, policy_member)) {
        json_auto_t *given = document_text(policy);
        json_t *text =
            is_none ? json_null() : minio_policy_text(request, minio_text(asked, "access_key"), slice_str(json_string_value(given)));
        if (json_object_set_new(asked, "key_policy", text) != 0) {
            return false;
        }
        (void)json_object_set_new(asked, "minio_meaning", json_true());
    }
    member_take(asked, "expires_at", body, end_member);
    if (strcmp(minio_text(body, end_member), NEVER) == 0) {
        (void)json_object_set_new(asked, "expires_at", json_null());
    }
    return true;
}

/* Takes `asked`. Start scripts run again, so adding the very same key again is no error. */
static unsigned root_key_add(struct minio_request *request, json_t *asked, json_t **ret_made)
{
    json_t *holder = json_pack("{s:s,s:s,s:s}", "name", ROOT_KEY_HOLDER, "account", "root", "policy", ROOT_KEY_POLICY);
    (void)json_object_update(holder, asked);
    json_auto_t *found = NULL;
    const unsigned status = minio_ask(request, "GET", "/admin/v1/users/show", ROOT_KEY_HOLDER, NULL, &found);
    minio_forget(request);
    /* A tenant with that name must not get root's keys. Creating the user is then refused. */
    if (status == 404 || (status == 200 && json_is_true(json_object_get(found, "owns_account")))) {
        json_decref(asked);
        return minio_ask(request, "POST", "/admin/v1/users", NULL, holder, ret_made);
    }
    json_decref(holder);
    (void)json_object_set_new(asked, "may_exist", json_true());
    return minio_ask(request, "POST", "/admin/v1/keys", NULL, asked, ret_made);
}

static unsigned key_add(struct minio_request *request, json_t *body, json_t **ret_made)
{
    const char *user;
    unsigned status = user_meant(request, minio_text(body, "targetUser"), &user);
    status = status == 200 ? changer_check(request) : status;
    if (status == 200 && *user == '\0') {
        request->code = "NotImplemented";
        return server_fail(&request->e, 501, "a session cannot own access keys: specify the user who will own the key");
    }
    if (status != 200) {
        return status;
    }
    json_t *asked = json_pack("{s:s,s:b}", "user", user, "exact_case", true);
    member_take(asked, "access_key", body, "accessKey");
    member_take(asked, "secret_key", body, "secretKey");
    member_take(asked, "key_name", body, "name");
    member_take(asked, "description", body, is_given(body, "description") ? "description" : "comment");
    if (!limits_take(request, asked, body, "policy", "expiration")) {
        json_decref(asked);
        return 400;
    }
    if (request->caller->is_root && strcmp(user, ROOT_KEY_HOLDER) == 0) {
        return root_key_add(request, asked, ret_made);
    }
    status = minio_ask(request, "POST", "/admin/v1/keys", NULL, asked, ret_made);
    request->code = status == 404 ? MINIO_NO_USER : request->code;
    return status;
}

unsigned minio_key_add(struct minio_request *request, json_t **ret_json)
{
    json_t *made = NULL;
    json_t *body = minio_body(request);
    const unsigned status = body != NULL ? key_add(request, body, &made) : 400;
    if (status == 200) {
        *ret_json =
            json_pack("{s:{s:s,s:s,s:s}}", "credentials", "accessKey", minio_text(made, "access_key"), "secretKey",
                      minio_text(made, "secret_key"), "expiration", is_given(made, "expires") ? minio_text(made, "expires") : NEVER);
    }
    json_decref(made);
    json_decref(body);
    return status;
}

/* "on" and "off" are what `mc` says. */
static unsigned key_change(struct minio_request *request, json_t *body)
{
    const char *state = minio_text(body, "newStatus");
    const bool enabled = strcmp(state, "on") == 0 || strcmp(state, "enabled") == 0;
    if (is_given(body, "newStatus") && !enabled && strcmp(state, "off") != 0 && strcmp(state, "disabled") != 0) {
        return server_fail(&request->e, 400, "the status of a key must be on or off");
    }
    json_t *asked = key_named(request);
    if (*state != '\0') {
        (void)json_object_set_new(asked, "enabled", json_boolean(enabled));
    }
    member_take(asked, "secret_key", body, "newSecretKey");
    member_take(asked, "key_name", body, "newName");
    member_take(asked, "description", body, "newDescription");
    if (!limits_take(request, asked, body, "newPolicy", "newExpiration")) {
        json_decref(asked);
        return 400;
    }
    return minio_change(request, "/admin/v1/keys/change", asked);
}

unsigned minio_key_change(struct minio_request *request, json_t **ret_json)
{
    if (request->caller->only_by_default) {
        return denied(request, "access denied: changing a key requires admin:UpdateServiceAccount or cairn:OwnKeyWrite");
    }
    json_t *body = minio_body(request);
    (void)ret_json;
    unsigned status = body != NULL ? changer_check(request) : 400;
    status = status == 200 ? key_change(request, body) : status;
    json_decref(body);
    return status;
}

unsigned minio_key_remove(struct minio_request *request, json_t **ret_json)
{
    (void)ret_json;
    if (request->caller->only_by_default && strcmp(minio_param(request, "accessKey"), request->caller->user) == 0) {
        return denied(request, "access denied: this is the user's own key, and not a service account");
    }
    const unsigned status = changer_check(request);
    return status == 200 ? minio_change(request, "/admin/v1/keys/delete", key_named(request)) : status;
}
