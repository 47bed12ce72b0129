#include "features/kms/kms_key.h"

#include "common/base/digest.h"
#include "common/base/hex.h"
#include "features/kms/external/service_http.h"
#include "features/service/service_context.h"

#include <stdio.h>

#define DEFAULT_ROTATION_DAYS 365

static const char policy_of_account[] =
    "{\"Version\":\"2012-10-17\",\"Id\":\"key-default-1\",\"Statement\":[{\"Sid\":\"Enable IAM User Permissions\",\"Effect\":\"Allow\","
    "\"Principal\":{\"AWS\":\"arn:aws:iam::%s:root\"},\"Action\":\"kms:*\",\"Resource\":\"*\"}]}";

/* It is shown; what holds stands in key_access.h. */
static const char policy_of_default[] =
    "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Allow\",\"Principal\":{\"AWS\":\"*\"},\"Action\":[\"kms:Decrypt\","
    "\"kms:GenerateDataKey\"],\"Resource\":\"*\",\"Condition\":{\"StringEquals\":{\"kms:CallerAccount\":\"%s\"},"
    "\"StringLike\":{\"kms:ViaService\":\"s3.*.amazonaws.com\"}}}]}";

/* Into new memory: an encoder that grows would leave the old material behind in the heap. */
static void material_add(struct kms *kms, struct enc *secret)
{
    struct enc longer = ENC_INIT;
    uint8_t *room = enc_reserve(&longer, secret->len + KMS_MATERIAL_BYTES);
    if (secret->len > 0) {
        memcpy(room, secret->data, secret->len);
    }
    env_random(kms->process->env, room + secret->len, KMS_MATERIAL_BYTES);
    secret_enc_free(secret);
    *secret = longer;
}

void kms_key_begin(struct kms *kms, struct kms_change *change, const char *account, const char *region)
{
    const char *id = change->name + strlen(KMS_KEY_RECORDS);
    (void)json_object_update_new(change->json, json_pack("{s:s,s:o,s:s,s:I,s:s,s:o,s:{},s:[]}", "id", id, "arn",
                                                         json_sprintf("arn:aws:kms:%s:%s:key/%s", region, account, id), "account", account,
                                                         "created", (json_int_t)env_wall_ms(kms->process->env), "state", KEY_STATE_ENABLED,
                                                         "policy", json_sprintf(policy_of_account, account), "tags", "rotations"));
    material_add(kms, &change->secret);
    change->only_adds = true;
}

bool kms_key_rotate(struct kms *kms, struct kms_change *change, bool is_automatic)
{
    const json_int_t now_ms = (json_int_t)env_wall_ms(kms->process->env);
    if (kms_key_versions(change->before) >= KMS_VERSIONS_MAX) {
        return kms_fail(change->fault, KMS_TOO_MANY, "The key has reached its limit of %d versions: create a new key.", KMS_VERSIONS_MAX);
    }
    material_add(kms, &change->secret);
    (void)json_array_append_new(json_object_get(change->json, "rotations"), json_pack("{s:I,s:b}", "at", now_ms, "automatic", is_automatic));
    if (is_automatic) {
        (void)json_object_set_new(change->json, "rotation_from", json_integer(now_ms));
    }
    return true;
}

struct key_merge {
    struct slice materials;
    json_int_t now_ms;
};

static bool merge_decide(struct kms_change *change)
{
    const struct key_merge *merge = change->data;
    if (change->before == NULL) {
        return kms_fail(change->fault, KMS_NOT_FOUND, "The key has just been destroyed.");
    }
    for (struct slice left = merge->materials; left.len >= KMS_MATERIAL_BYTES; left = slice_skip(left, KMS_MATERIAL_BYTES)) {
        if (memmem(change->secret.data, change->secret.len, left.data, KMS_MATERIAL_BYTES) != NULL) {
            continue;
        }
        enc_raw(&change->secret, left.data, KMS_MATERIAL_BYTES);
        (void)json_array_append_new(json_object_get(change->json, "rotations"),
                                    json_pack("{s:I,s:b}", "at", merge->now_ms, "automatic", true));
        (void)json_object_set_new(change->json, "merged", json_integer(merge->now_ms));
    }
    change->same = change->secret.len == change->before->secret_bytes;
    return true;
}

bool kms_key_merge(struct kms *kms, struct kms_change change, struct slice materials)
{
    change.decide = merge_decide;
    change.data = &(struct key_merge){ materials, (json_int_t)env_wall_ms(kms->process->env) };
    return kms_change_make(kms->store, &change);
}

struct default_key {
    struct kms *kms;
    const char *account;
};

/* Nobody asks for this key, so nobody backs it up: made again after a rebuild, it has the material that salvaged objects need. */
static bool default_decide(struct kms_change *change)
{
    const struct default_key *key = change->data;
    change->same = change->before != NULL;
    if (!change->same) {
        kms_key_begin(key->kms, change, key->account, key->kms->region);
        char purpose[sizeof("default key ") + ACCOUNT_NUMBER_BYTES];
        (void)snprintf(purpose, sizeof(purpose), "default key %s", key->account);
        credentials_derive(key->kms->process->credentials, purpose, change->secret.data, KMS_MATERIAL_BYTES);
        (void)json_object_update_new(change->json,
                                     json_pack("{s:b,s:s,s:o,s:i,s:O}", "default", true, "description",
                                               "For objects that ask for SSE-KMS and name no key", "policy",
                                               json_sprintf(policy_of_default, key->account), "rotation_days", DEFAULT_ROTATION_DAYS,
                                               "rotation_from", json_object_get(change->json, "created")));
    }
    return true;
}

bool kms_key_default_make(struct kms *kms, const char *account, struct kms_fault *fault)
{
    char canonical_id[CANONICAL_ID_BYTES + 1], name[KMS_RECORD_NAME_BYTES];
    uint8_t id[KMS_ID_BYTES];
    account_canonical_id(slice_str(account), canonical_id);
    kms_id_of_default(slice_str(canonical_id), id);
    kms_key_record_name(id, name);
    struct kms_change change = { .name = name, .decide = default_decide, .data = &(struct default_key){ kms, account }, .fault = fault };
    return kms_change_make(kms->store, &change);
}

json_t *kms_key_material_id(const json_t *key, size_t version)
{
    struct enc name = ENC_INIT;
    uint8_t hash[SHA256_BYTES];
    char digits[2 * SHA256_BYTES + 1];
    enc_format(&name, "%s/%zu", kms_text(key, "id"), version);
    sha256_once(name.data, name.len, hash);
    enc_free(&name);
    hex_encode(hash, sizeof(hash), digits);
    return json_string(digits);
}
