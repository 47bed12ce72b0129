/*
 * iam_simulate - actions that say what would be decided, and why.
 */
#ifndef FEATURES_IDENTITY_IAM_IAM_SIMULATE_H
#define FEATURES_IDENTITY_IAM_IAM_SIMULATE_H

#include "features/identity/iam/iam_call.h"

bool iam_simulate_principal(struct iam_call *call);
bool iam_simulate_custom(struct iam_call *call);

#endif
