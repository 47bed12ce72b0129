/* Where an object's bytes lie: one metadata query for each page of extents, one verifying read for each shard of each extent. */
#include "common/base/base64.h"
#include "common/base/checksum.h"
#include "common/base/id_table.h"
#include "common/rpc/rpc_schema.h"
#include "features/identity/store/users_change.h"
#include "features/service/caller_watch.h"
#include "features/service/json_set.h"
#include "gateway/data/bundle.h"
#include "gateway/keys/key_wrap.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/version_id.h"
#include "server/admin/admin_api.h"
#include "server/cluster/class_codes.h"
#include "server/cluster/roles/server_node.h"
#include "server/metrics/server_observe.h"
#include "server/server.h"

#define DIGITS_MAX 18
#define PAGE_NS    UINT64_C(2000000000) /* after which a page verifies no further extent */

struct verified_extent {
    struct extent_id id;
    json_t *shards; /* borrowed from the first reference */
};

struct page {
    struct server *server;
    const struct meta_cluster_reply *map;
    struct storage_classes classes;
    uint64_t from;  /* the offset in the object at which it begins */
    uint64_t limit; /* of references; 0: all, however long it takes */
    uint64_t deadline_ns;
    struct id_table verified;
    json_t *extents;
    bool is_full;
    uint64_t next; /* is_full: where the next page begins */
};

static json_t *json_slice(struct slice text)
{
    json_t *json = json_stringn((const char *)text.data, text.len);
    return json != NULL ? json : json_string("(not UTF-8)");
}

static json_t *json_id(const uint8_t bytes[ID_BYTES])
{
    char text[ID_HEX_BYTES];
    id_hex(bytes, text);
    return json_string(text);
}

static const char *shard_state(enum errc status)
{
    switch (status) {
    case ERRC_OK:
        return "ok";
    case ERRC_NOT_FOUND:
        return "missing";
    case ERRC_CORRUPT:
        return "corrupt";
    default:
        return "away";
    }
}

/* Reads and checks the shard where it should be. */
static enum errc shard_verify(struct server *server, const struct cluster_map_shard *where, struct extent_id id,
                              unsigned index, json_t *shard)
{
    if (where->channel == NULL) {
        return ERRC_UNAVAILABLE;
    }
    const struct node_shard_name name = { where->disk, id, (uint8_t)index };
    struct enc head = ENC_INIT;
    node_shard_name_encode(&head, &name);
    struct rpc_call call = { .method = RPC_NODE_SHARD_VERIFY, .head = enc_slice(&head) };
    enum errc status = wait_call(where->channel, server->completions, &call);
    struct node_shard_stat_reply reply;
    if (status == ERRC_OK && node_shard_stat_reply_decode(enc_slice(&call.reply), &reply) == ERRC_OK) {
        (void)json_object_set_new(shard, "bytes", json_integer((json_int_t)reply.header.shard_bytes));
        (void)json_object_set_new(shard, "cells", json_integer((json_int_t)reply.header.cell_count));
        (void)json_object_set_new(shard, "segment", json_integer((json_int_t)reply.segment));
        (void)json_object_set_new(shard, "offset", json_integer((json_int_t)reply.offset));
    }
    rpc_call_release(&call);
    enc_free(&head);
    return status;
}

/* The disk's node and path; of `cairn server` there is no node. */
static void place_set(struct server *server, const struct meta_cluster_reply *map, struct disk_id id, json_t *shard)
{
    const struct meta_disk *disk = meta_cluster_disk(map, id);
    const struct meta_node *node = disk != NULL ? meta_cluster_node(map, disk->node) : NULL;
    char path[SERVER_PATH_BYTES];
    server_disk_path(server, id, path);
    (void)json_object_set_new(shard, "node", node != NULL ? json_slice(node->name) : json_null());
    (void)json_object_set_new(shard, "path", path[0] == '\0' && disk != NULL ? json_slice(disk->path) : json_string(path));
    json_medium_set(shard, disk != NULL ? disk->medium : MEDIUM_ANY);
}

