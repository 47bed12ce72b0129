#include "features/migration/disks/version_quorum.h"

#include <stdlib.h>

static int number_compare(uint64_t left, uint64_t right)
{
    return (left > right) - (left < right);
}

/* By id, and then the newest first. 0: both come from the same write. */
static int write_compare(const struct xl_version *left, const struct xl_version *right)
{
    const int orders[] = { memcmp(left->id, right->id, XL_UUID_BYTES),
                           number_compare(right->mtime_ns, left->mtime_ns),
                           memcmp(left->data_dir, right->data_dir, XL_UUID_BYTES),
                           number_compare(left->is_marker, right->is_marker),
                           number_compare(left->data_count, right->data_count),
                           number_compare(left->parity_count, right->parity_count),
                           number_compare(left->block_bytes, right->block_bytes) };
    for (size_t i = 0; i < sizeof(orders) / sizeof(orders[0]); i++) {
        if (orders[i] != 0) {
            return orders[i];
        }
    }
    return 0;
}

static int vote_compare(const void *left_vote, const void *right_vote)
{
    const struct version_vote *left = left_vote, *right = right_vote;
    const int order = write_compare(&left->version, &right->version);
    return order != 0 ? order : number_compare(left->drive, right->drive);
}

static unsigned quorum_of(const struct xl_version *version, unsigned drive_count)
{
    const unsigned half = (drive_count + 1) / 2;
    return version->is_marker || version->data_count < half ? half : version->data_count;
}

/* Returns the vote whose signature most drives have, or NULL if two have equally many or none has the quorum. */
static const struct version_vote *majority_find(const struct version_vote *const *votes, unsigned count, unsigned quorum)
{
    const struct version_vote *best = NULL;
    unsigned best_count = 0;
    bool is_tied = false;
    for (unsigned i = 0; i < count; i++) {
        unsigned same_count = 0;
        for (unsigned j = 0; j < count; j++) {
            same_count += votes[j]->signature == votes[i]->signature;
        }
        if (same_count > best_count) {
            best = votes[i];
            best_count = same_count;
            is_tied = false;
        }
        is_tied |= same_count == best_count && votes[i]->signature != best->signature;
    }
    return best_count >= quorum && !is_tied ? best : NULL;
}

enum write_verdict { WRITE_ABSENT, WRITE_AGREED, WRITE_IN_DOUBT };

/* The votes are those for one write, ordered by drive. */
static enum write_verdict write_judge(const struct set_votes *set, const struct version_vote *votes, size_t count, struct enc *agreed)
{
    const struct version_vote *distinct[XL_SET_DRIVES_MAX];
    struct agreed_version result = { .holder_count = 0 };
    for (size_t i = 0; i < count && result.holder_count < XL_SET_DRIVES_MAX; i++) {
        if (i == 0 || votes[i].drive != votes[i - 1].drive) {
            distinct[result.holder_count] = &votes[i];
            result.holders[result.holder_count++] = (struct shard_holder){ (uint16_t)votes[i].drive, votes[i].version.shard };
        }
    }
    const unsigned quorum = quorum_of(&votes->version, set->drive_count);
    if (result.holder_count + set->unknown_count < quorum) {
        return WRITE_ABSENT;
    }
    const struct version_vote *winner = majority_find(distinct, result.holder_count, quorum);
    if (winner == NULL) {
        return WRITE_IN_DOUBT;
    }
    result.version = winner->version;
    enc_raw(agreed, &result, sizeof(result));
    return WRITE_AGREED;
}

bool version_quorum_judge(const struct set_votes *set, struct enc *agreed)
{
    if (2 * set->unknown_count > set->drive_count) {
        return false; /* they alone could have acknowledged a write */
    }
    if (set->vote_count > 1) {
        qsort(set->votes, set->vote_count, sizeof(*set->votes), vote_compare);
    }
    const uint8_t *settled_id = NULL;
    for (size_t first = 0, end = 0; first < set->vote_count; first = end) {
        const struct xl_version *version = &set->votes[first].version;
        while (end < set->vote_count && write_compare(&set->votes[end].version, version) == 0) {
            end++;
        }
        if (settled_id != NULL && memcmp(settled_id, version->id, XL_UUID_BYTES) == 0) {
            continue; /* it was overwritten, whatever the missing drives have */
        }
        const enum write_verdict verdict = write_judge(set, &set->votes[first], end - first, agreed);
        if (verdict == WRITE_IN_DOUBT) {
            return false;
        }
        settled_id = verdict == WRITE_AGREED ? version->id : NULL;
    }
    return true;
}

static int id_compare(const void *left, const void *right)
{
    return write_compare(&((const struct agreed_version *)left)->version, &((const struct agreed_version *)right)->version);
}

static int age_compare(const void *left_version, const void *right_version)
{
    const struct agreed_version *left = left_version, *right = right_version;
    const int order = number_compare(right->version.mtime_ns, left->version.mtime_ns);
    return order != 0 ? order : id_compare(left, right);
}

size_t version_quorum_order(struct agreed_version *versions, size_t count)
{
    if (count < 2) {
        return count;
    }
    qsort(versions, count, sizeof(*versions), id_compare);
    size_t kept = 1;
    for (size_t i = 1; i < count; i++) {
        if (memcmp(versions[i].version.id, versions[kept - 1].version.id, XL_UUID_BYTES) != 0) {
            versions[kept++] = versions[i];
        }
    }
    qsort(versions, kept, sizeof(*versions), age_compare);
    return kept;
}
