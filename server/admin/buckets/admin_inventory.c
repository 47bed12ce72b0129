/* A configuration without a row sleeps: it was stored before level 5 of the metadata, or has come back from a backup. */
#include "server/admin/buckets/admin_inventory.h"

#include "common/base/revision.h"
#include "features/identity/store/users_change.h"
#include "gateway/s3/documents/s3_inventory.h"
#include "gateway/s3/s3_name.h"
#include "server/admin/buckets/schedule_rows.h"
#include "server/server.h"

#define PAGE_BUCKETS 1000
#define PAGE_ROWS 1000          /* and the rest of that bucket's */
#define ARENA_BYTES (16u << 20) /* the longest document, as it is read */

struct listing {
    struct server *server;
    struct meta_call buckets, rows;
    json_t *inventories;
    struct error *e;
};

/* Of one that would be refused today only the name is told. */
static json_t *inventory_json(const struct meta_bucket *bucket, const struct meta_document *document, const struct meta_jobs_reply *rows)
{
    struct arena arena;
    struct s3_inventory inventory;
    struct job_schedule schedule;
    json_t *json = json_pack("{s:o,s:o,s:n,s:n,s:n}", "bucket", identity_text_json(bucket->name), "id", identity_text_json(document->name),
                             "format", "frequency", "destination");
    arena_init(&arena, ARENA_BYTES);
    if (s3_inventory_read(&arena, document->value, bucket->name, &inventory) == S3_ERROR_NONE) {
        json_t *place = json_pack("{s:o,s:o}", "bucket", identity_text_json(inventory.bucket), "prefix",
                                  identity_text_json(inventory.folder));
        (void)json_object_update_new(json, json_pack("{s:s,s:s,s:o}", "format", inventory.is_parquet ? "Parquet" : "CSV", "frequency",
                                                     inventory.is_weekly ? "weekly" : "daily", "destination", place));
    }
    arena_done(&arena);
    bool acts = schedule_find(rows, meta_schedule_id(bucket->id, 0), meta_schedule_id(bucket->id, META_SCHEDULE_INVENTORIES),
                              document->name, &schedule) != NULL;
    return schedule_json(acts ? &schedule : NULL, json);
}

/* A page of rows has room for all of one bucket's inventories; one of documents may not. */
static enum errc bucket_list(struct listing *l, const struct meta_bucket *bucket)
{
    const struct meta_query rows = job_schedule_query(bucket->id, 0);
    META_PAGES(pages, .type = META_QRY_DOCUMENTS, .bucket_id = bucket->id, .from = META_DOC_BIT(META_DOC_INVENTORY));
    const struct meta_documents_reply *page = &pages.call.op.documents;
    pages.status = meta_call_query(&l->server->context, &l->rows, &rows, l->e);
    while (meta_pages_next(&l->server->context, &pages, l->e)) {
        for (uint32_t i = 0; i < page->count; i++) {
            (void)json_array_append_new(l->inventories, inventory_json(bucket, &page->documents[i], &l->rows.op.jobs));
        }
    }
    return pages.status;
}

static void listing_end(struct listing *l)
{
    meta_call_end(&l->buckets);
    meta_call_end(&l->rows);
}

unsigned admin_inventories(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct listing l = { .server = query->server, .inventories = json_array(), .e = e };
    const struct meta_query ask = { .type = META_QRY_BUCKETS,
                                    .marker = slice_str(admin_param_or(query, "after", "")),
                                    .limit = PAGE_BUCKETS };
    const struct meta_buckets_reply *page = &l.buckets.op.buckets;
    enum errc rc = meta_call_query(&l.server->context, &l.buckets, &ask, e);
    uint32_t at = 0;
    for (; rc == ERRC_OK && at < page->count && json_array_size(l.inventories) < PAGE_ROWS; at++) {
        rc = (page->buckets[at].documents & META_DOC_BIT(META_DOC_INVENTORY)) != 0 ? bucket_list(&l, &page->buckets[at]) : ERRC_OK;
    }
    bool more = at > 0 && (at < page->count || page->truncated);
    *ret_json = json_pack("{s:o,s:o}", "inventories", l.inventories, "next",
                          more ? identity_text_json(page->buckets[at - 1].name) : json_null());
    listing_end(&l);
    return rc == ERRC_OK ? 200 : 503;
}

