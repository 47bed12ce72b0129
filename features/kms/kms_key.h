/* kms_key - how the record of a key begins and gets new material (docs/formats/keys.md). */
#ifndef FEATURES_KMS_KMS_KEY_H
#define FEATURES_KMS_KMS_KEY_H

#include "features/kms/kms_parts.h"

#define KMS_VERSIONS_MAX 1000

static inline uint32_t kms_key_versions(const struct kms_record *key)
{
    return (uint32_t)(key->secret_bytes / KMS_MATERIAL_BYTES);
}

/* AWS's KeyMaterialId of a version, which counts from 1. It reveals nothing of the material. Gives. */
json_t *kms_key_material_id(const json_t *key, size_t version);

/* Into the change of a record that is not there: enabled, with the policy that leaves all to its account. */
void kms_key_begin(struct kms *kms, struct kms_change *change, const char *account, const char *region);
bool kms_key_rotate(struct kms *kms, struct kms_change *change, bool is_automatic);
/* Adds, as further versions, the material that another site or a lost history has for the key that `change` names. Waits. */
bool kms_key_merge(struct kms *kms, struct kms_change change, struct slice materials);
bool kms_key_default_make(struct kms *kms, const char *account, struct kms_fault *fault); /* unless it is there. Waits */

#endif
