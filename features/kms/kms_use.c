#include "features/kms/kms_use.h"

#include "common/base/mem.h"
#include "features/kms/external/service_http.h"
#include "features/kms/kms_key.h"
#include "features/service/service_context.h"

bool kms_key_usable(const json_t *key, struct kms_fault *fault)
{
    return kms_key_is(key, KEY_STATE_ENABLED) ||
           (kms_key_is(key, KEY_STATE_PENDING) ? kms_fail(fault, KMS_WRONG_STATE, "%s is pending deletion.", kms_text(key, "arn"))
                                               : kms_fail(fault, KMS_DISABLED, "%s is disabled.", kms_text(key, "arn")));
}

static bool damage_tell(struct kms_use *use)
{
    return kms_fail(use->fault, KMS_DAMAGED, "The ciphertext does not match this key and encryption context.");
}

/* Two sites may have given the same version number to different material (kms_key_merge()). */
static bool opens_with_any_material(struct kms_use *use, struct slice materials, struct kms_blob_keys *keys)
{
    for (size_t at = 0; kms_number(use->found.key->json, "merged") != 0 && at < materials.len; at += KMS_MATERIAL_BYTES) {
        memcpy(keys->material, materials.data + at, KMS_MATERIAL_BYTES);
        if (kms_blob_open(&use->blob, keys, use->context, &use->output)) {
            return true;
        }
    }
    return false;
}

static void finish(struct kms_use *use)
{
    struct kms_blob_keys keys;
    struct enc all = ENC_INIT;
    uint8_t random[KMS_BLOB_RANDOM_BYTES];
    if (use->fault->trouble != KMS_FINE) {
        return;
    }
    kms_record_secret(use->found.key, &all);
    memcpy(keys.material, all.data + (size_t)(use->blob.version - 1) * KMS_MATERIAL_BYTES, KMS_MATERIAL_BYTES);
    memcpy(keys.remote, use->ask.plain, sizeof(keys.remote));
    if (use->plain.len > 0) {
        use->blob.remote = enc_slice(&use->ask.made);
        env_random(use->kms->process->env, random, sizeof(random));
        kms_blob_seal(&use->blob, &keys, random, use->context, use->plain, &use->output);
    } else if (!kms_blob_open(&use->blob, &keys, use->context, &use->output) && !opens_with_any_material(use, enc_slice(&all), &keys)) {
        (void)damage_tell(use);
    }
    secret_enc_free(&all);
    mem_wipe(&keys, sizeof(keys));
}

static void on_asked(struct link_ask *ask)
{
    struct kms_use *use = container_of(ask, struct kms_use, ask);
    finish(use);
    use->done(use);
}

static bool prepare(struct kms_use *use)
{
    const struct kms_record *key = use->found.key;
    const char *service = kms_text(key->json, "service");
    struct kms_name name;
    if (!kms_key_usable(key->json, use->fault)) {
        return false;
    }
    if (!kms_name_parse(slice_str(kms_text(key->json, "id")), &name) || kms_key_versions(key) == 0) {
        return kms_fail(use->fault, KMS_UNAVAILABLE, "The record %s is malformed.", key->name);
    }
    if (*service != '\0' && use->kms->is_offline) {
        return kms_fail(use->fault, KMS_UNAVAILABLE, "The key is held by the external service '%s', which only a running store calls.",
                        service);
    }
    if (*service != '\0' && use->found.service == NULL) {
        return kms_fail(use->fault, KMS_UNAVAILABLE, "The key service '%s' does not exist: add it with 'cairn kms service add'.", service);
    }
    if (use->plain.len > 0) {
        use->blob = (struct kms_blob){ .version = kms_key_versions(key) };
        memcpy(use->blob.key_id, name.id, sizeof(name.id));
        return true;
    }
    return (memcmp(use->blob.key_id, name.id, sizeof(name.id)) == 0 && use->blob.version <= kms_key_versions(key) &&
            (use->blob.remote.len > 0) == (*service != '\0')) || damage_tell(use);
}

bool kms_use_start(struct kms_use *use)
{
    use->context = slice_equal_str(use->context, "{}") ? SLICE_EMPTY : use->context;
    if (!prepare(use)) {
        return true;
    }
    use->ask = (struct link_ask){ .service = use->found.service, .key = use->found.key, .context = use->context, .cipher = use->blob.remote,
                                  .is_shared = use->is_shared, .done = on_asked, .fault = use->fault };
    if (use->found.service != NULL && !service_links_ask(use->kms->links, &use->ask)) {
        return false;
    }
    finish(use);
    return true;
}

void kms_use_end(struct kms_use *use)
{
    kms_found_end(&use->found);
    secret_enc_free(&use->output);
    enc_free(&use->ask.made);
    mem_wipe(use->ask.plain, sizeof(use->ask.plain));
}
