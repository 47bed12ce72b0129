/*
 * iam_tags - actions on the tags of users, roles, policies and providers.
 */
#ifndef FEATURES_IDENTITY_IAM_IAM_TAGS_H
#define FEATURES_IDENTITY_IAM_IAM_TAGS_H

#include "features/identity/iam/iam_call.h"

bool iam_tag(struct iam_call *call);
bool iam_untag(struct iam_call *call);
bool iam_tag_list(struct iam_call *call);

#endif
