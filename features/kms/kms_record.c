#include "features/kms/kms_record.h"

#include "common/base/assert.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "features/kms/external/service_http.h"
#include "gateway/access/key_access.h"

#include <stdlib.h>

#define RECORD_VERSION 1
#define SECRET_NAME "secret in memory"

static void box_close(const uint8_t key[SEALED_BOX_KEY_BYTES], const char *name, struct slice text, struct enc *out)
{
    uint8_t nonce[SEALED_BOX_NONCE_BYTES];
    env_random(env_real(), nonce, sizeof(nonce));
    sealed_box_close(key, nonce, slice_str(name), text, out);
}

void kms_record_seal(const uint8_t key[SEALED_BOX_KEY_BYTES], const char *name, const json_t *json, struct slice secret, struct enc *out)
{
    struct enc text = ENC_INIT;
    char *dumped = json_dumps(json, JSON_COMPACT);
    ASSERT(dumped != NULL);
    enc_u8(&text, RECORD_VERSION);
    enc_bytes(&text, slice_str(dumped));
    enc_raw(&text, secret.data, secret.len);
    box_close(key, name, enc_slice(&text), out);
    secret_enc_free(&text);
    free(dumped);
}

struct kms_record *kms_record_open(const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name, struct slice box, bool with_policy)
{
    struct enc text = ENC_INIT;
    if (name.len >= KMS_RECORD_NAME_BYTES || sealed_box_open(key, name, box, &text) != ERRC_OK) {
        enc_free(&text);
        return NULL;
    }
    struct dec dec = dec_of(enc_slice(&text));
    const uint8_t version = dec_u8(&dec);
    const struct slice said = dec_bytes(&dec), secret = dec_raw(&dec, dec_left(&dec));
    json_t *json = version == RECORD_VERSION && dec_done(&dec) ? json_loadb((const char *)said.data, said.len, 0, NULL) : NULL;
    struct kms_record *record = json != NULL ? mem_alloc(sizeof(*record)) : NULL;
    if (record != NULL) {
        struct error e = ERROR_INIT;
        *record = (struct kms_record){ .references = 1, .json = json, .secret_bytes = secret.len, .key = key };
        memcpy(record->name, name.data, name.len);
        if (secret.len > 0) {
            box_close(key, SECRET_NAME, secret, &record->secret);
        }
        if (with_policy && *kms_text(json, "policy") != '\0' &&
            key_policy_parse(slice_str(kms_text(json, "policy")), slice_str(kms_text(json, "pins")), false, &record->policy, &e) !=
                ERRC_OK) {
            record->policy = NULL; /* it allows nothing then */
        }
    }
    secret_enc_free(&text);
    return record;
}

struct kms_record *kms_record_ref(struct kms_record *record)
{
    (void)atomic_fetch_add(&record->references, 1);
    return record;
}

void kms_record_unref(struct kms_record *record)
{
    if (record != NULL && atomic_fetch_sub(&record->references, 1) == 1) {
        json_decref(record->json);
        policy_destroy(record->policy);
        enc_free(&record->secret);
        mem_free(record);
    }
}

void kms_record_secret(const struct kms_record *record, struct enc *out)
{
    const enum errc rc =
        record->secret_bytes > 0 ? sealed_box_open(record->key, slice_str(SECRET_NAME), enc_slice(&record->secret), out) : ERRC_OK;
    ASSERT(rc == ERRC_OK); /* this process has sealed it */
}

const char *kms_text(const json_t *json, const char *name)
{
    const char *text = json_string_value(json_object_get(json, name));
    return text != NULL ? text : "";
}

uint64_t kms_number(const json_t *json, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(json, name));
}

struct identity_term kms_record_account_term(const char *account, const char *prefix)
{
    return identity_term_subject(slice_str(account), IDENTITY_KIND_END, slice_str(prefix));
}

void kms_record_terms_add(const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name, struct slice box, struct identity_terms *terms)
{
    const char *prefix = slice_starts(name, slice_str(KMS_KEY_RECORDS)) ? KMS_KEY_RECORDS : KMS_ALIAS_RECORDS;
    if (!slice_starts(name, slice_str(prefix))) {
        return;
    }
    struct kms_record *record = kms_record_open(key, name, box, false);
    if (record != NULL) {
        terms->all[terms->count++] = kms_record_account_term(kms_text(record->json, "account"), prefix);
    }
    kms_record_unref(record);
}

uint64_t kms_key_deletion_ms(const json_t *key, uint64_t day_ms)
{
    return kms_key_is(key, KEY_STATE_PENDING) ? kms_number(key, "deletion_from") + kms_number(key, "deletion_days") * day_ms : 0;
}

uint64_t kms_key_rotation_ms(const json_t *key, uint64_t day_ms)
{
    const uint64_t days = kms_number(key, "rotation_days");
    return days > 0 && kms_key_is(key, KEY_STATE_ENABLED) ? kms_number(key, "rotation_from") + days * day_ms : 0;
}
