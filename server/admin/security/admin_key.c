/* Admin verbs of access keys. A secret key is shown once, by whoever made it; afterwards nobody can ask for it. */
#include "common/base/assert.h"
#include "common/base/duration.h"
#include "features/identity/store/key_use.h"
#include "features/identity/store/users_change.h"
#include "gateway/access/policy/policy_written.h"
#include "gateway/auth/auth_sigv4.h"
#include "gateway/s3/s3_time.h"
#include "server/admin/admin_api.h"
#include "server/admin/buckets/limits_end.h"
#include "server/admin/security/admin_identities.h"
#include "server/server.h"

#include <stdio.h>

#define EXPIRES_SECONDS_MAX (UINT64_C(3650) * 86400)
#define LABEL_BYTES_MAX 64
#define NO_KEY "there is no access key '%.128s': see 'cairn key list'"
#define DESCRIPTION_BYTES_MAX 1024

/* ---- what a key has beside its pair ---- */

/* Where the body has that member; "" takes away what was there. False: it is no text, too long, or has control characters. */
static bool line_take(const struct admin_query *query, const char *name, size_t most, struct slice *line)
{
    const json_t *given = json_object_get(query->body, name);
    const struct slice text = slice_str(identity_body_text(query, name));
    bool valid = given == NULL || (json_is_string(given) && text.len <= most);
    for (size_t i = 0; i < text.len; i++) {
        valid = valid && text.data[i] >= ' ' && text.data[i] != 0x7f;
    }
    *line = given != NULL ? text : *line;
    return valid;
}

static unsigned end_take(struct users_change *change, struct identity_key *key)
{
    const char *after = identity_body_text(change->query, "expires");
    const json_t *at = json_object_get(change->query->body, "expires_at");
    const uint64_t seconds = *after != '\0' ? duration_seconds(after, EXPIRES_SECONDS_MAX) : 0;
    if (*after != '\0' && seconds == 0) {
        return server_fail(change->e, 400, "a key's lifetime must be a duration such as 10m, 12h or 90d, at most ten years");
    }
    key->expires_ms = seconds > 0 ? change->now_ms + seconds * 1000 : json_is_null(at) ? 0 : key->expires_ms;
    if (at != NULL && !json_is_null(at) &&
        (!s3_time_parse_iso(slice_str(identity_body_text(change->query, "expires_at")), &key->expires_ms) || key->expires_ms <= change->now_ms)) {
        return server_fail(change->e, 400, "a key's expiry must be a time in the future, such as 2040-01-31T00:00:00Z");
    }
    return 200;
}

static unsigned details_take(struct users_change *change, struct identity_key *key)
{
    const json_t *policy = json_object_get(change->query->body, "key_policy");
    if (!line_take(change->query, "key_name", LABEL_BYTES_MAX, &key->label) ||
        !line_take(change->query, "description", DESCRIPTION_BYTES_MAX, &key->description)) {
        return identity_fail(change->e, 400, "a key's name can have at most %d bytes, its description %d, and no control characters",
                             LABEL_BYTES_MAX, DESCRIPTION_BYTES_MAX);
    }
    if (policy != NULL) { /* null takes it away; an empty text is a mistake, and must not give more */
        key->policy = SLICE_EMPTY;
        key->is_strict = !json_is_null(policy);
    }
    const unsigned status = policy != NULL && !json_is_null(policy) ? identity_policy_take(change, "key_policy", &key->policy) : 200;
    return status == 200 ? end_take(change, key) : status;
}

/* ---- create ---- */

/* A pair that clients have already, or a new one. */
static unsigned pair_make(struct users_change *change)
{
    const char *access_key = identity_body_text(change->query, "access_key");
    const char *secret_key = identity_body_text(change->query, "secret_key");
    if ((*access_key != '\0') != (*secret_key != '\0')) {
        return server_fail(change->e, 400, "specify both an access key and its secret key, or neither");
    }
    if (*access_key == '\0') {
        credentials_id_make(change->process->env, "AKIA", change->access_key);
        credentials_secret_make(change->process->env, change->secret_key);
        return 200;
    }
    if (credentials_check(access_key, secret_key, change->e) != ERRC_OK) {
        return 400;
    }
    (void)snprintf(change->access_key, sizeof(change->access_key), "%s", access_key);
    (void)snprintf(change->secret_key, sizeof(change->secret_key), "%s", secret_key);
    return 200;
}

/* Moves the target's own key of this name to the end of its keys, where the answer looks for it. NULL: it has none. */
static struct identity_key *own_key_take(struct identity *user, const char *access_key)
{
    for (uint32_t i = 0; i < user->key_count; i++) {
        if (slice_equal_str(user->keys[i].access_key, access_key)) {
            const struct identity_key key = user->keys[i];
            memmove(&user->keys[i], &user->keys[i + 1], (user->key_count - i - 1) * sizeof(key));
            user->keys[user->key_count - 1] = key;
            return &user->keys[user->key_count - 1];
        }
    }
    return NULL;
}

