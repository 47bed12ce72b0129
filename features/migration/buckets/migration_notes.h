/*
 * migration_notes - what the operator's commands keep in a migration's record (docs/formats/migration.md), and the state that follows
 * from it and from the jobs. Pure.
 */
#ifndef FEATURES_MIGRATION_BUCKETS_MIGRATION_NOTES_H
#define FEATURES_MIGRATION_BUCKETS_MIGRATION_NOTES_H

#include "features/jobs/job_record.h"

#define MIGRATION_VERIFY_VALID_MS (UINT64_C(24) * 3600 * 1000)

struct migration_notes {
    uint64_t copy_job, verify_job; /* the newest of each; 0: none */
    bool is_abandoned;
    bool is_forced;          /* it was finished with --force, so the source may have more */
    bool doubts_contents;    /* a comparison of the contents has failed or was forgotten, and none has been clean since */
    bool has_compared_bytes; /* such a comparison was clean, and no copy has run since */
    struct slice held_rules; /* held_rules.h */
    struct slice left_out;   /* the settings that the operator agreed to go without, with commas between */
};

void migration_notes_encode(struct enc *enc, const struct migration_notes *in);
MUST_CHECK enum errc migration_notes_decode(struct slice bytes, struct migration_notes *ret); /* borrows the bytes */

enum migration_state {
    MIGRATION_PREPARING,
    MIGRATION_COPYING,
    MIGRATION_PAUSED,
    MIGRATION_INCOMPLETE,
    MIGRATION_COPIED,
    MIGRATION_VERIFYING,
    MIGRATION_DIFFERS,
    MIGRATION_VERIFIED,
    MIGRATION_FINISHED,
    MIGRATION_ABANDONED,
};

/* `copy` and `verify` are the heads of the notes' jobs, or NULL where there is none. */
enum migration_state migration_state_of(uint8_t phase, const struct migration_notes *notes, const struct job_head *copy,
                                        const struct job_head *verify, uint64_t now_ms);
const char *migration_state_word(enum migration_state state);

#endif
