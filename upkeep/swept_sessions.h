/*
 * swept_sessions - the closed sessions whose orphans were freed on every disk, as ranges of their numbers.
 *
 * There are about as many ranges as open sessions, however many have ended. The marks only save work: a wrong one delays the freeing of
 * space until fsck finds the orphan. A struct that is all zero is empty. Bytes: docs/formats/metadata.md.
 */
#ifndef UPKEEP_SWEPT_SESSIONS_H
#define UPKEEP_SWEPT_SESSIONS_H

#include "common/base/codec.h"

#define SWEPT_SESSIONS_SETTING "swept-sessions"

struct session_range {
    uint64_t first, end; /* `end` is not included */
};

struct swept_sessions {
    struct session_range *ranges; /* ascending, with a gap between any two */
    size_t count;
};

void swept_sessions_add(struct swept_sessions *swept, struct session_range range);
void swept_sessions_remove(struct swept_sessions *swept, struct session_range range);
/* The first number from `session` on that is not marked. */
uint64_t swept_sessions_skip(const struct swept_sessions *swept, uint64_t session);
void swept_sessions_free(struct swept_sessions *swept); /* leaves it empty */

void swept_sessions_encode(struct enc *enc, const struct swept_sessions *swept);
/* Replaces the marks. A value that is malformed or of another version has none. */
void swept_sessions_decode(struct swept_sessions *swept, struct slice value);

#endif
