/*
 * reencrypt_job - the keys of sealed versions are wrapped anew, and no byte of them moves; plain ones are named, or sealed by a copy.
 *
 * From level 10 on. head.text: its order.
 */
#ifndef FEATURES_JOBS_REENCRYPT_JOB_H
#define FEATURES_JOBS_REENCRYPT_JOB_H

#include "features/jobs/job_kind.h"
#include "gateway/s3/s3_encryption.h"

struct reencrypt_order {
    enum sse_mode mode;  /* NONE: each version keeps its mode and key. Not CUSTOMER */
    bool bucket_key;
    bool seals;          /* plain current versions; with mode NONE as the bucket says, or by SSE-S3 */
    struct slice key_id;
    bool is_default_key; /* the operator has named none. From level 11 on */
};
const char *reencrypt_mode_word(enum sse_mode mode); /* as the operator says it: "keep", "sse-s3" */
void reencrypt_order_encode(struct enc *enc, const struct reencrypt_order *in);
/* Borrows the bytes. */
MUST_CHECK bool reencrypt_order_decode(struct slice bytes, struct reencrypt_order *ret);

extern const struct job_kind reencrypt_job;

#endif
