#include "gateway/access/author.h"

#include "gateway/access/session_token.h"
#include "gateway/s3/s3_request.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

#define CONTEXT_VALUE_BYTES_MAX 256

static const char *const context_keys[AUTHOR_CONTEXT_KEYS] = { "aws:SourceIp",        "aws:SecureTransport", "aws:UserAgent",
                                                               "aws:Referer",         "s3:TlsVersion",       "s3:authType",
                                                               "s3:signatureversion", "s3:signatureAge",     "s3:x-amz-content-sha256" };

static void text_set(json_t *json, const char *name, struct slice text)
{
    if (text.len > 0) {
        (void)json_object_set_new(json, name, json_stringn((const char *)text.data, text.len));
    }
}

static int bytes_append(const char *bytes, size_t len, void *out)
{
    enc_raw(out, bytes, len);
    return 0;
}

static bool needs_token(const struct principal *principal)
{
    return principal->session != NULL && !session_acts_as_key(principal->session) && principal->session->use != SESSION_FOR_OWN_KEYS;
}

struct slice author_access_key(const struct principal *principal, struct slice signing_key)
{
    return session_acts_as_key(principal->session) ? principal->session->parent_key : signing_key;
}

static const char *kind_word(const struct principal *principal)
{
    if (principal->kind == PRINCIPAL_ROOT) {
        return "root";
    }
    if (principal->kind == PRINCIPAL_ANONYMOUS) {
        return "anonymous";
    }
    if (needs_token(principal)) {
        return "session";
    }
    return principal->limits[PRINCIPAL_KEY_POLICY].applies || principal->kind == PRINCIPAL_FEDERATED ? "key" : "user";
}

struct slice author_assumer_key(const struct principal *principal)
{
    return principal->session != NULL && principal->session->kind == SESSION_ROLE ? principal->session->parent_key : SLICE_EMPTY;
}

void author_write(const struct author_request *request, struct enc *out)
{
    author_write_assumed(request, NULL, out);
}

void author_write_assumed(const struct author_request *request, const struct principal *assumer, struct enc *out)
{
    const struct principal *principal = request->principal;
    json_t *json = json_pack("{s:s}", "kind", kind_word(principal));
    text_set(json, "arn", principal->arn);
    text_set(json, "name", principal_full_name(principal));
    text_set(json, "id", principal->user_id);
    text_set(json, "key", author_access_key(principal, request->access_key));
    text_set(json, "token", needs_token(principal) ? request->token : SLICE_EMPTY);
    if (assumer != NULL) {
        text_set(json, "assumer", principal_full_name(assumer));
        text_set(json, "assumer_id", assumer->user_id);
    }
    for (size_t i = 0; i < AUTHOR_CONTEXT_KEYS; i++) {
        struct policy_values values;
        if (request->value(request->data, slice_str(context_keys[i]), &values) && values.count == 1) {
            const struct slice text = values.items[0];
            text_set(json, context_keys[i], slice_of(text.data, text.len < CONTEXT_VALUE_BYTES_MAX ? text.len : CONTEXT_VALUE_BYTES_MAX));
        }
    }
    (void)json_dump_callback(json, bytes_append, out, JSON_COMPACT);
    json_decref(json);
}

static struct slice text_of(const json_t *json, const char *name)
{
    const char *text = json_string_value(json_object_get(json, name));
    return slice_str(text != NULL ? text : "");
}

static const struct identity *active_user_find(struct identity_set *set, struct slice name)
{
    const struct identity *user = identity_set_find(set, IDENTITY_USER, name);
    if (user == NULL || user->damage != ERRC_OK || user->disabled || identity_is_refused(set, user)) {
        return NULL;
    }
    return user;
}

static bool assumer_is_active(const json_t *stored, struct identity_set *set, const struct principal *session)
{
    const struct slice key = author_assumer_key(session);
    struct slice name = text_of(stored, "assumer"), id = text_of(stored, "assumer_id");
    if (key.len == 0) {
        return true;
    }
    if (id.len == 0) {
        const struct principal *holder = identity_account(set, ACCOUNT_BY_ACCESS_KEY, key);
        if (holder == NULL) {
            return false;
        }
        name = principal_full_name(holder);
        id = holder->user_id;
    }
    if (slice_equal(id, identity_set_config(set)->root->user_id)) {
        return true;
    }
    const struct identity *user = active_user_find(set, name);
    return user != NULL && slice_equal(user->id, id);
}

/* Returns no reference. */
static struct principal *principal_find(const json_t *stored, struct identity_set *set, uint64_t wall_ms)
{
    const struct slice kind = text_of(stored, "kind");
    struct identity_login login;
    if (slice_equal_str(kind, "root")) {
        return identity_set_config(set)->root;
    }
    if (slice_equal_str(kind, "session")) { /* at time 0 nothing has expired */
        const bool is_valid = identity_login_session(set, text_of(stored, "key"), text_of(stored, "token"), 0, &login) == LOGIN_OK;
        return is_valid && assumer_is_active(stored, set, login.principal) ? login.principal : NULL;
    }
    if (slice_equal_str(kind, "key")) {
        return identity_login_key(set, text_of(stored, "key"), wall_ms, &login) == LOGIN_OK ? login.principal : NULL;
    }
    const struct identity *user = slice_equal_str(kind, "user") ? active_user_find(set, text_of(stored, "name")) : NULL;
    return user != NULL ? identity_principal(set, user) : NULL;
}

void author_open(struct author *author, struct slice stored, struct identity_set *set, struct slice region, uint64_t wall_ms)
{
    json_t *json = json_loadb((const char *)stored.data, stored.len, 0, NULL);
    *author = (struct author){ .stored = json, .arn = (const char *)text_of(json, "arn").data, .region = region };
    for (size_t i = 0; i < AUTHOR_CONTEXT_KEYS; i++) {
        author->context[i] = text_of(json, context_keys[i]);
    }
    s3_time_iso(wall_ms, author->time_text);
    (void)snprintf(author->epoch_text, sizeof(author->epoch_text), "%" PRIu64, wall_ms / 1000);
    author->time = slice_str(author->time_text);
    author->epoch = slice_str(author->epoch_text);
    if (slice_equal_str(text_of(json, "kind"), "anonymous")) {
        author->principal = principal_anonymous();
        author->arn = "anonymous";
        return;
    }
    struct principal *found = principal_find(json, set, wall_ms);
    if (found != NULL && slice_equal(found->user_id, text_of(json, "id"))) {
        author->principal = principal_ref(found);
    }
}

void author_close(struct author *author)
{
    principal_unref(author->principal);
    json_decref(author->stored);
    *author = (struct author){ .principal = NULL };
}

bool author_value(void *data, struct slice key, struct policy_values *ret)
{
    const struct author *author = data;
    for (size_t i = 0; i < AUTHOR_CONTEXT_KEYS; i++) {
        if (s3_name_equal(key, context_keys[i])) {
            *ret = (struct policy_values){ &author->context[i], 1 };
            return author->context[i].len > 0;
        }
    }
    const char *const keys[] = { "aws:CurrentTime", "aws:EpochTime", "aws:RequestedRegion" };
    const struct slice *const values[] = { &author->time, &author->epoch, &author->region };
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (s3_name_equal(key, keys[i])) {
            *ret = (struct policy_values){ values[i], 1 };
            return values[i]->len > 0;
        }
    }
    return false;
}
