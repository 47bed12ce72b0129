/* The actions that seal and open: Encrypt, Decrypt, ReEncrypt, GenerateDataKey, GenerateRandom. */
#include "features/kms/external/service_http.h"
#include "features/kms/kms_key.h"
#include "features/kms/kms_request.h"
#include "features/service/service_context.h"

#include <stdlib.h>

#define PLAIN_BYTES_MAX 4096
#define RANDOM_BYTES_MAX 1024
#define ALGORITHM "SYMMETRIC_DEFAULT"

static bool bytes_read(struct kms_request *request, const char *name, size_t most, struct enc *out)
{
    return (base64_of_json(json_object_get(request->in, name), out) && out->len > 0 && out->len <= most) ||
           kms_fail(&request->fault, KMS_INVALID, "%s must be 1 to %zu bytes, in base64", name, most);
}

/* As S3 writes it, so that a data key of an object opens here too. */
static bool context_read(struct kms_request *request, const char *name, struct enc *out)
{
    json_t *context = json_object_get(request->in, name), *value;
    bool is = context == NULL || json_is_null(context) || json_is_object(context);
    const char *member;
    json_object_foreach(context, member, value) {
        is = is && json_is_string(value);
    }
    if (is && json_object_size(context) > 0) {
        char *text = json_dumps(context, JSON_COMPACT | JSON_SORT_KEYS);
        enc_raw(out, text, strlen(text));
        free(text);
    }
    return (is && out->len <= KEY_CONTEXT_BYTES_MAX) ||
           kms_fail(&request->fault, KMS_INVALID, "%s must be a map of strings, at most %d bytes in total", name, KEY_CONTEXT_BYTES_MAX);
}

static bool algorithm_check(struct kms_request *request, const char *name)
{
    return request_word(request, name, ALGORITHM) ||
           kms_fail(&request->fault, KMS_WRONG_USAGE, "Only symmetric keys are supported: %s must be " ALGORITHM, name);
}

static bool key_allows(struct kms_request *request, const char *action, const struct kms_record *key, const struct enc *context,
                       struct slice alias)
{
    if (kms_key_is_default(key->json)) {
        return kms_fail(&request->fault, KMS_DENIED, "%s is a default key, which can be used only through S3.", kms_text(key->json, "arn"));
    }
    return request_may(request, action, key, &(struct kms_asker){ .context = enc_slice(context), .alias = alias }) &&
           kms_key_usable(key->json, &request->fault);
}

static bool is_meant(struct kms_request *request)
{
    bool is_dry = false;
    return request_flag(request, "DryRun", &is_dry) &&
           (!is_dry || kms_fail(&request->fault, KMS_DRY_RUN, "The request would have succeeded, but the DryRun option is set."));
}

static void key_tell(struct kms_request *request, const char *member)
{
    (void)json_object_set_new(request->out, member, json_string(kms_text(request->use.found.key->json, "arn")));
}

static void material_tell(struct kms_request *request, const char *member)
{
    (void)json_object_set_new(request->out, member, kms_key_material_id(request->use.found.key->json, request->use.blob.version));
}

/* ---- sealing ---- */

static bool target_find(struct kms_request *request, const char *action, const char *key_name, const char *context_name)
{
    struct slice alias;
    return context_read(request, context_name, &request->target_context) &&
           request_key_find(request, key_name, KMS_LEASED, 0, &request->target, &alias) &&
           key_allows(request, action, request->target.key, &request->target_context, alias) &&
           kms_may_encrypt_under(request->target.key, request->who.principal, &request->fault);
}

static void on_sealed(struct kms_request *request)
{
    key_tell(request, "KeyId");
    (void)json_object_set_new(request->out, "CiphertextBlob", base64_json(enc_slice(&request->use.output)));
}

static void on_data_key_sealed(struct kms_request *request)
{
    on_sealed(request);
    material_tell(request, "KeyMaterialId");
}

static void on_resealed(struct kms_request *request)
{
    on_sealed(request);
    material_tell(request, "DestinationKeyMaterialId");
}

static bool seal(struct kms_request *request, void (*done)(struct kms_request *request))
{
    request->use = (struct kms_use){ .found = request->target, .context = enc_slice(&request->target_context),
                                     .plain = enc_slice(&request->plain) };
    request->target = (struct kms_found){ NULL, NULL };
    request->used = done;
    return true;
}

static bool encrypt_run(struct kms_request *request)
{
    (void)json_object_set_new(request->out, "EncryptionAlgorithm", json_string(ALGORITHM));
    return bytes_read(request, "Plaintext", PLAIN_BYTES_MAX, &request->plain) && algorithm_check(request, "EncryptionAlgorithm") &&
           target_find(request, NULL, "KeyId", "EncryptionContext") && is_meant(request) && seal(request, on_sealed);
}

static bool random_make(struct kms_request *request, uint32_t bytes)
{
    env_random(request->kms->process->env, enc_reserve(&request->plain, bytes), bytes);
    return true;
}

static bool plain_tell(struct kms_request *request, const struct enc *plain)
{
    (void)json_object_set_new(request->out, "Plaintext", base64_json(enc_slice(plain)));
    return true;
}

