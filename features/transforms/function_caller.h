/*
 * function_caller - calls the functions of transforms for a gateway, each call on a thread of its own, which the function may hold up.
 *
 * Threads are made when all are at work, and stay. Thread: any.
 */
#ifndef FEATURES_TRANSFORMS_FUNCTION_CALLER_H
#define FEATURES_TRANSFORMS_FUNCTION_CALLER_H

#include "common/base/crypto/sealed_box.h"
#include "gateway/transform/transform_caller.h"

#define FUNCTION_PARALLEL_MAX 256

/* key: of the transforms' settings, copied. forbidden: targets/target_address.h, borrowed. Gives. */
struct transform_caller *function_caller_create(struct env *env, const uint8_t key[SEALED_BOX_KEY_BYTES], const char *forbidden);
/* Every call has been closed. Waits for the threads. NULL is fine. */
void function_caller_destroy(struct transform_caller *caller);

#endif
