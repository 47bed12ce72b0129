/*
 * migration_proof - what a comparison has established besides the absence of differences (docs/formats/migration.md). Pure.
 */
#ifndef FEATURES_MIGRATION_COPY_MIGRATION_PROOF_H
#define FEATURES_MIGRATION_COPY_MIGRATION_PROOF_H

#include "features/jobs/job_record.h"

/* The places of a comparison's tally. Stored: append only. */
enum proof_tally {
    TALLY_ROWS, /* less than the job has seen if an older program did a part of it */
    TALLY_KEYS,
    TALLY_VERSIONS, /* without delete markers */
    TALLY_TAGS_READ,
    TALLY_TAGS_NOT_IMPLEMENTED,
    TALLY_WITHOUT_SUM,
    TALLY_FACTS,      /* enum proof_fact. This and the rest are set once, at the end of the listing */
    TALLY_COUNT_UNIT, /* these two are a struct source_count */
    TALLY_COUNT_NUMBER,
    TALLY_AWAITS_KEY,
    TALLY_END,
};

/* In head.number of a comparison that has ended. Stored. */
enum proof_fact {
    PROOF_CROSS_CHECKED = 1 << 8,
    PROOF_SERVED_KEYS = 1 << 9,
    PROOF_LISTS_VERSIONS = 1 << 10,
    PROOF_OWN_COUNT = 1 << 11,
    PROOF_TAGS = 1 << 12,
    PROOF_LOCKS = 1 << 13,
    PROOF_SUMS = 1 << 14,
    PROOF_IS_MINIO = 1 << 15,
    PROOF_COUNT_IS_HIGHER = 1 << 16, /* MinIO's, which lags behind deletions, so the operator decides */
};

/* For a comparison that has seen this many rows, and no difference. CONFLICT: something may be missing nevertheless. */
MUST_CHECK enum errc migration_proof_judge(const uint64_t tally[TALLY_END], uint64_t seen, uint64_t *ret_facts, struct error *e);

typedef void proof_visit(void *data, bool is_proved, const char *statement);
void migration_proof_describe(uint64_t facts, bool has_compared_bytes, proof_visit *visit, void *data);

#endif
