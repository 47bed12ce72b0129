/*
 * Quotas against their buckets: what each says is used is the sum of those buckets' counters, which machine_audit.c holds against rows.
 */
#include "metadata/machine/audit_parts.h"

#include "common/base/bytes.h"
#include "common/base/mem.h"

#include <stdlib.h>

struct audit_quota {
    uint8_t key[2 + META_QUOTA_NAME_BYTES_MAX];
    size_t key_len;
    struct meta_amount recorded, counted;
};

struct quotas {
    struct audit_quota *all; /* by key */
    size_t count, capacity;
};

static enum errc on_quota(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct quotas *quotas = data;
    struct meta_quota quota;
    enum errc rc = key.len > 2 && key.len <= sizeof(quotas->all->key) ? record_quota_decode(value, &quota) : ERRC_CORRUPT;
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a quota");
    }
    quotas->all = audit_grow(quotas->all, &quotas->capacity, quotas->count, sizeof(*quotas->all));
    struct audit_quota *new = &quotas->all[quotas->count++];
    memcpy(new->key, key.data, key.len);
    new->key_len = key.len;
    new->recorded = quota.used;
    return ERRC_OK;
}

static int quota_compare(const void *key, const void *element)
{
    const struct audit_quota *quota = element;
    return slice_compare(key_slice(key), slice_of(quota->key, quota->key_len));
}

static void bucket_count(const struct quotas *quotas, enum meta_quota_scope scope, struct slice name, const struct audit_bucket *bucket)
{
    struct key key;
    if (bucket == NULL || quotas->count == 0 || name.len > META_QUOTA_NAME_BYTES_MAX) {
        return;
    }
    key_quota(&key, (uint8_t)scope, name);
    struct audit_quota *quota = bsearch(&key, quotas->all, quotas->count, sizeof(*quotas->all), quota_compare);
    if (quota != NULL) {
        quota->counted.bytes += bucket_counts_amount(&bucket->recorded).bytes;
        quota->counted.objects += bucket->recorded.objects;
    }
}

static enum errc on_bucket(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct meta_bucket bucket;
    (void)key;
    enum errc rc = record_bucket_decode(value, &bucket);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a bucket");
    }
    bucket_count(data, META_QUOTA_BUCKET, bucket.name, audit_bucket_find(a, bucket.id));
    bucket_count(data, META_QUOTA_ACCOUNT, bucket.owner, audit_bucket_find(a, bucket.id));
    return ERRC_OK;
}

static enum errc on_user(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct slice user;
    enum errc rc = key.len == KEY_OBJECT_AT ? record_bytes_decode(value, &user) : ERRC_CORRUPT;
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a bucket's user");
    }
    uint64_t id = load_be64(key.data + 1);
    if (audit_bucket_find(a, id) == NULL) {
        audit_found(a, "row_orphan", "the user of bucket %llu, which does not exist", (unsigned long long)id);
    }
    bucket_count(data, META_QUOTA_USER, user, audit_bucket_find(a, id));
    return ERRC_OK;
}

enum errc audit_quotas(struct audit *a)
{
    struct quotas quotas = { .all = NULL };
    enum errc rc = audit_walk(a, TABLE_QUOTA, on_quota, &quotas);
    rc = rc == ERRC_OK && quotas.count > 0 ? audit_walk(a, TABLE_BUCKET, on_bucket, &quotas) : rc;
    rc = rc == ERRC_OK ? audit_walk(a, TABLE_BUCKET_USER, on_user, &quotas) : rc;
    for (size_t i = 0; rc == ERRC_OK && i < quotas.count; i++) {
        const struct audit_quota *quota = &quotas.all[i];
        if (quota->recorded.bytes != quota->counted.bytes || quota->recorded.objects != quota->counted.objects) {
            audit_found(a, "counter_wrong", "the quota of %.*s: %llu bytes in %llu objects are recorded, its buckets have %llu in %llu",
                        (int)(quota->key_len - 2), (const char *)quota->key + 2, (unsigned long long)quota->recorded.bytes,
                        (unsigned long long)quota->recorded.objects, (unsigned long long)quota->counted.bytes,
                        (unsigned long long)quota->counted.objects);
        }
    }
    mem_free(quotas.all);
    return rc;
}
