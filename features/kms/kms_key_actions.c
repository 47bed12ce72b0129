/* The actions that make, show and change keys: their state, rotation, policy and tags. */
#include "common/base/revision.h"
#include "features/identity/store/users_view.h"
#include "features/kms/kms_index.h"
#include "features/kms/kms_keeper.h"
#include "features/kms/kms_key.h"
#include "features/kms/kms_request.h"
#include "features/service/json_set.h"
#include "features/service/service_context.h"
#include "gateway/access/key_access.h"
#include "gateway/access/policy/policy_grants.h"
#include "gateway/s3/s3_request.h"

#include <stdlib.h>

#define KEYS_MAX              10000 /* of root's account; default keys do not count */
#define KEYS_OF_TENANT_MAX 1000
#define DESCRIPTION_BYTES_MAX 8192
#define TAGS_MAX 50
#define TAG_KEY_BYTES_MAX 128
#define TAG_VALUE_BYTES_MAX 256
#define DELETION_DAYS_MIN 7
#define DELETION_DAYS_MAX 30
#define ROTATION_DAYS_MIN 90
#define ROTATION_DAYS_MAX 2560
#define ROTATION_DAYS 365
#define ON_DEMAND_MAX 500 /* so that a year's rotation finds room */

static void text_set(json_t *json, const char *name, const char *text)
{
    (void)json_object_set_new(json, name, json_string(text));
}

static void time_set(json_t *json, const char *name, uint64_t wall_ms)
{
    if (wall_ms != 0) {
        (void)json_object_set_new(json, name, request_time_json(wall_ms));
    }
}

static void metadata_tell(struct kms_request *request, const json_t *key)
{
    json_t *json = json_pack("{s:s,s:s,s:s,s:b,s:s,s:s,s:s,s:s,s:s,s:s,s:s,s:[s],s:b}", "AWSAccountId", kms_text(key, "account"), "KeyId",
                             kms_text(key, "id"), "Arn", kms_text(key, "arn"), "Enabled", kms_key_is(key, KEY_STATE_ENABLED), "Description",
                             kms_text(key, "description"), "KeyUsage", "ENCRYPT_DECRYPT", "KeyState", kms_text(key, "state"), "Origin",
                             "AWS_KMS", "KeyManager", kms_key_is_default(key) ? "AWS" : "CUSTOMER", "CustomerMasterKeySpec",
                             "SYMMETRIC_DEFAULT", "KeySpec", "SYMMETRIC_DEFAULT", "EncryptionAlgorithms", "SYMMETRIC_DEFAULT", "MultiRegion", false);
    const size_t version = 1 + json_array_size(json_object_get(key, "rotations"));
    (void)json_object_set_new(json, "CurrentKeyMaterialId", kms_key_material_id(key, version));
    time_set(json, "CreationDate", kms_number(key, "created"));
    time_set(json, "DeletionDate", kms_key_deletion_ms(key, request->kms->day_ms));
    (void)json_object_set_new(request->out, "KeyMetadata", json);
}

/* ---- what is given ---- */

static bool tags_read(struct kms_request *request)
{
    const json_t *list = json_object_get(request->in, "Tags");
    bool is = list == NULL || json_is_array(list);
    request->tags = json_object();
    for (size_t i = 0; is && i < json_array_size(list); i++) {
        const char *name = NULL, *value = NULL;
        is = json_unpack(json_array_get(list, i), "{s:s,s:s}", "TagKey", &name, "TagValue", &value) == 0;
        if (is && (*name == '\0' || strlen(name) > TAG_KEY_BYTES_MAX || strlen(value) > TAG_VALUE_BYTES_MAX)) {
            return kms_fail(&request->fault, KMS_INVALID, "A TagKey must have 1 to %d bytes, and a TagValue up to %d", TAG_KEY_BYTES_MAX,
                            TAG_VALUE_BYTES_MAX);
        }
        is = is && !s3_name_starts(slice_str(name), "aws:") && json_object_get(request->tags, name) == NULL &&
             json_object_set_new(request->tags, name, json_string(value)) == 0;
    }
    return (is && json_object_size(request->tags) <= TAGS_MAX) ||
           kms_fail(&request->fault, KMS_BAD_TAG,
                    "At most %d tags are allowed, each with a unique TagKey of 1 to %d bytes that does not begin with aws:, and a TagValue "
                    "of up to %d bytes",
                    TAGS_MAX, TAG_KEY_BYTES_MAX, TAG_VALUE_BYTES_MAX);
}

