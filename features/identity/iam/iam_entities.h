/*
 * iam_entities - actions that make, show, rename and delete users, groups and roles; and who is in a group.
 */
#ifndef FEATURES_IDENTITY_IAM_IAM_ENTITIES_H
#define FEATURES_IDENTITY_IAM_IAM_ENTITIES_H

#include "features/identity/iam/iam_call.h"

bool iam_entity_create(struct iam_call *call);
bool iam_entity_get(struct iam_call *call);
bool iam_entity_list(struct iam_call *call);
bool iam_entity_rename(struct iam_call *call);
bool iam_entity_delete(struct iam_call *call);
bool iam_role_update(struct iam_call *call);
bool iam_role_describe(struct iam_call *call);
bool iam_role_trust(struct iam_call *call);
bool iam_group_join(struct iam_call *call);
bool iam_group_leave(struct iam_call *call);
bool iam_groups_of_user(struct iam_call *call);

#endif