static bool sealed_key_run(struct kms_request *request)
{
    const char *spec = "";
    uint32_t bytes = 0;
    if (!request_text(request, "KeySpec", 0, strlen("AES_256"), &spec) ||
        !request_number(request, "NumberOfBytes", 1, RANDOM_BYTES_MAX, &bytes)) {
        return false;
    }
    const uint32_t of_spec = strcmp(spec, "AES_256") == 0 ? 32 : strcmp(spec, "AES_128") == 0 ? 16 : 0;
    if (bytes > 0 ? *spec != '\0' : of_spec == 0) {
        return kms_fail(&request->fault, KMS_INVALID, "Give either NumberOfBytes or a KeySpec, which is AES_256 or AES_128");
    }
    return target_find(request, NULL, "KeyId", "EncryptionContext") && is_meant(request) && random_make(request, bytes + of_spec) &&
           seal(request, on_data_key_sealed);
}

static bool data_key_run(struct kms_request *request)
{
    return sealed_key_run(request) && plain_tell(request, &request->plain);
}

static bool random_run(struct kms_request *request)
{
    uint32_t bytes = 0;
    return request_number(request, "NumberOfBytes", 1, RANDOM_BYTES_MAX, &bytes) &&
           (bytes > 0 || kms_fail(&request->fault, KMS_INVALID, "NumberOfBytes is missing")) && request_may(request, NULL, NULL, NULL) &&
           random_make(request, bytes) && plain_tell(request, &request->plain);
}

/* ---- opening ---- */

static bool source_key_find(struct kms_request *request, const char *key_name, struct slice *ret_alias)
{
    struct kms_use *use = &request->use;
    struct kms_search search = { .version = use->blob.version };
    char name[KMS_RECORD_NAME_BYTES];
    if (json_object_get(request->in, key_name) == NULL) {
        memcpy(search.name.id, use->blob.key_id, KMS_ID_BYTES);
        return request_key_search(request, &search, KMS_LEASED, &use->found);
    }
    kms_key_record_name(use->blob.key_id, name);
    return request_key_find(request, key_name, KMS_LEASED, use->blob.version, &use->found, ret_alias) &&
           (strcmp(use->found.key->name, name) == 0 ||
            kms_fail(&request->fault, KMS_WRONG_KEY, "The ciphertext was encrypted with a different key."));
}

static bool source_find(struct kms_request *request, const char *action, const char *key_name, const char *context_name)
{
    struct slice alias = SLICE_EMPTY;
    if (!bytes_read(request, "CiphertextBlob", KEY_BLOB_BYTES_MAX, &request->blob) ||
        !context_read(request, context_name, &request->context)) {
        return false;
    }
    request->use.context = enc_slice(&request->context);
    return (kms_blob_parse(enc_slice(&request->blob), &request->use.blob) ||
            kms_fail(&request->fault, KMS_DAMAGED, "The ciphertext was not created by this KMS.")) &&
           source_key_find(request, key_name, &alias) && key_allows(request, action, request->use.found.key, &request->context, alias);
}

static void on_decrypted(struct kms_request *request)
{
    key_tell(request, "KeyId");
    (void)json_object_set_new(request->out, "EncryptionAlgorithm", json_string(ALGORITHM));
    material_tell(request, "KeyMaterialId");
    (void)plain_tell(request, &request->use.output);
}

static bool decrypt_run(struct kms_request *request)
{
    request->used = on_decrypted;
    return algorithm_check(request, "EncryptionAlgorithm") && source_find(request, NULL, "KeyId", "EncryptionContext") && is_meant(request);
}

static void on_source_opened(struct kms_request *request)
{
    key_tell(request, "SourceKeyId");
    material_tell(request, "SourceKeyMaterialId");
    (void)json_object_set_new(request->out, "SourceEncryptionAlgorithm", json_string(ALGORITHM));
    (void)json_object_set_new(request->out, "DestinationEncryptionAlgorithm", json_string(ALGORITHM));
    enc_raw(&request->plain, request->use.output.data, request->use.output.len);
    kms_use_end(&request->use);
    (void)seal(request, on_resealed);
}

static bool reencrypt_run(struct kms_request *request)
{
    request->used = on_source_opened;
    return algorithm_check(request, "SourceEncryptionAlgorithm") && algorithm_check(request, "DestinationEncryptionAlgorithm") &&
           source_find(request, "ReEncryptFrom", "SourceKeyId", "SourceEncryptionContext") &&
           target_find(request, "ReEncryptTo", "DestinationKeyId", "DestinationEncryptionContext") && is_meant(request);
}

const struct kms_action kms_crypto_actions[] = {
    { "GenerateDataKey", data_key_run, " KeyId EncryptionContext KeySpec NumberOfBytes DryRun ", false },
    { "Decrypt", decrypt_run, " KeyId EncryptionContext CiphertextBlob EncryptionAlgorithm DryRun ", false },
    { "Encrypt", encrypt_run, " KeyId EncryptionContext Plaintext EncryptionAlgorithm DryRun ", false },
    { "GenerateDataKeyWithoutPlaintext", sealed_key_run, " KeyId EncryptionContext KeySpec NumberOfBytes DryRun ", false },
    { "ReEncrypt", reencrypt_run,
      " CiphertextBlob SourceKeyId SourceEncryptionContext SourceEncryptionAlgorithm DestinationKeyId DestinationEncryptionContext"
      " DestinationEncryptionAlgorithm DryRun ", false },
    { "GenerateRandom", random_run, " NumberOfBytes ", false },
    { NULL, NULL, NULL, false },
};