/* `key` still has the policy that a conditional request edits. */
static enum errc dead_grants_keep(const json_t *key, struct policy_edit edit, struct enc *pins, struct error *e)
{
    struct policy *stored = NULL;
    struct error unreadable = ERROR_INIT;
    edit.stored_text = slice_str(kms_text(key, "policy"));
    if (key_policy_parse(edit.stored_text, slice_str(kms_text(key, "pins")), false, &stored, &unreadable) != ERRC_OK) {
        return ERRC_OK;
    }
    edit.stored = stored;
    edit.account = slice_str(kms_text(key, "account"));
    const enum errc rc = policy_pins_keep(&edit, pins, e);
    policy_destroy(stored);
    return rc;
}

static bool pins_set(struct kms_request *request, json_t *key, const struct policy *policy, const char *text)
{
    struct identity_set *set;
    struct enc pins = ENC_INIT;
    struct error e = ERROR_INIT;
    enum errc rc = users_view_open(request->kms->process, &set, &e);
    if (rc == ERRC_OK) {
        const struct policy_edit edit = { .edited = policy, .edited_text = slice_str(text), .find = identity_holder_of, .data = set };
        if (json_object_get(request->in, "IfRevision") != NULL && dead_grants_keep(key, edit, &pins, &e) != ERRC_OK) {
            users_view_close(set);
            enc_free(&pins);
            return kms_fail(&request->fault, KMS_BAD_POLICY, "%s", e.text);
        }
        policy_pins_write(policy, identity_holder_of, set, &pins);
        rc = users_view_status(set, &e);
        users_view_close(set);
    }
    enc_u8(&pins, 0);
    text_set(key, "pins", (const char *)pins.data);
    enc_free(&pins);
    return rc == ERRC_OK || kms_fail(&request->fault, KMS_UNAVAILABLE, "%s", e.text);
}

/* Into the key, if one is given. Who gives it must be able to give the next one, unless he says that he knows. */
static bool policy_take(struct kms_request *request, json_t *key, bool is_needed)
{
    const struct kms_asker asker = { .who = request->who };
    const char *text = NULL;
    struct policy *policy = NULL;
    struct error e = ERROR_INIT;
    bool may_lock = false;
    if (!request_text(request, "Policy", is_needed ? 1 : 0, POLICY_TEXT_BYTES_MAX, &text) ||
        !request_flag(request, "BypassPolicyLockoutSafetyCheck", &may_lock)) {
        return false;
    }
    if (text == NULL) {
        return true;
    }
    text += strspn(text, " \t\r\n");
    if (key_policy_parse(slice_str(text), SLICE_EMPTY, true, &policy, &e) != ERRC_OK) {
        return kms_fail(&request->fault, KMS_BAD_POLICY, "%s", e.text);
    }
    const bool ok = may_lock || kms_may_use(request->kms, &asker, "kms:PutKeyPolicy", key, policy, &request->fault) ||
                    kms_fail(&request->fault, KMS_BAD_POLICY, "The new key policy will not allow you to update the key policy in the future.");
    const bool is_taken = ok && pins_set(request, key, policy, text);
    text_set(key, "policy", text);
    policy_destroy(policy);
    return is_taken;
}

static bool description_take(struct kms_request *request, json_t *key)
{
    const char *text = "";
    return request_text(request, "Description", 0, DESCRIPTION_BYTES_MAX, &text) &&
           json_object_set_new(key, "description", json_string(text)) == 0;
}

/* ---- CreateKey ---- */

static bool key_count(void *data, struct kms_record *key)
{
    *(size_t *)data += !kms_key_is_default(key->json);
    return true;
}

