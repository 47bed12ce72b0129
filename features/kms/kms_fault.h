/* kms_fault - why the KMS does not do something, and what each of its doors calls that. Pure. */
#ifndef FEATURES_KMS_KMS_FAULT_H
#define FEATURES_KMS_KMS_FAULT_H

#include "common/base/error.h"
#include "gateway/keys/key_service.h"

#define KMS_MESSAGE_BYTES 512

enum kms_trouble {
    KMS_FINE,
    KMS_INVALID,
    KMS_UNSUPPORTED,
    KMS_NOT_FOUND,
    KMS_EXISTS,
    KMS_TOO_MANY,
    KMS_DENIED,
    KMS_DISABLED,
    KMS_WRONG_STATE,
    KMS_WRONG_USAGE,
    KMS_WRONG_KEY,
    KMS_DAMAGED,
    KMS_BAD_POLICY,
    KMS_POLICY_CHANGED,
    KMS_BAD_ALIAS,
    KMS_BAD_TAG,
    KMS_DRY_RUN,
    KMS_TOO_EARLY,
    KMS_UNAVAILABLE,
    KMS_TROUBLES
};

struct kms_fault {
    enum kms_trouble trouble;
    char message[KMS_MESSAGE_BYTES];
};

struct kms_trouble_names {
    const char *type; /* in the protocol of AWS KMS */
    enum errc code;   /* for other features */
    enum key_status key_status;
};

const struct kms_trouble_names *kms_trouble_names(enum kms_trouble trouble);
/* Returns false. */
bool kms_fail(struct kms_fault *fault, enum kms_trouble trouble, const char *format, ...) __attribute__((format(printf, 3, 4)));
bool kms_fail_early(struct kms_fault *fault);

#endif
