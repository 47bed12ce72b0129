/*
 * sts_actions - the actions of STS, by their names; and those that a signed caller asks for.
 */
#ifndef FEATURES_IDENTITY_IAM_STS_ACTIONS_H
#define FEATURES_IDENTITY_IAM_STS_ACTIONS_H

#include "features/identity/iam/query_call.h"
#include "gateway/access/session_token.h"

extern const struct query_service sts_service;

/* Begins a session of the user who signs, or of root. Temporary keys are refused. */
bool sts_own_session(struct query_call *call, struct identity_set *set, enum session_kind kind, struct session_token *ret);

#endif
