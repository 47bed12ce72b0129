/*
 * iam_keys - actions on access keys.
 */
#ifndef FEATURES_IDENTITY_IAM_IAM_KEYS_H
#define FEATURES_IDENTITY_IAM_IAM_KEYS_H

#include "features/identity/iam/iam_call.h"

bool iam_key_create(struct iam_call *call);
bool iam_key_update(struct iam_call *call);
bool iam_key_delete(struct iam_call *call);
bool iam_key_list(struct iam_call *call);
bool iam_key_last_used(struct iam_call *call);

#endif
