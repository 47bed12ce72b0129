/*
 * Buckets with their counters, settings, and the counts of the whole state.
 */
#include "common/base/assert.h"
#include "metadata/machine/index_rows.h"
#include "metadata/machine/read.h"

#define BUCKETS_WALK_MAX 10000 /* of one owner's page: it ends with what is there, so that the next one can go on behind it */

static enum errc counters_read(struct reader *r, struct meta_bucket *bucket)
{
    struct key key;
    struct bucket_counts counts;
    key_table_u64(&key, TABLE_BUCKET_COUNTS, bucket->id);
    enum errc rc = read_get(r, &key, &r->value);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_counts_decode(enc_slice(&r->value), &counts);
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "bucket counters");
    }
    bucket->objects = counts.objects;
    bucket->bytes = counts.bytes;
    return ERRC_OK;
}

enum errc read_bucket_query(struct reader *r)
{
    struct meta_bucket bucket;
    struct meta_buckets_reply reply = { .buckets = &bucket };
    enum errc rc = read_bucket(r, &bucket);
    if (rc == ERRC_OK) {
        rc = r->query->part_number == META_BUCKET_WITHOUT_COUNTERS ? ERRC_OK : counters_read(r, &bucket);
        if (rc == ERRC_NOT_FOUND) {
            return ERRC_CONFLICT; /* deleted in between */
        }
        reply.count = 1;
    }
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    meta_buckets_reply_encode(r->reply, &reply);
    return ERRC_OK;
}

/* owner: canonical id; empty: whoever's it is. */
static enum errc bucket_take(struct reader *r, struct slice value, struct slice owner, struct meta_buckets_reply *reply)
{
    struct meta_bucket *bucket = &reply->buckets[reply->count];
    enum errc rc = record_bucket_decode(value, bucket);
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "a bucket");
    }
    if (owner.len > 0 && !slice_equal(bucket->owner, owner)) {
        return ERRC_OK;
    }
    struct slice copy = arena_copy(r->arena, value);
    if (copy.data == NULL) {
        reply->truncated = true;
        return ERRC_OK;
    }
    rc = record_bucket_decode(copy, bucket);
    ASSERT(rc == ERRC_OK);
    reply->count++;
    rc = counters_read(r, bucket);
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc; /* deleted since the walk began: counts of 0 */
}

static enum errc indexed_bucket_take(struct reader *r, struct slice name, struct meta_buckets_reply *reply)
{
    struct key key;
    key_table_raw(&key, TABLE_BUCKET, name.data, name.len);
    const enum errc rc = read_get(r, &key, &r->data);
    if (rc == ERRC_NOT_FOUND) { /* deleted since the walk began */
        return ERRC_OK;
    }
    return rc == ERRC_OK ? bucket_take(r, enc_slice(&r->data), r->query->name, reply) : rc;
}