/* Putting a configuration again gives it a row. One that its owner has changed meanwhile has got its row that way. */
static enum errc inventory_wake(struct server *server, uint64_t bucket_id, const struct meta_document *document, struct error *e)
{
    const struct revision revision = revision_of(document->value);
    const struct meta_command command = { .type = META_CMD_DOCUMENT_PUT,
                                          .document_put = { bucket_id, *document, .if_revision = slice_str(revision.text) } };
    return meta_call_outcome(&server->context, &command, &(uint8_t){ META_OK }, e);
}

static enum errc bucket_asleep(struct listing *l, const struct meta_bucket *bucket, enum inventories_action action)
{
    const struct meta_query rows = job_schedule_query(bucket->id, 0);
    META_PAGES(pages, .type = META_QRY_DOCUMENTS, .bucket_id = bucket->id, .from = META_DOC_BIT(META_DOC_INVENTORY));
    const struct meta_documents_reply *page = &pages.call.op.documents;
    pages.status = meta_call_query(&l->server->context, &l->rows, &rows, l->e);
    while (meta_pages_next(&l->server->context, &pages, l->e)) {
        for (uint32_t i = 0; i < page->count && pages.status == ERRC_OK; i++) {
            json_auto_t *json = inventory_json(bucket, &page->documents[i], &l->rows.op.jobs);
            if (strcmp(json_string_value(json_object_get(json, "state")), "asleep") != 0) {
                continue;
            }
            if (action == INVENTORIES_WAKE) {
                pages.status = inventory_wake(l->server, bucket->id, &page->documents[i], l->e);
            } else {
                (void)json_array_append_new(
                    l->inventories, json_pack("{s:O,s:O}", "bucket", json_object_get(json, "bucket"), "id", json_object_get(json, "id")));
            }
        }
    }
    return pages.status;
}

enum errc admin_inventories_asleep(struct server *server, enum inventories_action action, json_t *ret_list, struct error *e)
{
    struct listing l = { .server = server, .inventories = ret_list, .e = e };
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = PAGE_BUCKETS);
    const struct meta_buckets_reply *page = &pages.call.op.buckets;
    while (meta_pages_next(&server->context, &pages, e)) {
        for (uint32_t i = 0; i < page->count && pages.status == ERRC_OK; i++) {
            if ((page->buckets[i].documents & META_DOC_BIT(META_DOC_INVENTORY)) != 0) {
                pages.status = bucket_asleep(&l, &page->buckets[i], action);
            }
        }
    }
    listing_end(&l);
    return pages.status;
}

/* Whether the key is FOLDER/TIME/NAME in the inventory's destination. */
static bool delivers(json_t *inventory, const char *bucket, const char *key)
{
    const char *destination, *folder;
    if (json_unpack(inventory, "{s:{s:s,s:s}}", "destination", "bucket", &destination, "prefix", &folder) != 0) {
        return false;
    }
    if (strcmp(destination, bucket) != 0 || strncmp(key, folder, strlen(folder)) != 0) {
        return false;
    }
    return strchr(key + strlen(folder), '/') == strrchr(key, '/');
}

static enum errc source_list(struct listing *l, struct slice source)
{
    if (!s3_bucket_name_valid(source)) {
        return ERRC_OK;
    }
    const enum errc rc = meta_call_bucket(&l->server->context, &l->buckets, source, l->e);
    if (rc != ERRC_OK || l->buckets.op.buckets.count == 0) {
        return rc;
    }
    return bucket_list(l, &l->buckets.op.buckets.buckets[0]);
}

unsigned admin_inventory_source_check(const struct admin_query *query, struct error *e)
{
    struct listing l = { .server = query->server, .inventories = json_array(), .e = e };
    const enum errc rc = source_list(&l, slice_str(admin_param(query, "name")));
    bool is_configured = false;
    for (size_t i = 0; i < json_array_size(l.inventories) && !is_configured; i++) {
        is_configured = delivers(json_array_get(l.inventories, i), admin_param(query, "bucket"), admin_param(query, "key"));
    }
    json_decref(l.inventories);
    listing_end(&l);
    if (rc != ERRC_OK) {
        return 503;
    }
    if (!is_configured) {
        return identity_fail(e, 409,
                             "no inventory of the bucket '%.63s' is delivered there. If you do mean that bucket, name it with --bucket",
                             admin_param(query, "name"));
    }
    return 200;
}
