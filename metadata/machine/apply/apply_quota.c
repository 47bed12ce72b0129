/*
 * Quotas: limits, and what counts against them, in one row each.
 *
 * A row's `used` is the sum of its buckets' counters: added up when the row is made, and changed in the batch of every command that
 * changes one of them. So a write is refused exactly, whichever gateway it comes from and whatever runs beside it.
 */
#include "metadata/machine/machine_state.h"

#include "common/base/bytes.h"
#include "common/base/level.h"
#include "metadata/machine/apply/apply_index.h"
#include "metadata/machine/apply/apply_tier.h"

enum errc machine_quotas_load(struct machine *m, struct error *e)
{
    struct kv *kv = m->kv;
    struct key first, end;
    key_begin(&first, TABLE_QUOTA);
    key_begin(&end, TABLE_QUOTA + 1);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    kv->vt->iterator_seek(it, key_slice(&first));
    m->has_quotas = kv->vt->iterator_valid(it);
    enum errc rc = m->has_quotas ? ERRC_OK : kv->vt->iterator_error(it, e);
    kv->vt->iterator_destroy(it);
    return rc;
}

/* Empty: it has none. Borrows `record`. */
static enum errc user_get(struct apply *a, uint64_t bucket, struct enc *record, struct slice *ret_user)
{
    struct key key;
    key_table_u64(&key, TABLE_BUCKET_USER, bucket);
    *ret_user = SLICE_EMPTY;
    enum errc rc = apply_get(a, &key, record);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = record_bytes_decode(enc_slice(record), ret_user);
    return rc == ERRC_OK && ret_user->len <= META_QUOTA_NAME_BYTES_MAX ? ERRC_OK : record_error(a->e, ERRC_CORRUPT, "a bucket's user");
}

/* NOT_FOUND: there is none. */
static enum errc quota_get(struct apply *a, const struct key *key, struct meta_quota *ret_quota)
{
    struct enc *record = machine_record(a->m);
    enum errc rc = apply_get(a, key, record);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_quota_decode(enc_slice(record), ret_quota);
    return rc == ERRC_OK ? ERRC_OK : record_error(a->e, rc, "a quota");
}

static void quota_write(struct apply *a, const struct key *key, const struct meta_quota *quota)
{
    struct enc *record = machine_record(a->m);
    record_quota_encode(record, quota);
    apply_put(a, key, record);
}

/* ---- what commands change ---- */

static bool passes(enum quota_guard guard, uint64_t before, uint64_t after, uint64_t most)
{
    return after > most && (guard == QUOTA_GUARD_WRITE ? after >= before : guard == QUOTA_GUARD_GROWTH && after > before);
}

/* Such a version adds no byte and perhaps no object, so it would fit a full quota again and again. */
static bool adds_empty_version(const struct apply *a)
{
    if (machine_level(a->m) < LEVEL_TENANTS || apply_is_mirrors(a) || a->bucket->counts.versions <= a->counts_before.versions) {
        return false;
    }
    return a->marks_absent_key || (a->guard != QUOTA_GUARD_NONE && a->limit_changes[META_LIMIT_EMPTY_VERSIONS] > 0);
}

/* `change` is added modulo 2^64: what goes is its complement. */
static enum errc quota_charge(struct apply *a, enum meta_quota_scope scope, struct slice name, struct meta_amount change)
{
    struct key key;
    struct meta_quota quota;
    key_quota(&key, (uint8_t)scope, name);
    enum errc rc = name.len > 0 && apply_ok(a) ? quota_get(a, &key, &quota) : ERRC_NOT_FOUND;
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    const struct meta_amount before = quota.used;
    quota.used = (struct meta_amount){ before.bytes + change.bytes, before.objects + change.objects };
    bool too_large = passes(a->guard, before.bytes, quota.used.bytes, quota.most.bytes);
    bool too_many = passes(a->guard, before.objects, quota.used.objects, quota.most.objects);
    if (scope == META_QUOTA_ACCOUNT && adds_empty_version(a)) {
        too_large = too_large || before.bytes >= quota.most.bytes;
        too_many = too_many || before.objects >= quota.most.objects;
    }
    const bool is_exempt = scope == META_QUOTA_BUCKET && a->cause == META_CAUSE_MIGRATION; /* it may be over its quota at the source */
    if ((too_large || too_many) && !is_exempt) {
        apply_outcome(a, META_QUOTA);
        a->result.detail = scope | (too_large ? 0 : META_QUOTA_OF_OBJECTS);
        if (scope == META_QUOTA_ACCOUNT && a->marks_absent_key && adds_empty_version(a)) {
            a->result.detail |= META_QUOTA_OF_MARKER;
        }
    } else if (change.bytes != 0 || change.objects != 0) {
        quota_write(a, &key, &quota);
    }
    return ERRC_OK;
}

