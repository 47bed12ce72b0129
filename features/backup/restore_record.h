/* restore_record - what restored metadata remembers of its restores (docs/formats/backup.md). Pure functions. */
#ifndef FEATURES_BACKUP_RESTORE_RECORD_H
#define FEATURES_BACKUP_RESTORE_RECORD_H

#include "features/backup/catalog.h"

#include <jansson.h>

#define RESTORE_ORIGINS_MAX 16
#define RESTORE_GAP_UNKNOWN UINT64_MAX
#define REVIEW_GAP_MS       60000u /* a longer gap asks for a review of access */

/* The state that a restore takes. */
struct restore_origin {
    struct backup_point point; /* its wall_ms is 0 if the moment is unknown */
    uint64_t gap_ms;           /* for how long the lost cluster may have changed after that */
};

struct restore_record {
    unsigned origin_count;
    struct backup_point origins[RESTORE_ORIGINS_MAX]; /* of the latest restores, oldest first; only terms and indexes */
    uint64_t moment_ms, gap_ms;                       /* of the last one, or of all that await a review */
    bool needs_review;                                /* access that was revoked in a gap may be back */
};

/* No restore lies between them (voter_new_history_term()). */
static inline bool terms_share_history(uint64_t a, uint64_t b)
{
    return (a > b ? a - b : b - a) < (UINT64_C(1) << 24);
}

/* By term, then by index. Within one history, the greater point has all changes of the other. */
int backup_point_compare(struct backup_point a, struct backup_point b);
/* Whether metadata with this record descends from the point, and so has all its changes. */
bool restore_record_covers(const struct restore_record *record, struct backup_point point);
void restore_record_add(struct restore_record *record, struct restore_origin origin);

/* NULL, or an empty object: the store was never restored. */
struct restore_record restore_record_parse(const json_t *json);
json_t *restore_record_json(const struct restore_record *record); /* gives */

#endif