static bool room_check(struct kms_request *request)
{
    const size_t most = strcmp(request->account, ACCOUNT_ROOT) == 0 ? KEYS_MAX : KEYS_OF_TENANT_MAX;
    size_t count = 0;
    if (!kms_index_walk(request->kms->index, request->account, KMS_KEY_RECORDS, NULL, key_count, &count, &request->fault)) {
        return false;
    }
    return count < most || kms_fail(&request->fault, KMS_TOO_MANY, "This account has reached its limit of %zu keys: delete some.", most);
}

static bool create_decide(struct kms_change *change)
{
    struct kms_request *request = change->data;
    kms_key_begin(request->kms, change, request->account, request->region != NULL ? request->region : request->kms->region);
    (void)json_object_set_new(change->json, "tags", json_deep_copy(request->tags));
    if (request->service != NULL) {
        text_set(change->json, "service", request->service);
        text_set(change->json, "remote_key", request->remote_key);
    }
    if (!description_take(request, change->json) || !policy_take(request, change->json, false)) {
        return false;
    }
    metadata_tell(request, change->json);
    return true;
}

static bool create_run(struct kms_request *request)
{
    char name[KMS_RECORD_NAME_BYTES];
    uint8_t id[KMS_ID_BYTES];
    bool is_multi = false;
    kms_id_make(request->kms->process->env, id);
    kms_key_record_name(id, name);
    struct kms_change change = { .name = name, .decide = create_decide, .data = request, .fault = &request->fault };
    return request_word(request, "KeyUsage", "ENCRYPT_DECRYPT") && request_word(request, "KeySpec", "SYMMETRIC_DEFAULT") &&
           request_word(request, "CustomerMasterKeySpec", "SYMMETRIC_DEFAULT") && request_word(request, "Origin", "AWS_KMS") &&
           request_flag(request, "MultiRegion", &is_multi) &&
           (!is_multi ||
            kms_fail(&request->fault, KMS_UNSUPPORTED, "Multi-region keys are not supported: a standby site receives all keys")) &&
           tags_read(request) && request_may(request, NULL, NULL, NULL) &&
           (json_object_size(request->tags) == 0 || request_may(request, "TagResource", NULL, NULL)) && room_check(request) &&
           kms_change_make(request->kms->store, &change);
}

/* ---- showing ---- */

/* NULL: the fault is set. */
static const json_t *key_shown(struct kms_request *request)
{
    struct kms_asker asker = { .is_via_s3 = false };
    return request_key_find(request, "KeyId", KMS_FRESH, 0, &request->target, &asker.alias) &&
                   request_may(request, NULL, request->target.key, &asker) ? request->target.key->json : NULL;
}

static bool describe_run(struct kms_request *request)
{
    const json_t *key = key_shown(request);
    if (key != NULL) {
        metadata_tell(request, key);
    }
    return key != NULL;
}

static json_t *key_row(struct kms_request *request, const struct kms_record *key)
{
    (void)request;
    return json_pack("{s:s,s:s}", "KeyId", kms_text(key->json, "id"), "KeyArn", kms_text(key->json, "arn"));
}

static bool list_run(struct kms_request *request)
{
    return request_may(request, NULL, NULL, NULL) && request_page(request, KMS_KEY_RECORDS, "Keys", key_row);
}

static bool rotation_show_run(struct kms_request *request)
{
    const json_t *key = key_shown(request);
    const bool rotates = kms_number(key, "rotation_days") > 0 && !kms_key_is(key, KEY_STATE_PENDING);
    text_set(request->out, "KeyId", kms_text(key, "arn"));
    (void)json_object_set_new(request->out, "KeyRotationEnabled", json_boolean(rotates));
    if (rotates) {
        json_number_set(request->out, "RotationPeriodInDays", kms_number(key, "rotation_days"));
        time_set(request->out, "NextRotationDate", kms_key_rotation_ms(key, request->kms->day_ms));
    }
    return key != NULL;
}

