/*
 * Limits of accounts: they bound what takes room in the metadata and counts for no quota.
 *
 * A command notes what it adds and removes in `limit_changes`. That is charged to the owner of its bucket in the same batch, so a limit
 * holds exactly, however many gateways write at once.
 */
#include "common/base/level.h"
#include "metadata/machine/machine_state.h"

static void limits_key(struct key *key, struct slice account)
{
    key_table_raw(key, TABLE_SETTING, META_SETTING_LIMITS, sizeof(META_SETTING_LIMITS) - 1);
    key_raw(key, account.data, account.len);
}

/* NOT_FOUND: the account has none. */
static enum errc limits_get(struct apply *a, const struct key *key, struct meta_limits *ret)
{
    struct enc *record = machine_record(a->m);
    struct slice bytes;
    const enum errc rc = apply_get(a, key, record);
    if (rc == ERRC_OK && (record_bytes_decode(enc_slice(record), &bytes) != ERRC_OK || !meta_limits_decode(bytes, ret))) {
        return record_error(a->e, ERRC_CORRUPT, "an account's limits");
    }
    return rc;
}

static void limits_write(struct apply *a, const struct key *key, const struct meta_limits *limits)
{
    struct enc *bytes = machine_scratch(a->m);
    struct enc *record = machine_record(a->m);
    meta_limits_encode(bytes, limits);
    record_bytes_encode(record, enc_slice(bytes));
    apply_put(a, key, record);
}

/* ---- charging ---- */

/* Deletes of existing objects may pass the limit of markers. Writing and deleting in turns would then add markers without end. */
static bool adds_version_to_delete(const struct apply *a)
{
    return a->guard != QUOTA_GUARD_NONE && a->bucket != NULL && a->bucket->bucket.versioning != META_VERSIONING_UNSET &&
           a->bucket->counts.versions > a->counts_before.versions;
}

static bool is_enforced(const struct apply *a, enum meta_limit limit)
{
    if (a->is_unlimited || apply_is_mirrors(a) || a->cause == META_CAUSE_SALVAGE) {
        return false;
    }
    if (limit == META_LIMIT_PARTS && a->m->site_role == META_SITE_STAND_BY) {
        return false; /* only the mirror has uploads here, and its parts are not marked */
    }
    if (limit == META_LIMIT_MARKERS) {
        return (a->marks_absent_key && a->limit_changes[limit] > 0) || adds_version_to_delete(a);
    }
    return a->limit_changes[limit] > 0;
}

static enum errc account_charge(struct apply *a, struct slice account, bool has_changes)
{
    struct key key;
    struct meta_limits limits = { .most = { 0 } };
    limits_key(&key, account);
    const enum errc rc = limits_get(a, &key, &limits);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    for (unsigned limit = 0; limit < META_LIMIT_COUNT; limit++) {
        const int64_t used = (int64_t)limits.used[limit] + a->limit_changes[limit];
        const uint64_t most = a->is_guests_reader ? limits.most[limit] / 2 : limits.most[limit];
        limits.used[limit] = used > 0 ? (uint64_t)used : 0; /* what is older than the limits was never counted */
        if (limits.used[limit] > most && is_enforced(a, limit)) {
            a->result = (struct meta_result){ .outcome = META_QUOTA, .detail = META_QUOTA_OF_LIMIT | limit, .value = most };
            return ERRC_OK;
        }
    }
    if (has_changes) {
        limits_write(a, &key, &limits);
    }
    return ERRC_OK;
}

enum errc apply_limits_charge(struct apply *a)
{
    if (machine_level(a->m) < LEVEL_TENANTS) {
        return ERRC_OK;
    }
    if (a->bucket != NULL) {
        a->limit_changes[META_LIMIT_UPLOADS] += (int64_t)(a->bucket->counts.uploads - a->counts_before.uploads);
        a->limit_changes[META_LIMIT_PARTS] += (int64_t)(a->bucket->counts.parts - a->counts_before.parts);
    }
    bool has_changes = false;
    for (unsigned limit = 0; limit < META_LIMIT_COUNT; limit++) {
        has_changes = has_changes || a->limit_changes[limit] != 0;
    }
    if (!has_changes && !adds_version_to_delete(a)) {
        return ERRC_OK;
    }
    return account_charge(a, a->bucket != NULL ? a->bucket->bucket.owner : a->bucket_owner, has_changes);
}

