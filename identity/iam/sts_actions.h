/*
 * sts_actions - the actions of STS, by their names; and those that a signed caller asks for.
 */
#ifndef IDENTITY_IAM_STS_ACTIONS_H
#define IDENTITY_IAM_STS_ACTIONS_H

#include "identity/iam/query_call.h"

extern const struct query_service sts_service;

#endif