static struct meta_amount amount_less(struct meta_amount a, struct meta_amount b)
{
    return (struct meta_amount){ a.bytes - b.bytes, a.objects - b.objects };
}

static enum errc holders_charge(struct apply *a, struct meta_amount change)
{
    struct slice user;
    enum errc rc = quota_charge(a, META_QUOTA_ACCOUNT, a->bucket->bucket.owner, change);
    rc = rc == ERRC_OK ? user_get(a, a->bucket->bucket.id, machine_scratch(a->m), &user) : rc;
    return rc == ERRC_OK ? quota_charge(a, META_QUOTA_USER, user, change) : rc;
}

enum errc apply_quotas_charge(struct apply *a)
{
    if (!a->m->has_quotas || a->bucket == NULL) {
        return ERRC_OK;
    }
    struct meta_amount change = amount_less(bucket_counts_amount(&a->bucket->counts), bucket_counts_amount(&a->counts_before));
    if (change.bytes == 0 && change.objects == 0 && a->guard != QUOTA_GUARD_WRITE && !adds_empty_version(a)) {
        return ERRC_OK;
    }
    enum errc rc = quota_charge(a, META_QUOTA_BUCKET, a->bucket->bucket.name, change);
    return rc == ERRC_OK ? holders_charge(a, change) : rc;
}

enum errc apply_quotas_bucket_end(struct apply *a)
{
    struct key key;
    struct slice user;
    const enum errc rc = user_get(a, a->bucket->bucket.id, machine_scratch(a->m), &user);
    if (rc != ERRC_OK) {
        return rc;
    }
    apply_user_index(a, user, a->bucket->bucket.id, false);
    key_quota(&key, META_QUOTA_BUCKET, a->bucket->bucket.name);
    apply_delete(a, &key);
    key_table_u64(&key, TABLE_BUCKET_USER, a->bucket->bucket.id);
    apply_delete(a, &key);
    return holders_charge(a, amount_less((struct meta_amount){ 0, 0 }, bucket_counts_amount(&a->bucket->counts)));
}

enum errc apply_bucket_user(struct apply *a, const struct meta_bucket_user *cmd)
{
    struct key key;
    struct slice before;
    enum errc rc = apply_bucket_load(a, cmd->bucket_id);
    if (rc == ERRC_OK && apply_ok(a)) {
        rc = user_get(a, cmd->bucket_id, machine_scratch(a->m), &before);
    }
    if (rc != ERRC_OK || !apply_ok(a) || slice_equal(before, cmd->user)) {
        return rc;
    }
    apply_user_index(a, before, cmd->bucket_id, false);
    apply_user_index(a, cmd->user, cmd->bucket_id, true);
    key_table_u64(&key, TABLE_BUCKET_USER, cmd->bucket_id);
    if (cmd->user.len > 0) {
        struct enc *record = machine_record(a->m);
        record_bytes_encode(record, cmd->user);
        apply_put(a, &key, record);
    } else {
        apply_delete(a, &key);
    }
    const struct meta_amount held = bucket_counts_amount(&a->bucket->counts);
    rc = quota_charge(a, META_QUOTA_USER, before, amount_less((struct meta_amount){ 0, 0 }, held));
    return rc == ERRC_OK ? quota_charge(a, META_QUOTA_USER, cmd->user, held) : rc;
}

/* ---- a new quota ---- */