/* The remote is not asked. */
static json_t *explain_tiered(struct server *server, const struct storage_classes *classes, const struct meta_data_extent *data)
{
    const struct extent_remote *remote = &data->extent.remote;
    const struct storage_class *class = storage_classes_find_tier(classes, remote->tier);
    json_t *json =
        json_pack("{s:o,s:s,s:I,s:I,s:I,s:[]}", "id", json_id(data->extent.id.bytes), "kind", "tiered", "object_offset",
                  (json_int_t)data->object_offset, "offset", (json_int_t)data->offset, "length", (json_int_t)data->length, "shards");
    if (class != NULL) {
        char name[BUNDLE_NAME_BYTES];
        bundle_name(server->dirs.cluster, remote->bundle, name);
        (void)json_object_set_new(json, "tier",
                                  json_pack("{s:s,s:s,s:s,s:s+,s:I}", "class", class->name, "remote", class->tier.remote, "bucket",
                                            class->tier.bucket, "key", class->tier.prefix, name, "offset", (json_int_t)remote->offset));
    }
    return json;
}

static json_t *shards_verify(const struct page *page, const struct extent *extent)
{
    json_t *shards = json_array();
    struct cluster_map_shard where[CODE_SHARDS_MAX];
    if (cluster_map_locate(page->server->map, extent, where) != ERRC_OK) {
        return shards;
    }
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        json_t *shard = json_object();
        (void)json_object_set_new(shard, "index", json_integer((json_int_t)i));
        (void)json_object_set_new(shard, "kind", json_string(i < extent->code.k ? "data" : "parity"));
        (void)json_object_set_new(shard, "disk", json_id(where[i].disk.bytes));
        place_set(page->server, page->map, where[i].disk, shard);
        enum errc status = (extent->missing >> i & 1) != 0 ? ERRC_NOT_FOUND : shard_verify(page->server, &where[i], extent->id, i, shard);
        (void)json_object_set_new(shard, "state", json_string(shard_state(status)));
        (void)json_array_append_new(shards, shard);
    }
    return shards;
}

static json_t *shards_json(struct page *page, const struct extent *extent)
{
    struct verified_extent *verified = id_table_put(&page->verified, extent->id.bytes, sizeof(*verified));
    if (verified->shards != NULL) {
        return json_incref(verified->shards);
    }
    verified->shards = shards_verify(page, extent);
    return verified->shards;
}

static json_t *explain_extent(struct page *page, const struct meta_data_extent *data)
{
    const struct extent *extent = &data->extent;
    if (extent_is_tiered(extent)) {
        return explain_tiered(page->server, &page->classes, data);
    }
    char code[16];
    (void)snprintf(code, sizeof(code), "%u+%u", extent->code.k, extent->code.m);
    json_t *json = json_object();
    (void)json_object_set_new(json, "id", json_id(extent->id.bytes));
    (void)json_object_set_new(json, "erasure", json_string(code));
    (void)json_object_set_new(json, "kind", json_string(extent->code.matrix == MATRIX_COPIES ? "copies" : "cauchy"));
    (void)json_object_set_new(json, "cell_bytes", json_integer(extent->code.cell_bytes));
    (void)json_object_set_new(json, "object_offset", json_integer((json_int_t)data->object_offset));
    (void)json_object_set_new(json, "offset", json_integer((json_int_t)data->offset));
    (void)json_object_set_new(json, "length", json_integer((json_int_t)data->length));
    (void)json_object_set_new(json, "group", json_integer(extent->group));
    json_medium_set(json, cluster_map_group_medium(page->server->map, extent->group));
    (void)json_object_set_new(json, "temporary", json_boolean(extent->is_twin));
    if (extent_is_compressed(extent)) { /* a reference to a part of the extent has its share */
        json_number_set(json, "compressed_bytes", extent->stored_bytes * data->length / extent->logical_bytes);
    }
    (void)json_object_set_new(json, "shards", shards_json(page, extent));
    return json;
}

static bool page_takes(const struct page *page, const struct extent *extent)
{
    const size_t count = json_array_size(page->extents);
    if (page->limit == 0 || count == 0) {
        return true;
    }
    const bool is_verified = id_table_find(&page->verified, extent->id.bytes) != NULL;
    return count < page->limit && (is_verified || env_now_ns(page->server->env) < page->deadline_ns);
}

static enum errc page_add(struct page *page, const struct meta_object_reply *reply, struct error *e)
{
    for (uint32_t i = 0; i < reply->extent_count; i++) {
        const struct meta_data_extent *data = &reply->extents[i];
        if (caller_watch_check(e) != ERRC_OK) {
            return ERRC_CANCELED;
        }
        if (!page_takes(page, &data->extent)) {
            page->is_full = true;
            page->next = data->object_offset;
            break;
        }
        (void)json_array_append_new(page->extents, explain_extent(page, data));
    }
    return ERRC_OK;
}

