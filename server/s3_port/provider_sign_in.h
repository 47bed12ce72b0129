/* provider_sign_in - takes a sign-in with a password, a token or a certificate to gateway/request/access/sign_in_guard.h. */
#ifndef SERVER_S3_PORT_PROVIDER_SIGN_IN_H
#define SERVER_S3_PORT_PROVIDER_SIGN_IN_H

#include "features/identity/iam/query_call.h"
#include "gateway/request/access/sign_in_guard.h"

/*
 * When the action has run, on its thread. It may delay the call's answer, or replace it with a refusal.
 * False: the sign-in has failed, and there are too many failures to record each.
 */
bool provider_sign_in_judge(struct query_call *call, enum sign_in_protocol protocol);

#endif
