/*
 * log_archive - log segments that a checkpoint covers, but that another voter still needs.
 *
 * A start reads none of them, only the small file with their terms. The archive may be lost or damaged at any time: a follower then
 * fetches a checkpoint. `dir` is DIR/metadata. Calls block, and run one at a time.
 */
#ifndef METADATA_LOG_LOG_ARCHIVE_H
#define METADATA_LOG_LOG_ARCHIVE_H

#include "common/base/codec.h"
#include "common/base/env.h"

struct log_term_run {
    uint64_t last_index, term;
};

/* The terms of consecutive entries. */
struct log_terms {
    uint64_t first_index;
    struct log_term_run *runs; /* ascending in both fields */
    size_t count;
};

struct log_archive {
    uint64_t first_index;  /* of its oldest segment; if it is empty, of the log */
    uint64_t second_index; /* where that segment ends */
    uint64_t bytes;
};

void log_terms_free(struct log_terms *terms);
void log_terms_encode(struct enc *out, const struct log_terms *terms); /* `out` is empty */
bool log_terms_decode(struct slice bytes, struct log_terms *ret_terms);

void log_archive_terms_read(struct env *env, const char *dir, struct log_terms *ret_terms); /* empty if missing or damaged */
MUST_CHECK enum errc log_archive_terms_write(struct env *env, const char *dir, const struct log_terms *terms, struct error *e);
/* Links the segments that mirror_cut() is about to remove. A failure leaves a gap, which readers treat as damage. */
void log_archive_add(struct env *env, const char *dir, uint64_t index);
/* Removes the segments that end before `needed_index`, and describes the rest. */
MUST_CHECK enum errc log_archive_trim(struct env *env, const char *dir, uint64_t needed_index, struct log_archive *ret_archive,
                                      struct error *e);
MUST_CHECK enum errc log_archive_wipe(struct env *env, const char *dir, struct error *e);

#endif