/* Of a list that a record has: the marker is a place in it. rows: taken. */
static bool part_tell(struct kms_request *request, const char *member, json_t *rows)
{
    const char *marker = "0";
    uint32_t limit = KMS_VERSIONS_MAX;
    char *end = NULL;
    (void)json_object_set_new(request->out, member, rows);
    if (!request_number(request, "Limit", 1, KMS_VERSIONS_MAX, &limit) || !request_text(request, "Marker", 0, 4, &marker)) {
        return false;
    }
    const size_t from = strtoul(marker, &end, 10);
    for (size_t i = 0; i < from && json_array_size(rows) > 0; i++) {
        (void)json_array_remove(rows, 0);
    }
    (void)json_object_set_new(request->out, "Truncated", json_boolean(json_array_size(rows) > limit));
    if (json_array_size(rows) > limit) {
        (void)json_object_set_new(request->out, "NextMarker", json_sprintf("%zu", from + limit));
    }
    while (json_array_size(rows) > limit) {
        (void)json_array_remove(rows, json_array_size(rows) - 1);
    }
    return *end == '\0' || kms_fail(&request->fault, KMS_INVALID, "Marker must come from a previous response");
}

static bool rotations_run(struct kms_request *request)
{
    const json_t *key = request_word(request, "IncludeKeyMaterial", "ROTATIONS_ONLY") ? key_shown(request) : NULL;
    if (key == NULL) {
        return false;
    }
    json_t *rows = json_array(), *one;
    size_t index;
    json_array_foreach(json_object_get(key, "rotations"), index, one) {
        (void)json_array_append_new(rows, json_pack("{s:s,s:o,s:s}", "KeyId", kms_text(key, "arn"), "RotationDate",
                                                    request_time_json(kms_number(one, "at")), "RotationType",
                                                    json_is_true(json_object_get(one, "automatic")) ? "AUTOMATIC" : "ON_DEMAND"));
        (void)json_object_set_new(json_array_get(rows, index), "KeyMaterialId", kms_key_material_id(key, index + 2));
    }
    return part_tell(request, "Rotations", rows);
}

static bool policy_name_check(struct kms_request *request)
{
    return request_word(request, "PolicyName", "default") ||
           kms_fail(&request->fault, KMS_NOT_FOUND, "A key has only one policy, which is named default");
}

static bool policy_show_run(struct kms_request *request)
{
    const json_t *key = policy_name_check(request) ? key_shown(request) : NULL;
    text_set(request->out, "Policy", kms_text(key, "policy"));
    text_set(request->out, "PolicyName", "default");
    return key != NULL;
}

static bool policies_run(struct kms_request *request)
{
    return key_shown(request) != NULL && part_tell(request, "PolicyNames", json_pack("[s]", "default"));
}

static bool tags_show_run(struct kms_request *request)
{
    const json_t *key = key_shown(request);
    if (key == NULL) {
        return false;
    }
    json_t *rows = json_array(), *value;
    const char *name;
    json_object_foreach(json_object_get(key, "tags"), name, value) {
        (void)json_array_append_new(rows, json_pack("{s:s,s:s}", "TagKey", name, "TagValue", json_string_value(value)));
    }
    return part_tell(request, "Tags", rows);
}

/* ---- changing ---- */

enum key_needs { NEEDS_ENABLED, NEEDS_NOT_PENDING, NEEDS_PENDING, NEEDS_NOTHING };

struct edit {
    struct kms_request *request;
    bool (*edit)(struct kms_request *request, struct kms_change *change);
    enum key_needs needs;
    struct slice alias;
};

static bool rotate_edit(struct kms_request *request, struct kms_change *change)
{
    text_set(request->out, "KeyId", kms_text(change->json, "arn"));
    return kms_key_versions(change->before) < ON_DEMAND_MAX
               ? kms_key_rotate(request->kms, change, false)
               : kms_fail(&request->fault, KMS_TOO_MANY, "The key has reached its limit of %d versions: create a new key.", ON_DEMAND_MAX);
}

