/*
 * kms_record - a key, an alias or a service as it is kept among the identities: JSON, and secret bytes (docs/formats/keys.md).
 *
 * In memory the secret stays sealed, and is opened for each use. Immutable; shared between threads by reference. Pure.
 */
#ifndef FEATURES_KMS_KMS_RECORD_H
#define FEATURES_KMS_KMS_RECORD_H

#include "common/base/crypto/sealed_box.h"
#include "gateway/access/identity_term.h"
#include "gateway/access/policy/policy.h"

#include <jansson.h>

#define KMS_RECORD_NAME_BYTES 96
#define KMS_RECORDS "kms-"
#define KMS_KEY_RECORDS "kms-key/"
#define KMS_ALIAS_RECORDS "kms-alias/"
#define KMS_SERVICE_RECORDS "kms-service/"
#define KMS_MATERIAL_BYTES 32

struct kms_record {
    atomic_uint references;
    char name[KMS_RECORD_NAME_BYTES];
    json_t *json;
    struct policy *policy;  /* of a key, where it was asked for and can be read */
    bool is_orphaned;       /* a key whose account is deleted; known only after kms_store_get() */
    size_t secret_bytes;
    struct enc secret;      /* a box under `key` */
    const uint8_t *key;     /* borrowed */
};

void kms_record_seal(const uint8_t key[SEALED_BOX_KEY_BYTES], const char *name, const json_t *json, struct slice secret, struct enc *out);
/* NULL: it is not sealed under this key and name, or a newer program's. */
struct kms_record *kms_record_open(const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name, struct slice box, bool with_policy);
struct kms_record *kms_record_ref(struct kms_record *record);
void kms_record_unref(struct kms_record *record); /* NULL is fine */

void kms_record_secret(const struct kms_record *record, struct enc *out); /* appends; the caller wipes it */
const char *kms_text(const json_t *json, const char *name);              /* "" where there is none */
uint64_t kms_number(const json_t *json, const char *name);               /* 0 likewise */

/* Finds an account's records with this prefix, which is KMS_KEY_RECORDS or KMS_ALIAS_RECORDS. */
struct identity_term kms_record_account_term(const char *account, const char *prefix);
/* Adds that term if the sealed record is a key or an alias. */
void kms_record_terms_add(const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name, struct slice box, struct identity_terms *terms);

/* ---- of keys ---- */

#define KEY_STATE_ENABLED "Enabled"
#define KEY_STATE_DISABLED "Disabled"
#define KEY_STATE_PENDING "PendingDeletion"

static inline bool kms_key_is(const json_t *key, const char *state)
{
    return strcmp(kms_text(key, "state"), state) == 0;
}

static inline bool kms_key_is_default(const json_t *key)
{
    return json_is_true(json_object_get(key, "default"));
}

/* When it is destroyed, and when it gets new material by itself; 0: never. */
uint64_t kms_key_deletion_ms(const json_t *key, uint64_t day_ms);
uint64_t kms_key_rotation_ms(const json_t *key, uint64_t day_ms);

#endif
