/*
 * lifecycle_pause - the index term that says that an account's lifecycle rules are paused (docs/formats/identities.md).
 *
 * The state machine cannot read identity records, but it keeps their index. So the pause is committed together with the suspension, and
 * reaches a standby site and a backup with it. Pure.
 */
#ifndef COMMON_MESSAGES_LIFECYCLE_PAUSE_H
#define COMMON_MESSAGES_LIFECYCLE_PAUSE_H

#include "common/messages/metadata_messages.h"

#define LIFECYCLE_PAUSE_LEVEL 12u

struct lifecycle_pause_term {
    uint8_t bytes[META_IDENTITY_TERM_BYTES];
};

/* `owner` is the account's canonical id. */
struct lifecycle_pause_term lifecycle_pause_term_of(struct slice owner);
/* The reply has an identity if the rules are paused. The query borrows the term. */
struct meta_query lifecycle_pause_query(const struct lifecycle_pause_term *term);

#endif
