/*
 * caller_watch - stops the blocking work of a thread once nobody waits for its result.
 *
 * While a thread has a watch, every call of meta_call.h fails with CANCELED after the caller has left. That ends with the first change
 * that is proposed: what has begun to change something is finished. Thread: each has its own.
 */
#ifndef FEATURES_SERVICE_CALLER_WATCH_H
#define FEATURES_SERVICE_CALLER_WATCH_H

#include "common/base/error.h"

#include <stdatomic.h>
#include <stddef.h>

struct caller_watch {
    const atomic_bool *has_left; /* NULL: the caller cannot leave */
    bool must_finish;
};

void caller_watch_set(struct caller_watch *watch); /* NULL: none */
/* CANCELED: the work is to stop. For loops that wait for something other than the metadata. */
MUST_CHECK enum errc caller_watch_check(struct error *e);
void caller_watch_note_change(void);
void caller_watch_allow_stop(void); /* the changes so far may stay as they are */

static inline bool caller_watch_says_stop(const struct caller_watch *watch)
{
    return !watch->must_finish && watch->has_left != NULL && atomic_load(watch->has_left);
}

#endif