/* What the keys to walk begin with. The index of owners makes an account's list cost only its own buckets. */
static enum errc walk_base(struct reader *r, struct key *ret_base, bool *ret_is_index)
{
    key_owned_bucket(ret_base, SLICE_EMPTY, SLICE_EMPTY);
    const enum errc rc = r->query->name.len > 0 ? read_get(r, ret_base, &r->data) : ERRC_NOT_FOUND;
    *ret_is_index = rc == ERRC_OK;
    if (*ret_is_index) {
        key_owned_bucket(ret_base, r->query->name, SLICE_EMPTY);
    } else {
        key_begin(ret_base, TABLE_BUCKET);
    }
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

/* The first bucket of each class. CONFLICT if one has left its class meanwhile, because others may remain in it. */
static enum errc classes_take(struct reader *r, struct kv_iterator *it, uint32_t limit, struct meta_buckets_reply *reply)
{
    while (reply->count < limit && r->kv->vt->iterator_valid(it)) {
        struct key next;
        const struct slice key = r->kv->vt->iterator_key(it);
        const uint32_t at = reply->count;
        const enum errc rc =
            key.len > CLASS_BUCKET_PREFIX_BYTES ? indexed_bucket_take(r, slice_skip(key, CLASS_BUCKET_PREFIX_BYTES), reply) : ERRC_OK;
        if (rc != ERRC_OK) {
            return rc;
        }
        class_bucket_key(&next, &reply->buckets[at]);
        if (reply->count == at || !slice_equal(key_slice(&next), key)) {
            return ERRC_CONFLICT;
        }
        key_table_raw(&next, TABLE_CLASS_BUCKET, key.data + 1, CLASS_BUCKET_PREFIX_BYTES - 1);
        key_successor(&next);
        r->kv->vt->iterator_seek(it, key_slice(&next));
    }
    return ERRC_OK;
}

static enum errc classes_read(struct reader *r)
{
    const uint32_t limit = CODE_K_MAX * (CODE_M_MAX + 1) * MEDIUM_COUNT;
    struct key first, end;
    struct kv_iterator *it;
    struct meta_buckets_reply reply = { .buckets = arena_zalloc(r->arena, limit * sizeof(*reply.buckets)) };
    if (reply.buckets == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    key_begin(&first, TABLE_CLASS_BUCKET);
    key_begin(&end, TABLE_CLASS_BUCKET + 1);
    enum errc rc = read_walk(r, &first, &end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = read_walk_end(r, it, classes_take(r, it, limit, &reply));
    if (rc == ERRC_OK) {
        meta_buckets_reply_encode(r->reply, &reply);
    }
    return rc;
}

static enum errc page_read(struct reader *r)
{
    struct key first, end, at;
    struct kv_iterator *it;
    struct meta_buckets_reply reply = { 0 };
    uint32_t limit = read_limit(r, READ_BUCKETS_MAX);
    reply.buckets = arena_zalloc(r->arena, limit * sizeof(*reply.buckets));
    if (reply.buckets == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    bool is_index;
    enum errc rc = walk_base(r, &first, &is_index);
    if (rc != ERRC_OK) {
        return rc;
    }
    const size_t base_bytes = key_slice(&first).len;
    at = first;
    key_raw(&first, r->query->prefix.data, r->query->prefix.len);
    end = first;
    key_successor(&end);
    key_raw(&at, r->query->marker.data, r->query->marker.len);
    if (r->query->marker.len > 0 && !r->query->marker_inclusive) {
        key_u8(&at, 0);
    }
    bool within = slice_compare(key_slice(&at), key_slice(&first)) > 0;
    rc = read_walk(r, within ? &at : &first, &end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    for (uint32_t walked = 1; rc == ERRC_OK && !reply.truncated && r->kv->vt->iterator_valid(it); walked++) {
        if (reply.count == limit) {
            reply.truncated = true;
            break;
        }
        bool is_last = !is_index && r->query->name.len > 0 && walked == BUCKETS_WALK_MAX;
        rc = is_index ? indexed_bucket_take(r, slice_skip(r->kv->vt->iterator_key(it), base_bytes), &reply)
                      : bucket_take(r, r->kv->vt->iterator_value(it), is_last ? SLICE_EMPTY : r->query->name, &reply);
        reply.truncated = reply.truncated || is_last;
        r->kv->vt->iterator_next(it);
    }
    rc = read_walk_end(r, it, rc);
    if (rc == ERRC_OK) {
        meta_buckets_reply_encode(r->reply, &reply);
    }
    return rc;
}

enum errc read_buckets_query(struct reader *r)
{
    bool is_indexed = false;
    if (r->query->from == META_BUCKETS_BY_CLASS && r->query->name.len == 0) {
        const enum errc rc = read_index_is_filled(r, TABLE_BUCKET, &is_indexed);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    if (!is_indexed) {
        return page_read(r);
    }
    const enum errc rc = classes_read(r);
    return rc == ERRC_CONFLICT ? page_read(r) : rc; /* a wrong row of the index must not pass for a damaged store */
}

enum errc read_setting_query(struct reader *r)
{
    struct key key;
    struct meta_setting_reply reply = { 0 };
    key_table_raw(&key, TABLE_SETTING, r->query->name.data, r->query->name.len);
    enum errc rc = read_get(r, &key, &r->value);
    if (rc == ERRC_NOT_FOUND) {
        reply.outcome = META_NO_KEY;
    } else if (rc != ERRC_OK) {
        return rc;
    } else {
        rc = record_bytes_decode(enc_slice(&r->value), &reply.value);
        if (rc != ERRC_OK) {
            return record_error(r->e, rc, "a setting");
        }
    }
    meta_setting_reply_encode(r->reply, &reply);
    return ERRC_OK;
}

enum errc read_status_query(struct reader *r)
{
    struct key key;
    struct position_record position;
    struct machine_counters counters = { 0 };
    key_begin(&key, TABLE_STATE);
    enum errc rc = read_get(r, &key, &r->value);
    if (rc == ERRC_OK) {
        rc = record_state_decode(enc_slice(&r->value), &position, &counters);
        if (rc != ERRC_OK) {
            return record_error(r->e, rc, "the counters");
        }
    } else if (rc != ERRC_NOT_FOUND) { /* nothing applied yet: all zero */
        return rc;
    }
    counters.status.index = r->index;
    meta_status_encode(r->reply, &counters.status);
    return ERRC_OK;
}
