/*
 * The tallies and the indexes of buckets against the rows that they reflect. Each row adds the weight of the key that it should have in
 * an index, and each row of the index subtracts its own.
 */
#include "common/base/bytes.h"
#include "metadata/machine/audit_sieve.h"
#include "metadata/machine/index_rows.h"

struct index_sums {
    uint64_t classes, owners, users;
};

static bool is_indexed(const struct audit *a, struct slice key)
{
    return slice_compare(key, key_slice(&a->indexed_until)) < 0;
}

static uint64_t tally_weight(const struct audit *a, struct slice key, const struct meta_tally_amount *amount)
{
    const uint64_t weight = audit_sieve_weight(a, key, 0);
    return weight * amount->extents + audit_sieve_weight(a, SLICE_EMPTY, weight) * amount->stripes +
           audit_sieve_weight(a, SLICE_EMPTY, ~weight) * amount->shard_bytes;
}

void audit_tally_extent(struct audit *a, struct slice key, const struct extent *extent)
{
    struct key tally;
    if (is_indexed(a, key)) {
        const struct meta_tally_amount amount = tally_key(&tally, extent);
        a->tally_sum += tally_weight(a, key_slice(&tally), &amount);
    }
}

static enum errc on_tally(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct meta_tally tally;
    (void)data;
    const enum errc rc = tally_decode(key, value, &tally, a->e);
    if (rc == ERRC_OK) {
        a->tally_sum -= tally_weight(a, key, &tally.amount);
    }
    return rc;
}

static enum errc on_bucket(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct index_sums *sums = data;
    struct meta_bucket bucket;
    struct key wanted;
    if (record_bucket_decode(value, &bucket) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "a bucket");
    }
    key_owned_bucket(&wanted, bucket.owner, bucket.name);
    sums->owners += audit_sieve_weight(a, key_slice(&wanted), bucket.id);
    if (is_indexed(a, key)) {
        class_bucket_key(&wanted, &bucket);
        sums->classes += audit_sieve_weight(a, key_slice(&wanted), 0);
    }
    return ERRC_OK;
}

static enum errc on_user(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct index_sums *sums = data;
    struct slice user;
    struct key wanted;
    if (key.len != KEY_OBJECT_AT || record_bytes_decode(value, &user) != ERRC_OK || user.len > META_QUOTA_NAME_BYTES_MAX) {
        return record_error(a->e, ERRC_CORRUPT, "a bucket's user");
    }
    if (is_indexed(a, key)) {
        user_bucket_key(&wanted, user, load_be64(key.data + 1));
        sums->users += audit_sieve_weight(a, key_slice(&wanted), 0);
    }
    return ERRC_OK;
}

static enum errc on_mark(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct index_sums *sums = data;
    uint64_t *sum = key.data[0] == TABLE_CLASS_BUCKET ? &sums->classes : &sums->users;
    (void)value;
    *sum -= audit_sieve_weight(a, key, 0);
    return ERRC_OK;
}

static enum errc on_owned_bucket(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct index_sums *sums = data;
    uint64_t bucket;
    if (record_alias_decode(value, &bucket) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "an account's bucket");
    }
    if (bucket != UINT64_MAX) { /* that row only marks the index as complete */
        sums->owners -= audit_sieve_weight(a, key, bucket);
    }
    return ERRC_OK;
}

static void sum_check(struct audit *a, uint64_t sum, const char *kind, const char *text)
{
    if (sum != 0) {
        audit_found(a, kind, "%s", text);
    }
}

enum errc audit_indexes(struct audit *a)
{
    static const struct audit_table walks[] = {
        { TABLE_TALLY, on_tally },       { TABLE_BUCKET, on_bucket },    { TABLE_BUCKET_USER, on_user },
        { TABLE_CLASS_BUCKET, on_mark }, { TABLE_USER_BUCKET, on_mark }, { TABLE_OWNED_BUCKET, on_owned_bucket },
    };
    struct index_sums sums = { 0 };
    const enum errc rc = audit_walk_all(a, walks, sizeof(walks) / sizeof(walks[0]), &sums);
    if (rc != ERRC_OK) {
        return rc;
    }
    sum_check(a, a->tally_sum, "counter_wrong", "the tallies of the placement groups do not match their extents");
    sum_check(a, sums.classes, "index_wrong", "the index of buckets by class does not match the buckets");
    sum_check(a, sums.users, "index_wrong", "the index of buckets by user does not match the buckets");
    if (a->indexed_until.len > 0) { /* from level 11 on */
        sum_check(a, sums.owners, "index_wrong", "the index of buckets by account does not match the buckets");
    }
    return ERRC_OK;
}
