/* kms_door - the protocol of AWS KMS behind query_door: JSON 1.1, with the action in X-Amz-Target (features/kms/kms_request.h does it). */
#ifndef SERVER_S3_PORT_KMS_DOOR_H
#define SERVER_S3_PORT_KMS_DOOR_H

#include "features/identity/iam/query_call.h"

#define KMS_TARGET_HEADER "X-Amz-Target"
#define KMS_TARGET_PREFIX "TrentService."

extern const struct query_service kms_service;

/* Finds the call's action. body: borrowed until it is answered. */
bool kms_call_begin(struct query_call *call, struct slice body);

#endif
