/*
 * iam_grants - actions on what users, groups and roles have: attached policies, policies of their own, boundaries.
 */
#ifndef FEATURES_IDENTITY_IAM_IAM_GRANTS_H
#define FEATURES_IDENTITY_IAM_IAM_GRANTS_H

#include "features/identity/iam/iam_call.h"

bool iam_attach(struct iam_call *call);
bool iam_detach(struct iam_call *call);
bool iam_attached_list(struct iam_call *call);
bool iam_inline_put(struct iam_call *call);
bool iam_inline_get(struct iam_call *call);
bool iam_inline_delete(struct iam_call *call);
bool iam_inline_list(struct iam_call *call);
bool iam_boundary_put(struct iam_call *call);
bool iam_boundary_delete(struct iam_call *call);

/* Of a new user or role: the one that is sent, else the one that the operator has given the caller. */
bool iam_boundary_begin(struct iam_call *call);

#endif
