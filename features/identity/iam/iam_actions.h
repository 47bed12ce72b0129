/*
 * iam_actions - the actions of IAM, by their names.
 */
#ifndef FEATURES_IDENTITY_IAM_IAM_ACTIONS_H
#define FEATURES_IDENTITY_IAM_IAM_ACTIONS_H

#include "features/identity/iam/query_call.h"

extern const struct query_service iam_service;

#endif
