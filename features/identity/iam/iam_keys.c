#include "features/identity/iam/iam_keys.h"

#include "features/identity/iam/iam_page.h"
#include "features/identity/iam/iam_shapes.h"
#include "features/identity/store/key_use.h"
#include "features/identity/store/root_keys.h"
#include "features/service/service_context.h"

#include <stdio.h>

static void key_write(struct iam_call *call, const struct identity_key *key)
{
    const bool has_ended = key->expires_ms != 0 && call->query->now_ms >= key->expires_ms;
    s3_xml_element(call->out, "UserName", identity_short_name(call->entity->name));
    s3_xml_element(call->out, "AccessKeyId", key->access_key);
    s3_xml_element_str(call->out, "Status", key->disabled ? "Inactive" : has_ended ? "Expired" : "Active");
    s3_xml_element_time(call->out, "CreateDate", key->created_ms);
}

static bool root_key_holder_create(struct iam_call *call)
{
    if (!iam_create(call, (struct identity){ .name = slice_str(ROOT_KEY_HOLDER) }, "AIDA")) {
        return false;
    }
    call->target->attached[call->target->attached_count++] = slice_str(ROOT_KEY_POLICY);
    call->entity = call->target;
    return true;
}

/* The key's id cannot be chosen: ids are unique in the whole store, so a refusal would reveal another account's. */
static bool secret_take(struct iam_call *call)
{
    struct users_change *change = call->change;
    struct error e = ERROR_INIT;
    const char *chosen = query_text(call->query, "SecretAccessKey");
    if (chosen == NULL) {
        credentials_secret_make(change->process->env, change->secret_key);
        return true;
    }
    if (credentials_check(change->access_key, chosen, &e) != ERRC_OK) {
        return query_fail(call->query, 400, "ValidationError", "%s", e.text);
    }
    (void)snprintf(change->secret_key, sizeof(change->secret_key), "%s", chosen);
    return true;
}

bool iam_key_create(struct iam_call *call)
{
    struct users_change *change = call->change;
    struct identity *user = call->target;
    if (user->name.len == 0 && !root_key_holder_create(call)) {
        return false;
    }
    if (user->key_count == IDENTITY_KEYS_MAX) {
        return iam_full(call, "AccessKeysPerUser", IDENTITY_KEYS_MAX);
    }
    credentials_id_make(change->process->env, "AKIA", change->access_key);
    if (!secret_take(call)) {
        return false;
    }
    struct identity_key *key = &user->keys[user->key_count++];
    *key = (struct identity_key){ .access_key = slice_str(change->access_key), .secret_key = slice_str(change->secret_key),
                                  .created_ms = change->now_ms };
    change->only_adds = true;
    call->query->given = arena_copy(&call->query->arena, key->access_key);
    s3_xml_open(call->out, "AccessKey");
    key_write(call, key);
    s3_xml_element(call->out, "SecretAccessKey", key->secret_key);
    s3_xml_close(call->out, "AccessKey");
    return true;
}

static bool id_read(struct iam_call *call, const char **ret_id)
{
    return query_text_check(call->query, "AccessKeyId", 1, IDENTITY_ACCESS_KEY_BYTES_MAX, NULL, ret_id);
}

static bool key_find(struct iam_call *call, uint32_t *ret_index)
{
    const char *id;
    if (!id_read(call, &id)) {
        return false;
    }
    for (*ret_index = 0; *ret_index < call->entity->key_count; (*ret_index)++) {
        if (slice_equal_str(call->entity->keys[*ret_index].access_key, id)) {
            return true;
        }
    }
    return iam_absent(call, "access key", id);
}

bool iam_key_update(struct iam_call *call)
{
    const char *text;
    uint32_t index;
    size_t status;
    if (!query_text_check(call->query, "Status", 1, IDENTITY_NAME_BYTES_MAX, NULL, &text) ||
        !iam_choice_read(call, "Status", (const char *const[]){ "Active", "Inactive", NULL }, &status) || !key_find(call, &index)) {
        return false;
    }
    call->target->keys[index].disabled = status == 1;
    call->change->same = call->entity->keys[index].disabled == (status == 1);
    return true;
}

bool iam_key_delete(struct iam_call *call)
{
    struct identity *user = call->target;
    uint32_t index;
    if (!key_find(call, &index)) {
        return false;
    }
    (void)snprintf(call->change->access_key, sizeof(call->change->access_key), "%.*s", IAM_TEXT(user->keys[index].access_key));
    call->change->afterwards = call->query->process->hooks->key_deleted;
    iam_remove(user->keys, sizeof(user->keys[0]), &user->key_count, index);
    return true;
}

static void member_write(struct iam_call *call, size_t index)
{
    key_write(call, &call->entity->keys[index]);
}

bool iam_key_list(struct iam_call *call)
{
    struct slice keys[IDENTITY_KEYS_MAX];
    for (uint32_t i = 0; i < call->entity->key_count; i++) {
        keys[i] = call->entity->keys[i].access_key;
    }
    return iam_page_of_keys(call, "AccessKeyMetadata", keys, call->entity->key_count, member_write);
}

bool iam_key_last_used(struct iam_call *call)
{
    const char *id;
    if (!id_read(call, &id)) {
        return false;
    }
    const struct identity *user = identity_set_key_owner(call->set, slice_str(id));
    const struct identity anybody = { .kind = IDENTITY_USER, .name = slice_str("*"), .account = call->account };
    if (!iam_is_visible(call, user)) {
        return iam_authorize(call, &anybody, slice_str(id)) && iam_absent(call, "access key", id);
    }
    if (!iam_authorize(call, user, slice_str(id))) {
        return false;
    }
    struct error e = ERROR_INIT;
    uint64_t used_ms = 0;
    char service[KEY_USE_SERVICE_BYTES];
    if (key_use_read_service(call->query->process, identity_term_key(slice_str(id)), &used_ms, service, &e) != ERRC_OK) {
        return query_fail_unavailable(call->query, &e); /* "never used" would have the key deleted */
    }
    s3_xml_element(call->out, "UserName", identity_short_name(user->name));
    s3_xml_open(call->out, "AccessKeyLastUsed");
    s3_xml_element_str(call->out, "ServiceName", service[0] != '\0' ? service : "N/A");
    s3_xml_element(call->out, "Region", used_ms != 0 ? slice_str(call->query->process->region) : slice_str("N/A"));
    if (used_ms != 0) {
        s3_xml_element_time(call->out, "LastUsedDate", used_ms);
    }
    s3_xml_close(call->out, "AccessKeyLastUsed");
    return true;
}
