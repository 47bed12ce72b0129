/*
 * kms_read_trial - whether S3 would open an object's KMS key for a reader, decided as for a request but without using the key.
 *
 * An external key service is not asked. Thread: one that may wait.
 */
#ifndef FEATURES_KMS_KMS_READ_TRIAL_H
#define FEATURES_KMS_KMS_READ_TRIAL_H

#include "features/kms/kms_parts.h"
#include "gateway/keys/key_wrap.h"

enum kms_read_chance { KMS_READ_NEVER, KMS_READ_FROM_SOME_ADDRESSES, KMS_READ_ALWAYS };

/* The reader's address is unknown. UNAVAILABLE: the key's record cannot be read. */
MUST_CHECK enum errc kms_read_trial(struct kms *kms, struct key_asker reader, const struct key_wrap *wrap, enum kms_read_chance *ret,
                                    struct error *e);

#endif
