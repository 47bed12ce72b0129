/*
 * bandwidth - keeps the threads that transfer data to or from one remote to a common rate.
 */
#ifndef REMOTE_BANDWIDTH_H
#define REMOTE_BANDWIDTH_H

#include "common/base/env.h"

#include <stdatomic.h>

/* Sleeps, and returns how many of the wanted bytes may pass now. The threads share *paid_until_ns. `rate` is per second; 0: no limit. */
size_t bandwidth_wait(struct env *env, _Atomic uint64_t *paid_until_ns, uint64_t rate, const atomic_bool *stops, size_t wanted);
size_t bandwidth_piece(uint64_t rate, size_t wanted); /* what that would return */

#endif