/* The new secret comes in one write, so that clients are never without one. The key keeps its state, and the limits that are not named. */
static unsigned key_replace(struct users_change *change, struct identity_key *key)
{
    key->secret_key = slice_str(change->secret_key);
    key->created_ms = change->now_ms;
    return details_take(change, key);
}

/* Start scripts run again. That succeeds only if it would change nothing. */
static unsigned key_repeat(struct users_change *change, const struct identity_key *key)
{
    struct identity_key wanted = { .secret_key = slice_str(change->secret_key) };
    const unsigned status = details_take(change, &wanted);
    if (status != 200) {
        return status;
    }
    if (key->disabled) {
        return server_fail(change->e, 409, "this access key already exists, and is disabled: adding it again does not enable it");
    }
    change->same = auth_text_equal(key->secret_key, wanted.secret_key) &&
                   slice_equal(policy_written_strip(key->policy), policy_written_strip(wanted.policy)) &&
                   key->expires_ms == wanted.expires_ms && slice_equal(key->label, wanted.label) &&
                   slice_equal(key->description, wanted.description);
    if (!change->same) {
        return server_fail(change->e, 409,
                           "this access key already exists with another secret, policy, expiry, name or description: edit the key instead");
    }
    return 200;
}

unsigned identity_key_add(struct users_change *change)
{
    struct identity *user = &change->target;
    const unsigned status = pair_make(change);
    if (status != 200) {
        return status;
    }
    struct identity_key *own = own_key_take(user, change->access_key);
    if (own != NULL && json_is_true(json_object_get(change->query->body, "replace"))) {
        return key_replace(change, own);
    }
    if (own != NULL && json_is_true(json_object_get(change->query->body, "may_exist"))) {
        return key_repeat(change, own);
    }
    if (user->key_count == IDENTITY_KEYS_MAX) {
        return identity_fail(change->e, 409, "a user can have at most %d access keys: delete one", IDENTITY_KEYS_MAX);
    }
    const struct slice access_key = slice_str(change->access_key);
    if (identity_set_key_owner(change->set, access_key) != NULL || slice_equal_str(access_key, change->process->credentials->access_key)) {
        return server_fail(change->e, 409, "this access key is already in use");
    }
    change->only_adds = true;
    user->keys[user->key_count] =
        (struct identity_key){ .access_key = access_key, .secret_key = slice_str(change->secret_key), .created_ms = change->now_ms };
    return details_take(change, &user->keys[user->key_count++]);
}

json_t *identity_key_answer(const struct users_change *change, json_t *json)
{
    const struct identity_key *key = &change->target.keys[change->target.key_count - 1];
    (void)json_object_set_new(json, "access_key", json_string(change->access_key));
    (void)json_object_set_new(json, "secret_key", json_string(change->secret_key));
    (void)json_object_set_new(json, "expires", identity_time_json(key->expires_ms));
    return json;
}

static unsigned create_decide(struct users_change *change)
{
    unsigned status = identity_target(change, IDENTITY_USER, identity_body_text(change->query, "user"));
    return status == 200 ? identity_key_add(change) : status;
}

static json_t *create_answer(const struct users_change *change, struct identity_set *set)
{
    (void)set;
    return identity_key_answer(change, json_pack("{s:o}", "user", identity_text_json(change->target.name)));
}

unsigned admin_key_create(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, create_decide, create_answer, ret_json, e);
}

/* ---- list ---- */

enum errc identity_use_add(struct server *server, struct identity_term term, json_t *json, struct error *e)
{
    uint64_t used_ms = 0;
    const enum errc rc = key_use_read(&server->context, term, &used_ms, e);
    (void)json_object_set_new(json, "last_used", identity_time_json(used_ms));
    return rc;
}

enum errc identity_keys_use_add(struct server *server, json_t *keys, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < json_array_size(keys) && rc == ERRC_OK; i++) {
        json_t *key = json_array_get(keys, i);
        rc = identity_use_add(server, identity_term_key(slice_str(json_string_value(json_object_get(key, "access_key")))), key, e);
    }
    return rc;
}

static void keys_add(const struct admin_query *query, struct identity_set *set, const struct identity *user, json_t *keys)
{
    json_t *his = identity_keys_json(user, env_wall_ms(query->server->env));
    (void)set;
    (void)json_array_extend(keys, his);
    json_decref(his);
}

