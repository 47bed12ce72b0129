/*
 * iam_policies - actions on managed policies and their versions.
 */
#ifndef FEATURES_IDENTITY_IAM_IAM_POLICIES_H
#define FEATURES_IDENTITY_IAM_IAM_POLICIES_H

#include "features/identity/iam/iam_call.h"

bool iam_policy_create(struct iam_call *call);
bool iam_policy_delete(struct iam_call *call);
bool iam_policy_list(struct iam_call *call);
bool iam_policy_holders(struct iam_call *call);
bool iam_version_create(struct iam_call *call);
bool iam_version_get(struct iam_call *call);
bool iam_version_delete(struct iam_call *call);
bool iam_version_choose(struct iam_call *call);
bool iam_version_list(struct iam_call *call);

enum iam_use { IAM_AS_POLICY, IAM_AS_BOUNDARY };

/* How many have it so; of a canned policy, in the caller's account. */
size_t iam_policy_uses(struct iam_call *call, const struct identity *policy, enum iam_use use);
struct identity_version iam_version_in_force(const struct identity *policy);

#endif