static enum errc bucket_add(struct apply *a, uint64_t bucket, struct meta_quota *quota)
{
    struct key key;
    struct bucket_counts counts;
    struct enc *value = machine_record(a->m);
    key_table_u64(&key, TABLE_BUCKET_COUNTS, bucket);
    const enum errc rc = apply_get(a, &key, value);
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    if (rc != ERRC_OK || record_counts_decode(enc_slice(value), &counts) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "bucket counters");
    }
    quota->used.bytes += bucket_counts_amount(&counts).bytes;
    quota->used.objects += counts.objects;
    return ERRC_OK;
}

static enum errc on_bucket(struct apply *a, struct slice key, struct slice record, void *data)
{
    struct meta_quota *quota = data;
    struct meta_bucket bucket;
    (void)key;
    enum errc rc = record_bucket_decode(record, &bucket);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a bucket");
    }
    struct slice holder = quota->scope == META_QUOTA_BUCKET ? bucket.name : bucket.owner;
    if (quota->scope == META_QUOTA_USER) {
        rc = user_get(a, bucket.id, machine_record(a->m), &holder);
    }
    return rc == ERRC_OK && slice_equal(holder, quota->name) ? bucket_add(a, bucket.id, quota) : rc;
}

static enum errc on_owned_bucket(struct apply *a, struct slice key, struct slice record, void *quota)
{
    uint64_t bucket;
    (void)key;
    const enum errc rc = record_alias_decode(record, &bucket);
    return rc == ERRC_OK ? bucket_add(a, bucket, quota) : record_error(a->e, rc, "an account's bucket");
}

static enum errc on_user_bucket(struct apply *a, struct slice key, struct slice record, void *quota)
{
    (void)record;
    if (key.len <= sizeof(uint64_t)) {
        return record_error(a->e, ERRC_CORRUPT, "a user's bucket");
    }
    return bucket_add(a, load_be64(key.data + key.len - sizeof(uint64_t)), quota);
}

static enum errc one_bucket_count(struct apply *a, struct meta_quota *quota)
{
    struct key key;
    struct enc *record = machine_scratch(a->m);
    key_table_raw(&key, TABLE_BUCKET, quota->name.data, quota->name.len);
    const enum errc rc = apply_get(a, &key, record);
    if (rc == ERRC_NOT_FOUND) {
        return apply_refuse(a, META_NO_BUCKET);
    }
    return rc == ERRC_OK ? on_bucket(a, key_slice(&key), enc_slice(record), quota) : rc;
}

/* Reads only the buckets that count for the quota, except while the indexes of level 11 are incomplete. */
static enum errc used_count(struct apply *a, struct meta_quota *quota)
{
    struct key first;
    if (quota->scope == META_QUOTA_BUCKET) {
        return one_bucket_count(a, quota);
    }
    if (quota->name.len == 0 || !index_fill_covers_table(&a->m->indexed_until, TABLE_BUCKET_USER)) {
        return apply_table_walk(a, TABLE_BUCKET, on_bucket, quota);
    }
    if (quota->scope == META_QUOTA_ACCOUNT) {
        key_owned_bucket(&first, quota->name, SLICE_EMPTY);
        return apply_walk(a, &first, first.len, on_owned_bucket, quota);
    }
    user_bucket_key(&first, quota->name, 0);
    return apply_walk(a, &first, first.len - sizeof(uint64_t), on_user_bucket, quota);
}

enum errc apply_quota_put(struct apply *a, const struct meta_quota_put *cmd)
{
    struct key key;
    struct meta_quota quota = cmd->quota, there = { .scope = 0 };
    key_quota(&key, quota.scope, quota.name);
    enum errc rc = quota_get(a, &key, &there);
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    a->result.detail = rc == ERRC_OK ? 1 : 0;
    if (cmd->remove) {
        apply_delete(a, &key);
        return ERRC_OK;
    }
    quota.used = there.used;
    rc = rc == ERRC_OK ? ERRC_OK : used_count(a, &quota);
    if (rc == ERRC_OK && apply_ok(a)) {
        quota_write(a, &key, &quota);
        a->m->has_quotas = true;
    }
    return rc;
}
