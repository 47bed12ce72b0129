/*
 * auth_form - who sent a form upload, and whether its policy lets it be (S3-SURFACE 2.9).
 *
 * The counterpart of auth_check() for requests whose credentials stand in their body: the policy's text is what is signed.
 * A form without a policy is anonymous. Pure. Memory: as auth_check().
 */
#ifndef GATEWAY_AUTH_FORM_H
#define GATEWAY_AUTH_FORM_H

#include "gateway/auth/auth_form_policy.h"
#include "gateway/auth/auth_request.h"

/*
 * form       whole up to its file, with names put in
 * request    for its bucket and arena
 * ret_range  sizes that the file may have
 * Errors     those of auth_claim_form(), of auth_form_policy_check(), and the last five of S3-SURFACE 2.8; on one, only
 *            ret->tried_key is written
 */
MUST_CHECK enum s3_error auth_form_check(const struct auth_config *config, const struct s3_form *form, const struct s3_request *request,
                                         uint64_t wall_ms, struct auth_result *ret, struct auth_form_range *ret_range,
                                         struct s3_error_info *err);

#endif
