/*
 * iam_actions - the actions of IAM, by their names.
 */
#ifndef SERVER_IAM_IAM_ACTIONS_H
#define SERVER_IAM_IAM_ACTIONS_H

#include "server/iam/query_call.h"

extern const struct query_service iam_service;

#endif
