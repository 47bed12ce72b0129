/* Quotas: those that count for a bucket, or all of them, page by page. */
#include "metadata/machine/read.h"

#define BUCKET_QUOTAS 3 /* its own, its owner's, its user's */

static enum errc quota_take(struct reader *r, struct slice key, struct slice record, struct meta_quotas_reply *reply)
{
    struct meta_quota *quota = &reply->quotas[reply->count++];
    enum errc rc = key.len > 2 ? record_quota_decode(record, quota) : ERRC_CORRUPT;
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "a quota");
    }
    quota->scope = key.data[1];
    quota->name = arena_copy(r->arena, slice_skip(key, 2));
    return quota->name.data != NULL ? ERRC_OK : error_set(r->e, ERRC_LIMIT, "metadata query: too large");
}

static enum errc quota_ask(struct reader *r, enum meta_quota_scope scope, struct slice name, struct meta_quotas_reply *reply)
{
    struct key key;
    key_quota(&key, (uint8_t)scope, name);
    enum errc rc = name.len > 0 ? read_get(r, &key, &r->value) : ERRC_NOT_FOUND;
    return rc == ERRC_OK ? quota_take(r, key_slice(&key), enc_slice(&r->value), reply) : rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

static enum errc user_read(struct reader *r, uint64_t bucket, struct slice *ret_user)
{
    struct key key;
    key_table_u64(&key, TABLE_BUCKET_USER, bucket);
    enum errc rc = read_get(r, &key, &r->data);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = record_bytes_decode(enc_slice(&r->data), ret_user);
    return rc == ERRC_OK && ret_user->len <= META_QUOTA_NAME_BYTES_MAX ? ERRC_OK : record_error(r->e, ERRC_CORRUPT, "a bucket's user");
}

static enum errc of_bucket(struct reader *r, struct meta_quotas_reply *reply)
{
    struct meta_bucket bucket;
    enum errc rc = read_bucket(r, &bucket);
    if (rc == ERRC_NOT_FOUND) {
        reply->outcome = META_NO_BUCKET;
        return ERRC_OK;
    }
    rc = rc == ERRC_OK ? user_read(r, bucket.id, &reply->user) : rc;
    rc = rc == ERRC_OK ? quota_ask(r, META_QUOTA_BUCKET, bucket.name, reply) : rc;
    rc = rc == ERRC_OK ? quota_ask(r, META_QUOTA_ACCOUNT, bucket.owner, reply) : rc;
    return rc == ERRC_OK ? quota_ask(r, META_QUOTA_USER, reply->user, reply) : rc;
}

static enum errc page(struct reader *r, uint32_t limit, struct meta_quotas_reply *reply)
{
    struct key first, end;
    struct kv_iterator *it;
    key_quota(&first, (uint8_t)r->query->from, r->query->name);
    if (!r->query->marker_inclusive) {
        key_u8(&first, 0);
    }
    key_begin(&end, TABLE_QUOTA + 1);
    enum errc rc = read_walk(r, &first, &end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    for (; rc == ERRC_OK && reply->count < limit && r->kv->vt->iterator_valid(it); r->kv->vt->iterator_next(it)) {
        rc = quota_take(r, r->kv->vt->iterator_key(it), r->kv->vt->iterator_value(it), reply);
    }
    reply->truncated = r->kv->vt->iterator_valid(it);
    return read_walk_end(r, it, rc);
}

enum errc read_quotas_query(struct reader *r)
{
    bool is_of_bucket = r->query->bucket.len > 0 || r->query->bucket_id != 0;
    uint32_t limit = is_of_bucket ? BUCKET_QUOTAS : read_limit(r, READ_ROWS_MAX);
    struct meta_quotas_reply reply = { .quotas = arena_zalloc(r->arena, limit * sizeof(*reply.quotas)) };
    if (reply.quotas == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    enum errc rc = is_of_bucket ? of_bucket(r, &reply) : page(r, limit, &reply);
    if (rc == ERRC_OK) {
        meta_quotas_reply_encode(r->reply, &reply);
    }
    return rc;
}
