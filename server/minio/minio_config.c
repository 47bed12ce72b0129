/* `mc admin config` for notify_webhook: each of its entries is a webhook target with MinIO's message format. */
#include "features/identity/store/users_change.h"
#include "gateway/events/target_list.h"
#include "server/minio/minio_verbs.h"
#include "server/server.h"

#define SUBSYSTEM "notify_webhook"
#define NAMELESS  "_" /* as in MinIO's ARNs */

static bool is_webhook(struct slice text)
{
    return slice_starts(text, slice_str(SUBSYSTEM));
}

/* Takes "notify_webhook[:NAME]" off the text. NULL: the name is not valid, and the error is set. */
static const char *name_take(struct minio_request *request, struct slice *text)
{
    const uint8_t *blank = text->len > 0 ? memchr(text->data, ' ', text->len) : NULL;
    const struct slice word = slice_of(text->data, blank != NULL ? (size_t)(blank - text->data) : text->len);
    *text = slice_skip(*text, word.len);
    if (slice_equal_str(word, SUBSYSTEM)) {
        return NAMELESS;
    }
    const struct slice name = slice_skip(word, strlen(SUBSYSTEM ":"));
    if (slice_starts(word, slice_str(SUBSYSTEM ":")) && target_name_valid(name)) {
        return arena_strndup(&request->arena, name.data, name.len);
    }
    (void)server_fail(&request->e, 400, "this is not a valid name for a webhook: see 'cairn target --help'");
    return NULL;
}

unsigned minio_config_get(struct minio_request *request, json_t **ret_json)
{
    struct slice key = slice_str(minio_param(request, "key"));
    if (!is_webhook(key)) {
        return minio_settings_get(request, key);
    }
    const bool wants_all = slice_equal_str(key, SUBSYSTEM);
    const char *name = name_take(request, &key);
    json_t *answer = NULL, *target;
    size_t index;
    (void)ret_json;
    if (name == NULL) {
        return 400;
    }
    const unsigned status = minio_ask(request, "GET", "/admin/v1/targets", NULL, NULL, &answer);
    json_array_foreach(json_object_get(answer, "targets"), index, target)
    {
        if (strcmp(minio_text(target, "kind"), "webhook") == 0 && (wants_all || strcmp(minio_text(target, "name"), name) == 0)) {
            enc_format(&request->bytes, SUBSYSTEM ":%s endpoint=%s\n", minio_text(target, "name"), minio_text(target, "url"));
        }
    }
    json_decref(answer);
    if (status != 200 || request->bytes.len > 0) {
        return status;
    }
    if (!wants_all) {
        return identity_fail(&request->e, 404, "there is no webhook '%s'", name);
    }
    enc_format(&request->bytes, SUBSYSTEM " enable=off endpoint=\n");
    return 200;
}

static unsigned webhook_remove(struct minio_request *request, const char *name)
{
    json_t *answer = NULL;
    const unsigned status = minio_ask(request, "GET", "/admin/v1/targets", NULL, NULL, &answer);
    const bool exists = strcmp(minio_text(minio_named(json_object_get(answer, "targets"), name), "kind"), "webhook") == 0;
    json_decref(answer);
    return exists ? minio_change(request, "/admin/v1/targets/remove", json_pack("{s:s}", "name", name)) : status;
}

/* The journal is every target's queue, so queue_dir and queue_limit have nothing to set. */
static bool key_is_taken(const char *key)
{
    static const char *const keys[] = { "enable", "endpoint", "auth_token", "queue_dir", "queue_limit", "comment" };
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (strcmp(key, keys[i]) == 0) {
            return true;
        }
    }
    return false;
}

static unsigned webhook_set(struct minio_request *request, const char *name, json_t *pairs)
{
    const char *key, *token = minio_text(pairs, "auth_token"), *enable = minio_text(pairs, "enable");
    json_t *value;
    json_object_foreach(pairs, key, value)
    {
        if (!key_is_taken(key) && json_string_length(value) > 0) {
            return identity_fail(&request->e, 400, "a webhook has no setting '%.64s' here: see 'cairn target --help'", key);
        }
    }
    if (strcmp(enable, "off") == 0 || strcmp(enable, "false") == 0) {
        return webhook_remove(request, name);
    }
    if (*minio_text(pairs, "endpoint") == '\0') {
        return server_fail(&request->e, 400, "give endpoint=URL: each call replaces all settings of the webhook");
    }
    json_t *settings = json_pack("{s:s,s:s}", "url", minio_text(pairs, "endpoint"), "format", "minio");
    if (*token != '\0') { /* a token of two words brings its own scheme */
        (void)json_object_set_new(settings, "authorization", json_sprintf("%s%s", strchr(token, ' ') != NULL ? "" : "Bearer ", token));
    }
    return minio_change(request, "/admin/v1/targets",
                        json_pack("{s:s,s:s,s:o,s:b}", "name", name, "kind", "webhook", "settings", settings, "replace", true));
}

unsigned minio_config_set(struct minio_request *request, json_t **ret_json)
{
    struct slice text = request->body;
    if (!is_webhook(text)) {
        return minio_settings_set(request, text);
    }
    const char *name = name_take(request, &text);
    (void)ret_json;
    if (name == NULL) {
        return 400;
    }
    json_t *pairs = minio_pairs_read(text);
    const unsigned status = webhook_set(request, name, pairs);
    json_decref(pairs);
    return status;
}

unsigned minio_config_reset(struct minio_request *request, json_t **ret_json)
{
    struct slice text = request->body;
    if (!is_webhook(text)) {
        return minio_settings_reset(request, text);
    }
    const char *name = name_take(request, &text);
    (void)ret_json;
    if (name == NULL) {
        return 400;
    }
    if (s3_trim(text).len > 0) {
        return server_fail(&request->e, 400, "single settings cannot be reset: set the webhook again without them");
    }
    return webhook_remove(request, name);
}
