/*
 * sts_actions - the actions of STS, by their names; and those that a signed caller asks for.
 */
#ifndef SERVER_IAM_STS_ACTIONS_H
#define SERVER_IAM_STS_ACTIONS_H

#include "server/iam/query_call.h"

extern const struct query_service sts_service;

#endif
