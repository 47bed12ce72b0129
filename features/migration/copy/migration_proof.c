#include "features/migration/copy/migration_proof.h"

#include "features/jobs/job_feed.h"
#include "features/migration/source/source_count.h"

_Static_assert(TALLY_END <= JOB_FINDINGS_TALLY_COUNT, "the findings carry the tally");

static enum errc count_judge(const uint64_t tally[TALLY_END], uint64_t *facts, struct error *e)
{
    const bool counts_keys = tally[TALLY_COUNT_UNIT] == SOURCE_COUNTS_KEYS;
    const unsigned long long counted = tally[TALLY_COUNT_NUMBER], listed = tally[counts_keys ? TALLY_KEYS : TALLY_VERSIONS];
    if (tally[TALLY_COUNT_UNIT] == SOURCE_COUNTS_NOTHING || counted < listed) {
        return ERRC_OK;
    }
    if (counted == listed) {
        *facts |= PROOF_OWN_COUNT;
        return ERRC_OK;
    }
    if (counts_keys) {
        *facts |= PROOF_COUNT_IS_HIGHER;
        return ERRC_OK;
    }
    return error_set(e, ERRC_CONFLICT, "the source counts %llu versions, but lists only %llu: check the bucket's index there", counted,
                     listed);
}

enum errc migration_proof_judge(const uint64_t tally[TALLY_END], uint64_t seen, uint64_t *ret_facts, struct error *e)
{
    *ret_facts = 0;
    if (tally[TALLY_AWAITS_KEY] > 0) {
        return error_set(e, ERRC_CONFLICT, "a key that the source has served or listed has not arrived: repeat 'cairn migrate start'");
    }
    if (tally[TALLY_TAGS_READ] > 0 && tally[TALLY_TAGS_NOT_IMPLEMENTED] > 0) {
        return error_set(e, ERRC_CONFLICT, "the source has tags, but refuses to show those of %llu versions",
                         (unsigned long long)tally[TALLY_TAGS_NOT_IMPLEMENTED]);
    }
    if (tally[TALLY_ROWS] != seen || (tally[TALLY_FACTS] & PROOF_CROSS_CHECKED) == 0) {
        return ERRC_OK;
    }
    *ret_facts = tally[TALLY_FACTS];
    *ret_facts |= tally[TALLY_TAGS_NOT_IMPLEMENTED] == 0 ? PROOF_TAGS : 0;
    *ret_facts |= tally[TALLY_WITHOUT_SUM] == 0 ? PROOF_SUMS : 0;
    return count_judge(tally, ret_facts, e);
}

static const struct {
    enum proof_fact fact;
    const char *proved, *unproved; /* NULL: there is nothing to say */
} statements[] = {
    { PROOF_CROSS_CHECKED, "the listing has no gaps between its pages, and a second kind of listing shows no other key", NULL },
    { PROOF_OWN_COUNT, "the source's own count agrees", "the total: the source offers no current count of its own" },
    { PROOF_SERVED_KEYS, "every key that clients had read from the source has arrived, or is gone there",
      "keys that clients have read: they are recorded from format level 12 on" },
    { PROOF_LISTS_VERSIONS, NULL, "old versions: the source lists only current objects" },
    { PROOF_TAGS, "the tags are equal", "tags: the source does not implement the request for them" },
    { PROOF_LOCKS, "retention and legal holds are equal", NULL },
};

void migration_proof_describe(uint64_t facts, bool has_compared_bytes, proof_visit *visit, void *data)
{
    visit(data, true, "every listed version is here with its size, ETag, time and metadata, or was changed through Cairn");
    if (has_compared_bytes) {
        visit(data, true, "the contents were compared byte by byte");
    } else if ((facts & PROOF_SUMS) != 0) {
        visit(data, true, "the contents matched the source's checksums or ETags when they were copied");
    } else {
        visit(data, false, "the contents of versions without a usable checksum or ETag: only 'cairn migrate verify --bytes' checks those");
    }
    if ((facts & PROOF_CROSS_CHECKED) == 0) {
        visit(data, false, "anything else: an older release took part in the comparison");
        return;
    }
    for (size_t i = 0; i < sizeof(statements) / sizeof(statements[0]); i++) {
        const bool is_proved = (facts & statements[i].fact) != 0;
        const char *statement = is_proved ? statements[i].proved : statements[i].unproved;
        if (statements[i].fact == PROOF_OWN_COUNT && (facts & PROOF_COUNT_IS_HIGHER) != 0) {
            statement = "the total: MinIO counts more keys than it lists";
        }
        if (statement != NULL) {
            visit(data, is_proved, statement);
        }
    }
    if ((facts & PROOF_IS_MINIO) != 0) {
        visit(data, false, "keys below another object's name, which MinIO hides: see docs/guides/from-minio.md");
    }
    visit(data, false, "object ACLs, unfinished uploads, and settings that were changed after the start: they are not copied");
}