static enum errc page_fill(struct page *page, const struct meta_object_reply *first, struct slice key, struct error *e)
{
    if (class_list_get(page->server, &page->classes, e) != ERRC_OK || page_add(page, first, e) != ERRC_OK) {
        return e->code;
    }
    for (uint64_t until = first->extents_until; !page->is_full && first->extent_count > 0 && until < first->row.size;) {
        META_CALL(call);
        const struct meta_query query = {
            .type = META_QRY_EXTENTS, .bucket_id = first->bucket.id, .key = key, .has_version = true,
            .version = { first->row.seq, first->row.nonce, false }, .want_data = true, .range_first = until,
            .range_length = first->row.size - until,
        };
        if (meta_call_query(&page->server->context, &call, &query, e) != ERRC_OK) {
            return e->code;
        }
        if (call.op.object.outcome != META_OK || call.op.object.extents_until <= until) {
            return error_set(e, ERRC_CONFLICT, "the object was replaced or deleted while its shards were verified");
        }
        if (page_add(page, &call.op.object, e) != ERRC_OK) {
            return e->code;
        }
        until = call.op.object.extents_until;
    }
    return ERRC_OK;
}

static uint64_t saved_bytes_of(const json_t *extents)
{
    json_int_t saved_bytes = 0;
    for (size_t i = 0; i < json_array_size(extents); i++) {
        const json_t *extent = json_array_get(extents, i), *compressed = json_object_get(extent, "compressed_bytes");
        if (compressed != NULL) {
            saved_bytes += json_integer_value(json_object_get(extent, "length")) - json_integer_value(compressed);
        }
    }
    return (uint64_t)saved_bytes;
}

/* No key is asked for: this is said also while that is disabled or away. */
static json_t *explain_encryption(struct slice user_metadata)
{
    struct key_wrap wrap;
    if (!key_wrap_find(user_metadata, &wrap)) {
        return json_pack("{s:s}", "mode", "damaged");
    }
    struct dec generation = dec_of(wrap.cluster_blob);
    return json_pack("{s:s,s:o,s:b,s:o}", "mode", sse_name(wrap.mode), "key", sse_has_kms(wrap.mode) ? json_slice(wrap.arn) : json_null(),
                     "bucket_key", wrap.bucket_key, "generation",
                     sse_has_cluster_key(wrap.mode) ? json_integer((json_int_t)dec_uint(&generation)) : json_null());
}

static void explain_row(struct server *server, const struct meta_object_reply *object, json_t *json)
{
    char version[VERSION_ID_TEXT_BYTES];
    char modified[S3_TIME_ISO_BYTES];
    char checksum[2 * CHECKSUM_BYTES_MAX];
    static const char *const kinds[] = { "none (0 bytes)", "inline in the metadata record", "extents",
                                         "parts of a multipart upload" };
    version_id_of_row(server->admin.version_cipher, &object->row, version);
    s3_time_iso(object->row.mtime_ms, modified);
    (void)json_object_set_new(json, "version_id", json_string(version));
    (void)json_object_set_new(json, "size", json_integer((json_int_t)object->row.size));
    (void)json_object_set_new(json, "etag", json_slice(object->row.etag));
    (void)json_object_set_new(json, "last_modified", json_string(modified));
    (void)json_object_set_new(json, "storage_class", object->row.storage_class.len > 0 ? json_slice(object->row.storage_class)
                                                                                       : json_string("STANDARD"));
    if (object->row.is_archived) {
        (void)json_object_set_new(json, "archive",
                                  json_pack("{s:b,s:o}", "restoring", object->row.is_restoring, "restored_until",
                                            identity_time_json(object->row.restored_until_ms)));
    }
    const struct meta_checksum *sum = &object->body.checksum;
    if (sum->algorithm != CHECKSUM_NONE && sum->algorithm < CHECKSUM_KIND_COUNT && sum->value.len <= CHECKSUM_BYTES_MAX) {
        base64_encode(sum->value.data, sum->value.len, checksum);
        (void)json_object_set_new(json, "checksum_algorithm", json_string(checksum_name((enum checksum_kind)sum->algorithm)));
        (void)json_object_set_new(json, "checksum", sum->value.len > 0 ? json_string(checksum) : json_null()); /* null: it is sealed */
    }
    (void)json_object_set_new(json, "encryption", explain_encryption(object->body.user_metadata));
    (void)json_object_set_new(json, "data", json_string(object->body.data_kind < 4 ? kinds[object->body.data_kind] : "-"));
}

