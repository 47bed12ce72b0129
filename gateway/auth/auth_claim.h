/*
 * auth_claim - what a request claims in its credentials, parsed and checked for shape, not verified.
 *
 * Three parsers fill it for signature version 4: the Authorization header, the presigned query and the fields of a form (S3-SURFACE
 * 2.1, 2.7, 2.9). Three more do for version 2 (S3-SURFACE 2.10), which has no scope and names no headers.
 * Thread and memory: as the request whose bytes it views.
 */
#ifndef GATEWAY_AUTH_CLAIM_H
#define GATEWAY_AUTH_CLAIM_H

#include "gateway/auth/auth_request.h"
#include "gateway/s3/s3_form.h"

struct auth_claim {
    enum auth_form form;
    struct slice access_key;
    struct slice day;    /* yyyymmdd of the scope */
    struct slice region;
    struct slice service;
    struct slice terminator;
    struct slice signed_names;
    struct slice signature; /* version 4: 64 lower-case hex digits; 2: 28 characters of base64 */
    struct slice payload;   /* text of the payload line */
    char date[AUTH_DATE_BYTES + 1];
    uint64_t date_ms;
    uint32_t expires_seconds; /* presigned */
    bool is_v2;               /* then `day` to `signed_names` are empty */
    struct slice date_line;   /* version 2: what stands for the date in the text that is signed */
    uint64_t ends_ms;         /* version 2, presigned; date and date_ms are unknown there */
};

/* Authorization: AWS4-HMAC-SHA256 ... AuthorizationHeaderMalformed, AccessDenied (no date),
 * InvalidRequest (no x-amz-content-sha256). */
MUST_CHECK enum s3_error auth_claim_header(const struct auth_config *config, const struct s3_request *request, struct slice authorization,
                                           struct auth_claim *ret, struct s3_error_info *err);
/* X-Amz-* in the query. AuthorizationQueryParametersError. */
MUST_CHECK enum s3_error auth_claim_query(const struct auth_config *config, const struct s3_request *request, struct auth_claim *ret,
                                          struct s3_error_info *err);
/* Fields of a form with a policy (S3-SURFACE 2.9). InvalidArgument: one is missing or malformed. */
MUST_CHECK enum s3_error auth_claim_form(const struct s3_form *form, struct arena *arena, struct auth_claim *ret,
                                         struct s3_error_info *err);
/* Authorization: AWS KEY:SIGNATURE. InvalidArgument (another shape), AccessDenied (no date). */
MUST_CHECK enum s3_error auth_claim_header_v2(const struct s3_request *request, struct slice authorization, struct auth_claim *ret,
                                              struct s3_error_info *err);
/* AWSAccessKeyId, Expires and Signature in the query. AccessDenied, InvalidAccessKeyId (too long for one). */
MUST_CHECK enum s3_error auth_claim_query_v2(const struct s3_request *request, struct auth_claim *ret, struct s3_error_info *err);
/* Fields AWSAccessKeyId and signature of a form. InvalidArgument (one is missing), InvalidAccessKeyId. */
MUST_CHECK enum s3_error auth_claim_form_v2(const struct s3_form *form, struct arena *arena, struct auth_claim *ret,
                                            struct s3_error_info *err);
/* The scope must be for our region. */
MUST_CHECK enum s3_error auth_claim_region(const struct auth_claim *claim, const struct auth_config *config, struct arena *arena,
                                           struct s3_error_info *err);

#endif
