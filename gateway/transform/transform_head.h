/*
 * transform_head - the head of a function's answer, and what it means for the client: a body, the function's own refusal, or a failure.
 *
 * The names are those of WriteGetObjectResponse (docs/reference/events.md). Pure.
 */
#ifndef GATEWAY_TRANSFORM_TRANSFORM_HEAD_H
#define GATEWAY_TRANSFORM_TRANSFORM_HEAD_H

#include "gateway/s3/s3_error.h"

#define TRANSFORM_HEAD_BYTES_MAX (16u << 10)
#define TRANSFORM_LENGTH_UNKNOWN UINT64_MAX

struct transform_head {
    uint64_t length;       /* of the body */
    struct slice headers;  /* meta_pairs: those that the client gets */
};

/*
 * lines    of the head, without the status line; TRANSFORM_HEAD_BYTES_MAX at most
 * arena    for all that the outputs point to; 16 times as much is enough
 * Errors   what the client is to be told; err->given_status is set where the function has said so itself
 */
MUST_CHECK enum s3_error transform_head_read(unsigned status, struct slice lines, struct arena *arena, struct transform_head *ret,
                                             struct s3_error_info *err);

#endif