static bool edit_decide(struct kms_change *change)
{
    const struct edit *edit = change->data;
    struct kms_request *request = edit->request;
    const bool is_pending = kms_key_is(change->json, KEY_STATE_PENDING);
    const char *arn = kms_text(change->json, "arn");
    if (change->before == NULL) {
        return kms_fail(change->fault, KMS_NOT_FOUND, "The key has just been destroyed.");
    }
    if (!request_may(request, NULL, change->before, &(struct kms_asker){ .alias = edit->alias })) {
        return false;
    }
    if (kms_key_is_default(change->json) && (request->who.principal != NULL || edit->edit != rotate_edit)) {
        return kms_fail(change->fault, KMS_DENIED, "%s is a default key and cannot be changed: create your own key.", arn);
    }
    if (edit->needs == NEEDS_PENDING && !is_pending) {
        return kms_fail(change->fault, KMS_WRONG_STATE, "%s is not pending deletion.", arn);
    }
    const bool asks = edit->needs == NEEDS_ENABLED || (edit->needs == NEEDS_NOT_PENDING && is_pending);
    return (!asks || kms_key_usable(change->json, change->fault)) && edit->edit(request, change);
}

static bool key_edit(struct kms_request *request, bool (*how)(struct kms_request *request, struct kms_change *change), enum key_needs needs)
{
    struct edit edit = { request, how, needs, SLICE_EMPTY };
    if (!request_key_find(request, "KeyId", KMS_FRESH, 0, &request->target, &edit.alias)) {
        return false;
    }
    struct kms_change change = { .name = request->target.key->name, .decide = edit_decide, .data = &edit, .fault = &request->fault };
    const bool ok = kms_change_make(request->kms->store, &change);
    request->wait_ms = change.wait_ms;
    return ok;
}

static bool state_edit(struct kms_request *request, struct kms_change *change)
{
    text_set(change->json, "state", strcmp(request->action->name, "EnableKey") == 0 ? KEY_STATE_ENABLED : KEY_STATE_DISABLED);
    (void)json_object_del(change->json, "deletion_from");
    (void)json_object_del(change->json, "deletion_days");
    return true;
}

static bool state_run(struct kms_request *request)
{
    return key_edit(request, state_edit, NEEDS_NOT_PENDING);
}

static bool cancel_run(struct kms_request *request)
{
    return key_edit(request, state_edit, NEEDS_PENDING) &&
           json_object_set_new(request->out, "KeyId", json_string(kms_text(request->target.key->json, "arn"))) == 0;
}

/* A clock that is behind must not shorten the wait. */
static bool schedule_edit(struct kms_request *request, struct kms_change *change)
{
    const uint64_t wall_ms = env_wall_ms(request->kms->process->env);
    uint64_t reached_ms = 0;
    uint32_t days = DELETION_DAYS_MAX;
    if (!request_number(request, "PendingWindowInDays", DELETION_DAYS_MIN, DELETION_DAYS_MAX, &days) ||
        !kms_rule_clock(request->kms, &reached_ms, &request->fault)) {
        return false;
    }
    text_set(change->json, "state", KEY_STATE_PENDING);
    json_number_set(change->json, "deletion_from", wall_ms > reached_ms ? wall_ms : reached_ms);
    json_number_set(change->json, "deletion_days", days);
    text_set(request->out, "KeyId", kms_text(change->json, "arn"));
    text_set(request->out, "KeyState", KEY_STATE_PENDING);
    json_number_set(request->out, "PendingWindowInDays", days);
    time_set(request->out, "DeletionDate", kms_key_deletion_ms(change->json, request->kms->day_ms));
    return true;
}

static bool schedule_run(struct kms_request *request)
{
    return key_edit(request, schedule_edit, NEEDS_NOT_PENDING);
}

static bool rotate_run(struct kms_request *request)
{
    return key_edit(request, rotate_edit, NEEDS_ENABLED);
}

/* Said again, it does not put the next one off. */
static bool rotation_edit(struct kms_request *request, struct kms_change *change)
{
    uint32_t days = strcmp(request->action->name, "EnableKeyRotation") == 0 ? ROTATION_DAYS : 0;
    if (kms_number(change->json, "rotation_days") == 0) {
        json_number_set(change->json, "rotation_from", env_wall_ms(request->kms->process->env));
    }
    const bool ok = request_number(request, "RotationPeriodInDays", ROTATION_DAYS_MIN, ROTATION_DAYS_MAX, &days);
    json_number_set(change->json, "rotation_days", days);
    return ok;
}

static bool rotation_run(struct kms_request *request)
{
    return key_edit(request, rotation_edit, NEEDS_ENABLED);
}

