/*
 * iam_simulate - actions that say what would be decided, and why.
 */
#ifndef IDENTITY_IAM_IAM_SIMULATE_H
#define IDENTITY_IAM_IAM_SIMULATE_H

#include "identity/iam/iam_call.h"

bool iam_simulate_principal(struct iam_call *call);
bool iam_simulate_custom(struct iam_call *call);

#endif
