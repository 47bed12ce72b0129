/*
 * kms_find - from what a key is called to its record, and that of its service.
 *
 * An alias without an account is looked for in the asker's, then in the bucket owner's, then in root's. "There is none" is never said from
 * memory. Thread: as kms_store_get().
 */
#ifndef FEATURES_KMS_KMS_FIND_H
#define FEATURES_KMS_KMS_FIND_H

#include "features/kms/kms_parts.h"

struct kms_search {
    struct kms_name name;
    struct slice account; /* the asker's number; empty: he has none */
    struct slice owner;   /* canonical id; may be empty */
    bool makes_default;   /* the default key of the first of these two is made where it is not there */
    uint32_t version;     /* of the material that is needed; 0: any */
};

struct kms_found {
    struct kms_record *key;
    struct kms_record *service; /* NULL: it is built in */
};

bool kms_search_name(struct kms_search *search, struct slice text, struct kms_fault *fault); /* KMS_NOT_FOUND: it is no name */
enum kms_got kms_find(struct kms *kms, const struct kms_search *search, enum kms_how how, struct kms_found *ret, struct kms_fault *fault);
/* If the key that was found is hidden from the asker, sets the fault that its absence would have caused. asker NULL: the operator. */
void kms_find_conceal(const struct kms_search *search, const struct kms_record *key, const struct principal *asker,
                      struct kms_fault *fault);
void kms_found_end(struct kms_found *found); /* a zeroed one is fine */

void kms_service_record_name(const char *service, char ret_name[KMS_RECORD_NAME_BYTES]);

#endif