static bool policy_edit(struct kms_request *request, struct kms_change *change)
{
    const char *expected = NULL;
    if (json_object_get(request->in, "IfRevision") != NULL && !request_text(request, "IfRevision", 1, REVISION_BYTES_MAX, &expected)) {
        return false;
    }
    if (expected != NULL && !revision_matches(slice_str(expected), slice_str(kms_text(change->json, "policy")))) {
        return kms_fail(&request->fault, KMS_POLICY_CHANGED, REVISION_MISMATCH);
    }
    return policy_take(request, change->json, true);
}

static bool policy_put_run(struct kms_request *request)
{
    return policy_name_check(request) && key_edit(request, policy_edit, NEEDS_NOTHING);
}

static bool description_edit(struct kms_request *request, struct kms_change *change)
{
    return description_take(request, change->json);
}

static bool description_run(struct kms_request *request)
{
    return key_edit(request, description_edit, NEEDS_NOT_PENDING);
}

/* Those that are to go have the value null. */
static bool tags_edit(struct kms_request *request, struct kms_change *change)
{
    json_t *tags = json_object_get(change->json, "tags"), *value;
    const char *name;
    json_object_foreach(request->tags, name, value) {
        (void)(json_is_null(value) ? json_object_del(tags, name) : json_object_set(tags, name, value));
    }
    return json_object_size(tags) <= TAGS_MAX || kms_fail(&request->fault, KMS_TOO_MANY, "A key can have at most %d tags.", TAGS_MAX);
}

static bool tag_run(struct kms_request *request)
{
    return tags_read(request) && key_edit(request, tags_edit, NEEDS_NOT_PENDING);
}

static bool untag_run(struct kms_request *request)
{
    const json_t *names = json_object_get(request->in, "TagKeys");
    bool is = json_is_array(names) && json_array_size(names) <= TAGS_MAX;
    request->tags = json_object();
    for (size_t i = 0; is && i < json_array_size(names); i++) {
        is = json_object_set_new(request->tags, json_string_value(json_array_get(names, i)), json_null()) == 0;
    }
    return is ? key_edit(request, tags_edit, NEEDS_NOT_PENDING)
              : kms_fail(&request->fault, KMS_INVALID, "TagKeys must be a list of up to %d strings", TAGS_MAX);
}

const struct kms_action kms_key_actions[] = {
    { "CreateKey", create_run,
      " Description Policy BypassPolicyLockoutSafetyCheck Tags KeyUsage KeySpec CustomerMasterKeySpec Origin MultiRegion ", true },
    { "DescribeKey", describe_run, " KeyId ", false },
    { "ListKeys", list_run, " Limit Marker ", false },
    { "UpdateKeyDescription", description_run, " KeyId Description ", true },
    { "EnableKey", state_run, " KeyId ", true },
    { "DisableKey", state_run, " KeyId ", true },
    { "ScheduleKeyDeletion", schedule_run, " KeyId PendingWindowInDays ", true },
    { "CancelKeyDeletion", cancel_run, " KeyId ", true },
    { "EnableKeyRotation", rotation_run, " KeyId RotationPeriodInDays ", true },
    { "DisableKeyRotation", rotation_run, " KeyId ", true },
    { "GetKeyRotationStatus", rotation_show_run, " KeyId ", false },
    { "RotateKeyOnDemand", rotate_run, " KeyId ", true },
    { "ListKeyRotations", rotations_run, " KeyId IncludeKeyMaterial Limit Marker ", false },
    { "GetKeyPolicy", policy_show_run, " KeyId PolicyName ", false },
    { "PutKeyPolicy", policy_put_run, " KeyId PolicyName Policy IfRevision BypassPolicyLockoutSafetyCheck ", true },
    { "ListKeyPolicies", policies_run, " KeyId Limit Marker ", false },
    { "TagResource", tag_run, " KeyId Tags ", true },
    { "UntagResource", untag_run, " KeyId TagKeys ", true },
    { "ListResourceTags", tags_show_run, " KeyId Limit Marker ", false },
    { NULL, NULL, NULL, false },
};
