#include "server/admin/cluster/locked_versions.h"

#include "common/base/hex.h"
#include "common/base/mem.h"
#include "gateway/keys/key_wrap.h"
#include "gateway/s3/s3_name.h"
#include "server/admin/buckets/schedule_rows.h"
#include "server/server.h"

#define PAGE_BUCKETS  100
#define PAGE_VERSIONS 250 /* each may need a query of its own */

struct cursor {
    struct slice bucket;
    uint64_t bucket_id; /* 0: that bucket is done */
    struct slice key;   /* with seq, the last version that was seen */
    uint64_t seq;
};

struct count {
    struct server *server;
    const char *key_arn;
    struct meta_call buckets, versions, object;
    struct cursor at; /* borrows from these calls */
    bool is_at_end;
    json_int_t locked;
    struct error *e;
};

/* ---- the cursor ---- */

/* The cursor borrows from `bytes`. */
static bool cursor_parse(const char *text, struct enc *bytes, struct cursor *ret)
{
    if (text == NULL || *text == '\0') {
        return true;
    }
    const size_t len = strlen(text);
    if (len % 2 != 0 || !hex_decode(text, len, enc_reserve(bytes, len / 2))) {
        return false;
    }
    struct dec dec = dec_of(enc_slice(bytes));
    ret->bucket = dec_bytes(&dec);
    ret->bucket_id = dec_uint(&dec);
    ret->key = dec_bytes(&dec);
    ret->seq = dec_uint(&dec);
    return dec_done(&dec) && ret->bucket.len <= BUCKET_NAME_BYTES_MAX && ret->key.len <= S3_KEY_BYTES_MAX;
}

static json_t *cursor_json(const struct cursor *cursor)
{
    struct enc bytes = ENC_INIT;
    enc_bytes(&bytes, cursor->bucket);
    enc_uint(&bytes, cursor->bucket_id);
    enc_bytes(&bytes, cursor->key);
    enc_uint(&bytes, cursor->seq);
    char *text = mem_alloc(2 * bytes.len + 1);
    hex_encode(bytes.data, bytes.len, text);
    json_t *json = json_string(text);
    mem_free(text);
    enc_free(&bytes);
    return json;
}

/* ---- a page ---- */

static bool is_locked(const struct meta_attributes *attributes, uint64_t now_ms)
{
    return attributes->hold == META_HOLD_ON || attributes->event_hold == META_HOLD_ON || attributes->retain_until_ms > now_ms;
}

static enum errc version_count(struct count *count, const struct meta_list_entry *entry)
{
    if (!entry->row.has_attributes || entry->row.delete_marker) {
        return ERRC_OK;
    }
    const struct meta_query query = { .type = META_QRY_OBJECT,
                                      .bucket_id = count->at.bucket_id,
                                      .key = entry->key,
                                      .has_version = true,
                                      .version = { .seq = entry->row.seq, .nonce = entry->row.nonce },
                                      .want_body = true };
    const struct meta_object_reply *object = &count->object.op.object;
    const enum errc rc = meta_call_query(&count->server->context, &count->object, &query, count->e);
    if (rc != ERRC_OK || object->outcome != META_OK || !is_locked(&object->attributes, env_wall_ms(count->server->env))) {
        return rc;
    }
    struct key_wrap wrap = { .mode = SSE_NONE };
    if (key_wrap_find(object->body.user_metadata, &wrap) && slice_equal_str(wrap.arn, count->key_arn)) {
        count->locked++;
    }
    return ERRC_OK;
}

static enum errc versions_count(struct count *count)
{
    const struct meta_query query = { .type = META_QRY_LIST_VERSIONS,
                                      .bucket_id = count->at.bucket_id,
                                      .marker = count->at.key,
                                      .marker_seq = count->at.seq,
                                      .limit = PAGE_VERSIONS };
    const struct meta_list_reply *page = &count->versions.op.list;
    enum errc rc = meta_call_query(&count->server->context, &count->versions, &query, count->e);
    for (uint32_t i = 0; rc == ERRC_OK && i < page->count; i++) {
        count->at.key = page->entries[i].key;
        count->at.seq = page->entries[i].row.seq;
        rc = version_count(count, &page->entries[i]);
    }
    if (rc == ERRC_OK && !page->truncated) {
        count->at.bucket_id = 0;
    }
    return rc;
}

static enum errc next_bucket_count(struct count *count)
{
    const struct meta_query query = { .type = META_QRY_BUCKETS, .marker = count->at.bucket, .limit = PAGE_BUCKETS };
    const struct meta_buckets_reply *page = &count->buckets.op.buckets;
    const enum errc rc = meta_call_query(&count->server->context, &count->buckets, &query, count->e);
    if (rc != ERRC_OK) {
        return rc;
    }
    for (uint32_t i = 0; i < page->count; i++) {
        count->at = (struct cursor){ .bucket = page->buckets[i].name };
        if (page->buckets[i].lock.enabled) {
            count->at.bucket_id = page->buckets[i].id;
            return versions_count(count);
        }
    }
    count->is_at_end = !page->truncated;
    return ERRC_OK;
}

unsigned locked_versions_count(const struct admin_query *query, const char *key_arn, json_t **ret_json, struct error *e)
{
    struct count count = { .server = query->server, .key_arn = key_arn, .e = e };
    struct enc after = ENC_INIT;
    if (!cursor_parse(admin_param(query, "after"), &after, &count.at)) {
        enc_free(&after);
        return server_fail(e, 400, "'after' must be the 'next' of the previous page");
    }
    const enum errc rc = count.at.bucket_id != 0 ? versions_count(&count) : next_bucket_count(&count);
    if (rc == ERRC_OK) {
        *ret_json = json_pack("{s:I,s:o}", "locked_versions", count.locked, "next", count.is_at_end ? json_null() : cursor_json(&count.at));
    }
    meta_call_end(&count.buckets);
    meta_call_end(&count.versions);
    meta_call_end(&count.object);
    enc_free(&after);
    return rc == ERRC_OK ? 200 : 503;
}
