/*
 * key_work - copies or verifies one key with its whole history, and records what became of each version.
 *
 * The source's listing may be minutes old, and clients change the key here. So if a round meets a contradiction, both sides are read
 * again, and only the last round's findings count.
 */
#ifndef FEATURES_MIGRATION_COPY_KEY_WORK_H
#define FEATURES_MIGRATION_COPY_KEY_WORK_H

#include "features/migration/copy/key_match.h"
#include "features/migration/copy/key_window.h"

struct key_order {
    struct slice bucket; /* for the report */
    bool verifies, compares_bytes;
    bool refreshes; /* the attributes of versions that are here already */
    bool prunes;    /* copies whose original is gone */
    bool frees, accepts_weaker; /* MIGRATION_FREE, MIGRATION_FREE_WEAKER */
};

/* The caller sets the first four, and zeroes the rest. */
struct key_work {
    struct copy_lane *lane;
    const struct key_order *order;
    struct key_match match;
    struct key_evidence evidence;

    uint32_t listed_count;        /* of its versions in the listing of the whole bucket */
    struct job_findings findings; /* the caller's to clear */
    struct error failure;         /* the first; CANCELED: the findings are incomplete */
    bool wants_round;
};

void key_work_run(struct key_work *work);

/* ---- for key_copy.c and key_verify.c, which each make one round ---- */
void key_copy_round(struct key_work *work);
void key_verify_round(struct key_work *work);
void key_free_round(struct key_work *work);                  /* key_free.c: after a round of copying */
MUST_CHECK enum errc key_free_check(struct copy_lane *lane); /* TIMEOUT: no key may be freed for now */
/* The source's listing no longer tells whether a copy's original was deleted there. */
bool key_work_source_is_freed(const struct key_work *work);

void key_work_note(struct key_work *work, const struct remote_entry *entry, enum job_result result, const char *reason);
void key_work_note_row(struct key_work *work, const struct meta_row *row, enum job_result result, const char *reason);
/* Records the lane's error. `entry` NULL: it concerns the whole key. */
void key_work_fail(struct key_work *work, const struct remote_entry *entry, enum errc rc);

static inline bool key_work_is_canceled(const struct key_work *work)
{
    return work->failure.code == ERRC_CANCELED;
}

#endif
