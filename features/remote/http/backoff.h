/*
 * backoff - whether a service is called again, and how long to wait before that.
 */
#ifndef FEATURES_REMOTE_HTTP_BACKOFF_H
#define FEATURES_REMOTE_HTTP_BACKOFF_H

#include "common/base/env.h"

#include <stdatomic.h>

#define RETRY_AFTER_MS_MAX 300000u /* so that one wrong header cannot stop a queue for days */

struct backoff {
    uint32_t first_ms, most_ms;
};

/*
 * The pause after `failures` failures in a row (at least 1): a random time in the upper half of a limit that doubles each time, so that
 * processes do not return together. It is never shorter than retry_after_ms.
 */
uint32_t backoff_pause_ms(struct env *env, struct backoff backoff, unsigned failures, uint32_t retry_after_ms);
bool backoff_is_transient(long status); /* the same request may succeed later */
/* Sleeps until then. False: one of the flags is set. They may be the same. */
bool backoff_sleep(struct env *env, uint64_t until_ns, const atomic_bool *stops, const atomic_bool *cancels);

#endif
