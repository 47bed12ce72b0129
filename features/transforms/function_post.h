/*
 * function_post - one call of a function: a POST whose body is the object and whose answer is read meanwhile, within the limits.
 */
#ifndef FEATURES_TRANSFORMS_FUNCTION_POST_H
#define FEATURES_TRANSFORMS_FUNCTION_POST_H

#include "features/remote/targets/target_config.h"
#include "features/transforms/function_pipe.h"

struct function_post_shop {
    uint8_t key[SEALED_BOX_KEY_BYTES];
    const char *forbidden;
};

/* A transform_order that outlives its request, with room for what the pipe is told. */
struct function_order {
    struct arena arena;
    struct transform transform;
    const char *id, *context, *content_type, *content_encoding;
    uint64_t object_bytes;
    struct transform_head head;
    struct s3_error_info failure;
};

void function_order_init(struct function_order *order, const struct transform_order *given);
void function_order_done(struct function_order *order);

/* Blocks until the pipe has the end or a failure, or is closed. */
void function_post_run(const struct function_post_shop *shop, struct function_order *order, struct function_pipe *pipe);

/* URL and settings of a function, as target_config_read() takes those of a target. */
MUST_CHECK enum errc function_config_read(json_t *settings, struct target_config *ret, struct error *e);

#endif
