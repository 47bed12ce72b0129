/*
 * iam_account - the summary of an account, and what AWS has that cannot exist here: passwords, devices, instance profiles.
 */
#ifndef FEATURES_IDENTITY_IAM_IAM_ACCOUNT_H
#define FEATURES_IDENTITY_IAM_IAM_ACCOUNT_H

#include "features/identity/iam/iam_call.h"

bool iam_account_summary(struct iam_call *call);
bool iam_none_list(struct iam_call *call);
bool iam_none_get(struct iam_call *call);
bool iam_none_create(struct iam_call *call);

#endif