/* ---- what a bucket holds ---- */

/* Adds the number of rows whose keys go on with the bucket's id and one of these kinds. */
static enum errc rows_count(struct apply *a, enum key_table table, uint64_t bucket, uint8_t first_kind, uint8_t last_kind, uint64_t *count)
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    key_table_u64(&first, table, bucket);
    end = first;
    key_u8(&first, first_kind);
    key_u8(&end, last_kind + 1);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    for (kv->vt->iterator_seek(it, key_slice(&first)); kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        ++*count;
    }
    const enum errc rc = kv->vt->iterator_error(it, a->e);
    kv->vt->iterator_destroy(it);
    return rc;
}

enum errc apply_limits_bucket_end(struct apply *a)
{
    uint64_t configurations = 0;
    const enum errc rc = rows_count(a, TABLE_DOCUMENT, a->bucket->bucket.id, META_DOC_ANALYTICS, META_DOC_TIERING, &configurations);
    a->bucket_owner = a->bucket->bucket.owner;
    a->limit_changes[META_LIMIT_BUCKETS]--;
    a->limit_changes[META_LIMIT_UPLOADS] -= (int64_t)a->bucket->counts.uploads;
    a->limit_changes[META_LIMIT_PARTS] -= (int64_t)a->bucket->counts.parts;
    a->limit_changes[META_LIMIT_CONFIGURATIONS] -= (int64_t)configurations;
    return rc;
}

static enum errc bucket_count(struct apply *a, uint64_t bucket, uint64_t used[META_LIMIT_COUNT])
{
    struct key key;
    struct bucket_counts counts;
    struct enc *record = machine_record(a->m);
    key_table_u64(&key, TABLE_BUCKET_COUNTS, bucket);
    enum errc rc = apply_get(a, &key, record);
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    if (rc != ERRC_OK || record_counts_decode(enc_slice(record), &counts) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "bucket counters");
    }
    used[META_LIMIT_BUCKETS]++;
    used[META_LIMIT_UPLOADS] += counts.uploads;
    used[META_LIMIT_PARTS] += counts.parts;
    rc = rows_count(a, TABLE_READER, bucket, META_READER_FEED, META_READER_WATCH, &used[META_LIMIT_READERS]);
    if (rc != ERRC_OK) {
        return rc;
    }
    return rows_count(a, TABLE_DOCUMENT, bucket, META_DOC_ANALYTICS, META_DOC_TIERING, &used[META_LIMIT_CONFIGURATIONS]);
}

static enum errc account_count(struct apply *a, struct slice account, uint64_t used[META_LIMIT_COUNT])
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    enum errc rc = ERRC_OK;
    key_owned_bucket(&first, account, SLICE_EMPTY);
    end = first;
    key_successor(&end);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    for (kv->vt->iterator_seek(it, key_slice(&first)); rc == ERRC_OK && kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        uint64_t bucket = 0;
        rc = record_alias_decode(kv->vt->iterator_value(it), &bucket) == ERRC_OK ? bucket_count(a, bucket, used)
                                                                                 : record_error(a->e, ERRC_CORRUPT, "an account's bucket");
    }
    if (rc == ERRC_OK) {
        rc = kv->vt->iterator_error(it, a->e);
    }
    kv->vt->iterator_destroy(it);
    return rc;
}

enum errc apply_limits_put(struct apply *a, const struct meta_limits_put *cmd)
{
    struct key key;
    struct meta_limits limits = { .used = { 0 } };
    limits_key(&key, cmd->account);
    if (cmd->remove) {
        apply_delete(a, &key);
        return ERRC_OK;
    }
    enum errc rc = limits_get(a, &key, &limits);
    if (rc == ERRC_NOT_FOUND) {
        rc = account_count(a, cmd->account, limits.used);
    }
    if (rc == ERRC_OK) {
        memcpy(limits.most, cmd->limits.most, sizeof(limits.most));
        limits_write(a, &key, &limits);
    }
    return rc;
}
