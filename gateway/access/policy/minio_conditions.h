/* minio_conditions - rewrites conditions on the keys that MinIO gives an empty value where AWS gives none. Pure. */
#ifndef GATEWAY_ACCESS_POLICY_MINIO_CONDITIONS_H
#define GATEWAY_ACCESS_POLICY_MINIO_CONDITIONS_H

#include "common/base/error.h"

#include <jansson.h>

/*
 * statement  a valid one. Adapting it again changes nothing, because clients read a policy, edit it and store it again.
 * notes      as in minio_policy.h
 * Errors     INVALID: the statement could allow more here
 */
MUST_CHECK enum errc minio_conditions_adapt(json_t *statement, size_t number, json_t *notes, struct error *e);

#endif
