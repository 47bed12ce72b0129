/*
 * cors - cross-origin requests: the preflight, and what a browser is told beside every other answer.
 *
 * Source: S3-SURFACE 4.18; who is allowed what: gateway/s3/documents/s3_cors.
 */
#ifndef GATEWAY_REQUEST_ACCESS_CORS_H
#define GATEWAY_REQUEST_ACCESS_CORS_H

#include "gateway/request/handler_request.h"

/* From LEVEL_MINIO_TOOLS on: what `mc admin config set api cors_allow_origin=` has stored. Empty: any origin. */
#define CORS_ORIGINS_SETTING "minio-cors-origins"

/* Runs next, after the headers were added that the bucket's rules allow for the request's Origin. Refusals have them too, so that
 * a page can read them. Changes nothing else: a request that no rule allows is answered like any other. */
void cors_then(struct request *r, request_step *next);

/*
 * Vary for what a cache may keep of a bucket with rules. A picture fetched without Origin, or from one that is not allowed, would else be
 * given to a page that asks by CORS, and fail there. Nothing where it is set, and where the bucket has no rules or is not known.
 */
void cors_vary(struct request *r);

/* OPTIONS: unsigned, and told nothing but what the rules allow. */
request_step cors_preflight;

#endif