static json_t *keys_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    if (admin_param(query, "name") == NULL) {
        return identity_page_json(query, set, IDENTITY_USER, "keys", keys_add);
    }
    const struct identity *user = identity_set_find(set, IDENTITY_USER, slice_str(admin_param(query, "name")));
    if (user == NULL) {
        *ret_status = identity_fail(e, 404, "there is no user '%.64s': see 'cairn user list'", admin_param(query, "name"));
        return NULL;
    }
    json_t *keys = identity_keys_json(user, env_wall_ms(query->server->env));
    *ret_status = identity_keys_use_add(query->server, keys, e) == ERRC_OK ? 200 : 503;
    return json_pack("{s:o}", "keys", keys);
}

unsigned admin_keys(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, keys_show, ret_json, e);
}

static uint32_t key_index(const struct identity *user, const char *access_key)
{
    uint32_t i = 0;
    while (!slice_equal_str(user->keys[i].access_key, access_key)) {
        i++;
        ASSERT(i < user->key_count);
    }
    return i;
}

static json_t *key_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    const char *access_key = admin_param_or(query, "name", "");
    const struct identity *user = identity_set_key_owner(set, slice_str(access_key));
    if (user == NULL) {
        *ret_status = identity_fail(e, 404, NO_KEY, access_key);
        return NULL;
    }
    const uint32_t index = key_index(user, access_key);
    const struct slice policy = user->keys[index].policy;
    json_t *keys = identity_keys_json(user, env_wall_ms(query->server->env));
    json_t *json = json_incref(json_array_get(keys, index));
    json_decref(keys);
    (void)json_object_set_new(json, "policy", policy.len > 0 ? json_loadb((const char *)policy.data, policy.len, 0, NULL) : json_null());
    (void)identity_written_add(json, policy);
    *ret_status = identity_use_add(query->server, identity_term_key(slice_str(access_key)), json, e) == ERRC_OK ? 200 : 503;
    return json;
}

unsigned admin_key_show(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, key_show, ret_json, e);
}

/* ---- disable, enable, delete ---- */

/* The key that the body names, as its place in the target. With "user" only one of his. */
static unsigned key_find(struct users_change *change, uint32_t *ret_index)
{
    const char *access_key = identity_body_text(change->query, "access_key");
    const char *whose = identity_body_text(change->query, "user");
    const struct identity *user = identity_set_key_owner(change->set, slice_str(access_key));
    if (user == NULL || (*whose != '\0' && !slice_equal_str(user->name, whose))) {
        return identity_fail(change->e, 404, NO_KEY, access_key);
    }
    change->target = *user;
    *ret_index = key_index(user, access_key);
    return 200;
}

static unsigned change_decide(struct users_change *change)
{
    const json_t *enabled = json_object_get(change->query->body, "enabled");
    const char *secret_key = identity_body_text(change->query, "secret_key");
    uint32_t index = 0;
    const unsigned status = key_find(change, &index);
    if (status != 200 || (enabled != NULL && !json_is_boolean(enabled))) {
        return status != 200 ? status : server_fail(change->e, 400, "'enabled' must be true or false");
    }
    struct identity_key *key = &change->target.keys[index];
    if (*secret_key != '\0' && credentials_check(identity_body_text(change->query, "access_key"), secret_key, change->e) != ERRC_OK) {
        return 400;
    }
    key->secret_key = *secret_key != '\0' ? slice_str(secret_key) : key->secret_key;
    key->disabled = enabled != NULL ? json_is_false(enabled) : key->disabled;
    return details_take(change, key);
}

static unsigned state_decide(struct users_change *change)
{
    const json_t *enabled = json_object_get(change->query->body, "enabled");
    uint32_t index = 0;
    unsigned status = key_find(change, &index);
    if (status != 200 || !json_is_boolean(enabled)) {
        return status != 200 ? status : server_fail(change->e, 400, "'enabled' must be true or false");
    }
    change->same = change->target.keys[index].disabled == !json_boolean_value(enabled);
    change->target.keys[index].disabled = !json_boolean_value(enabled);
    return 200;
}

static unsigned delete_decide(struct users_change *change)
{
    uint32_t index = 0;
    struct identity *user = &change->target;
    unsigned status = key_find(change, &index);
    if (status == 200) {
        (void)snprintf(change->access_key, sizeof(change->access_key), "%s", identity_body_text(change->query, "access_key"));
        change->afterwards = limits_end_of_key;
        user->key_count--;
        memmove(&user->keys[index], &user->keys[index + 1], (user->key_count - index) * sizeof(user->keys[0]));
    }
    return status;
}

static json_t *key_answer(const struct users_change *change, struct identity_set *set)
{
    (void)set;
    return json_pack("{s:s,s:o}", "access_key", identity_body_text(change->query, "access_key"), "user",
                     identity_text_json(change->target.name));
}

unsigned admin_key_state(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, state_decide, key_answer, ret_json, e);
}

unsigned admin_key_delete(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, delete_decide, key_answer, ret_json, e);
}

unsigned admin_key_change(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, change_decide, key_answer, ret_json, e);
}