/* Another store's id that names no version is a mistake, unless the bucket was migrated. */
static bool has_stray_id(const struct admin_query *query, const struct meta_object_reply *reply)
{
    struct meta_version_ref version;
    const char *id = admin_param(query, "version-id");
    return id != NULL && reply->outcome != META_OK &&
           (reply->bucket.documents & (META_DOC_BIT(META_DOC_MIGRATION) | META_DOC_BIT(META_DOC_MIGRATED))) == 0 &&
           version_id_decode(query->server->admin.version_cipher, slice_str(id), &version) != ERRC_OK;
}

static unsigned answer_make(const struct admin_query *query, struct page *page, const struct meta_object_reply *object, json_t **ret_json,
                            struct error *e)
{
    json_t *json = *ret_json = json_object();
    page->extents = json_array();
    (void)json_object_set_new(json, "bucket", json_string(admin_param(query, "bucket")));
    (void)json_object_set_new(json, "key", json_string(admin_param(query, "key")));
    explain_row(page->server, object, json);
    const enum errc rc = page_fill(page, object, slice_str(admin_param(query, "key")), e);
    id_table_free(&page->verified);
    json_number_set(json, "saved_bytes", saved_bytes_of(page->extents));
    (void)json_object_set_new(json, "extents", page->extents);
    (void)json_object_set_new(json, "mirrors", server_mirrors_json(page->server));
    if (page->is_full) {
        json_number_set(json, "next_offset", page->next);
    }
    return rc == ERRC_OK ? 200 : http_status_of(rc);
}

static unsigned explain(const struct admin_query *query, struct page *page, json_t **ret_json, struct error *e)
{
    struct server *server = query->server;
    if (admin_param(query, "bucket") == NULL || admin_param(query, "key") == NULL) {
        return server_fail(e, 400, "specify a bucket and a key");
    }
    struct meta_query ask = { .type = META_QRY_OBJECT,
                              .bucket = slice_str(admin_param(query, "bucket")),
                              .key = slice_str(admin_param(query, "key")),
                              .want_body = true,
                              .want_data = true,
                              .range_first = page->from,
                              .range_length = UINT64_MAX - page->from };
    if (admin_param(query, "version-id") != NULL) {
        ask.has_version = true;
        if (version_id_find(server->admin.version_cipher, slice_str(admin_param(query, "version-id")), &ask.version) != ERRC_OK) {
            return server_fail(e, 400, "the version id is invalid");
        }
    }
    META_CALL(call);
    unsigned status = 200;
    if (meta_call_query(&server->context, &call, &ask, e) != ERRC_OK) {
        status = 503;
    } else if (has_stray_id(query, &call.op.object)) {
        status = server_fail(e, 400, "the version id is invalid");
    } else if (call.op.object.outcome == META_NOT_ARRIVED || call.op.object.outcome == META_MIGRATING) {
        status = server_fail(e, 409, "the key has not arrived from the migration's source yet: see 'cairn migrate status'");
    } else if (call.op.object.outcome != META_OK) {
        status = server_fail(e, 404, call.op.object.outcome == META_NO_BUCKET ? "no such bucket" : "no such object");
    } else {
        status = answer_make(query, page, &call.op.object, ret_json, e);
    }
    return status;
}

static bool number_read(const struct admin_query *query, const char *name, uint64_t *ret)
{
    const char *text = admin_param_or(query, name, "0");
    const size_t digit_count = strspn(text, "0123456789");
    *ret = strtoull(text, NULL, 10);
    return digit_count > 0 && digit_count <= DIGITS_MAX && text[digit_count] == '\0';
}

unsigned admin_explain(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    META_CALL(map);
    struct page page = { .server = query->server, .map = &map.op.cluster, .deadline_ns = env_now_ns(query->server->env) + PAGE_NS };
    if (!number_read(query, "offset", &page.from) || !number_read(query, "limit", &page.limit)) {
        return server_fail(e, 400, "'offset' and 'limit' must be whole numbers");
    }
    return meta_call_map(query->process, &map, e) == ERRC_OK ? explain(query, &page, ret_json, e) : 503;
}
