/*
 * progress - the bytes of a destination's reader (docs/formats/replication.md): its walk, and how things have gone. Pure.
 */
#ifndef FEATURES_REPLICATION_BUCKET_PROGRESS_H
#define FEATURES_REPLICATION_BUCKET_PROGRESS_H

#include "common/messages/metadata_messages.h"

/* Why something was not copied. With the first ones the destination waits; with the others that version is passed over, FAILED. */
/*    name        word           waits */
#define REASONS(X)                                                                                    \
    X(AWAY,       "away",        true)  /* no answer */                                               \
    X(BUSY,       "busy",        true)  /* 429, 5xx */                                                \
    X(FULL,       "full",        true)  /* its disks, or a quota */                                   \
    X(KEYS,       "keys",        true)  /* they are not known there, or the clocks differ */          \
    X(BUCKET,     "bucket",      true)  /* it is not there, or has no versioning */                   \
    X(SOURCE,     "source",      true)  /* our own metadata or disks do not answer */                 \
    X(DENIED,     "denied",      false) /* by a policy or a lock */                                   \
    X(REFUSED,    "refused",     false) /* any other 4xx, 501 */                                      \
    X(DAMAGED,    "damaged",     false) /* it cannot be read here, or did not arrive as it is */
enum reason {
    REASON_NONE,
#define X(name, word, waits) REASON_##name,
    REASONS(X)
#undef X
    REASON_END,
};
const char *reason_word(enum reason reason);
bool reason_waits(enum reason reason);

/* Which versions a walk over the bucket offers; each has those of the one before. */
enum walk { WALK_NONE, WALK_OWED, WALK_EXISTING, WALK_ALL };

struct progress {
    uint64_t edition, resyncs;      /* of the destination, as it was seen last */
    uint32_t rules_sum;
    uint8_t walk;                   /* enum walk */
    bool is_due;                    /* another one is: the journal has not told of all that is owed */
    uint16_t key_len;
    uint8_t key[KEY_BYTES_MAX];     /* that the walk is behind */
    uint64_t walked;                /* versions that it has looked at */
    uint64_t retry_ms, retries;     /* when those that failed are tried again; how often that has been */
    uint64_t copied, copied_bytes, copied_ms;
    uint64_t deletes_refused;
    uint64_t missed_compared;       /* of a mirror: changes that it missed, and that a finished comparison has made up for */
    uint64_t missed_at_walk;        /* those that it had missed when the walk began */
    uint64_t failures[REASON_END];  /* attempts */
    uint64_t waiting_ms;            /* since when; 0: it does not */
    uint8_t reason;                 /* of the last failure, like the next */
    char problem[ERROR_TEXT_BYTES];
};

void progress_encode(struct enc *out, const struct progress *in);
/* No bytes are a beginning. CORRUPT, FORMAT. */
MUST_CHECK enum errc progress_decode(struct slice bytes, struct progress *ret);
/* Begins the walk that the page calls for, if any. */
void progress_plan(struct progress *progress, const struct meta_changes_reply *page, uint64_t wall_ms);

#endif
