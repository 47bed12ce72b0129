/*
 * Each object is a HeadObject subrequest:
 *
 *   looked up -> tags authorized -> object authorized -> key opened -> headers
 *
 * Scripts delete objects by what is missing here. So only a lack of rights or of a usable key leaves something out, and any other
 * failure fails the listing.
 */
#include "gateway/handlers/listing_metadata.h"

#include "gateway/request/gateway_state.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/object/request_seal.h"
#include "gateway/request/request_migration.h"
#include "gateway/request/subrequest.h"
#include "gateway/s3/minio_extensions.h"
#include "gateway/s3/minio_listing.h"

#define PAGE_NS_MAX        UINT64_C(5000000000) /* well below the timeouts of clients */
#define PAGE_XML_BYTES_MAX (16U << 20)

struct listed_object {
    struct slice version_id, xml;
    bool is_deleted;
};

struct listing_metadata {
    struct subrequest_batch batch;
    struct meta_list_reply *page;
    struct listed_object *objects;
    size_t xml_bytes;
    void *handler_state;
    request_step *again;
};

struct object_read {
    struct meta_object_reply reply;
    struct access_check tags_check;
    struct request_seal seal;
    bool may_use_source, is_allowed;
};

/* ---- one object ---- */

static struct listed_object *object_of(struct request *r)
{
    const struct listing_metadata *metadata = r->parent->state;
    return &metadata->objects[subrequest_index(r)];
}

/* Keeps r->out for the page. False: there is no room, and the subrequest has failed. */
static bool xml_keep(struct request *r)
{
    struct listing_metadata *metadata = r->parent->state;
    metadata->xml_bytes += r->out.len;
    if (metadata->xml_bytes > PAGE_XML_BYTES_MAX) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST, "The metadata of this page is too large. Use a smaller max-keys.");
        return false;
    }
    object_of(r)->xml = arena_copy(&r->parent->scratch, enc_slice(&r->out));
    return true;
}

static void headers_list(struct request *r, const struct meta_body *body)
{
    const struct object_read *read = r->state;
    struct meta_pair pair;
    object_attributes_headers(r, &read->reply.attributes);
    request_seal_headers(r, &read->seal);
    s3_xml_open(&r->out, "UserMetadata");
    for (size_t i = 0; i < r->header_count; i++) {
        minio_listing_header(&r->out, r->headers[i].name, r->headers[i].value);
    }
    for (size_t at = 0; meta_pairs_next(body->user_metadata, &at, &pair);) {
        minio_listing_header(&r->out, object_metadata_header(r, pair.name), pair.value);
    }
    s3_xml_close(&r->out, "UserMetadata");
    if (xml_keep(r)) {
        request_reply_empty(r, 200);
    }
}

static void on_key_opened(struct request *r)
{
    struct object_read *read = r->state;
    if (!request_seal_unpack(r, &read->seal, &read->reply)) {
        return;
    }
    /* Without the user's metadata, which XML carries unencoded. */
    object_headers_write(r, &read->reply.row, &(struct meta_body){ .headers = read->reply.body.headers }, NULL);
    headers_list(r, &read->reply.body);
}

static void on_allowed(struct request *r)
{
    struct object_read *read = r->state;
    struct key_wrap wrap;
    if (request_transform_forbids(r, r->s3.bucket, r->bucket.owner, r->s3.key)) {
        return;
    }
    read->is_allowed = true;
    if (key_wrap_find(read->reply.body.user_metadata, &wrap) && wrap.mode == SSE_CUSTOMER) {
        request_header_str(r, SSE_HEADER "-customer-algorithm", sse_algorithm(wrap.mode));
        headers_list(r, &(struct meta_body){ .headers = SLICE_EMPTY });
    } else if (request_seal_read(r, &read->seal, false) != S3_ERROR_NONE) {
        request_fail(r);
    } else {
        request_seal_open(r, &read->seal, read->reply.body.user_metadata, SEAL_RECORD, on_key_opened);
    }
}

static void object_ask(struct request *r);

static void source_ask(struct request *r)
{
    struct object_read *read = r->state;
    read->may_use_source = true;
    object_ask(r);
}

static bool tags_list(struct request *r, struct slice stored)
{
    struct s3_tag tags[S3_OBJECT_TAGS_MAX];
    minio_listing_tags(&r->out, tags, object_tags_decode(stored, tags));
    return xml_keep(r);
}

static void on_tags_decided(struct request *r)
{
    const struct object_read *read = r->state;
    const bool is_at_source = read->reply.outcome == META_NOT_ARRIVED;
    if (is_at_source && read->tags_check.allowed) {
        source_ask(r);
    } else if (!read->tags_check.allowed || tags_list(r, read->reply.attributes.tags)) {
        access_object_read(r, &read->reply, is_at_source ? source_ask : on_allowed);
    }
}

static void tags_authorize(struct request *r, struct object_read *read)
{
    struct s3_request tagging = r->s3;
    tagging.operation = S3_OPERATION_GET_OBJECT_TAGGING;
    read->tags_check = (struct access_check){ .bucket_name = r->s3.bucket, .key = r->s3.key, .version_id = object_of(r)->version_id };
    read->tags_check.need_count = access_actions(&tagging, read->tags_check.needs);
    access_check_found(&read->tags_check, &read->reply);
    access_check_run(r, &read->tags_check, on_tags_decided);
}

static void on_found(struct request *r)
{
    struct object_read *read = r->state;
    if (request_call_failed(r, r->calls) ||
        (read->may_use_source && request_migration_awaits(r, MIGRATION_DESCRIBE, object_of(r)->version_id, on_found))) {
        return;
    }
    read->reply = r->calls->op.object;
    const enum meta_outcome outcome = (enum meta_outcome)read->reply.outcome;
    if (outcome == META_NO_KEY || outcome == META_NO_VERSION || (outcome == META_OK && read->reply.row.delete_marker)) {
        object_of(r)->is_deleted = true;
        request_fail_with(r, S3_ERROR_NO_SUCH_KEY, NULL);
    } else if (outcome != META_OK && outcome != META_NOT_ARRIVED) {
        request_fail_outcome(r, outcome);
    } else {
        tags_authorize(r, read);
    }
}

static void object_ask(struct request *r)
{
    struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = r->bucket.id, .key = r->s3.key, .want_body = true };
    if (object_version_read(r, &query.has_version, &query.version) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    (void)request_query(r, &query, on_found); /* found again as r->calls */
}

static void object_start(struct request *r)
{
    r->state = request_zalloc(r, sizeof(struct object_read));
    r->bucket = r->parent->bucket;
    if (gateway_knows_transforms(r->gateway, r->http)) {
        object_ask(r);
    } else {
        request_transforms_ask(r, object_ask);
    }
}

/* ---- the page ---- */

static bool failure_is_expected(struct request *r)
{
    const struct object_read *read = r->state;
    const bool key_is_withdrawn =
        r->err.code == S3_ERROR_KMS_DISABLED || r->err.code == S3_ERROR_KMS_INVALID_STATE || r->err.code == S3_ERROR_KMS_NOT_FOUND;
    return object_of(r)->is_deleted || key_is_withdrawn || (r->err.code == S3_ERROR_ACCESS_DENIED && !read->is_allowed);
}

static bool header_is_inherited(struct slice name)
{
    return !s3_name_starts(name, SSE_HEADER);
}

static bool object_plan(struct request *r, size_t index, struct subrequest_plan *ret)
{
    const struct listing_metadata *metadata = r->state;
    const struct meta_list_entry *entry = &metadata->page->entries[index];
    struct listed_object *object = &metadata->objects[index];
    if (entry->is_prefix || entry->row.delete_marker) {
        return false;
    }
    const bool has_versions = r->s3.operation == S3_OPERATION_LIST_OBJECT_VERSIONS && r->bucket.versioning != META_VERSIONING_UNSET;
    if (has_versions && object->version_id.len == 0) {
        object->version_id = request_version_text(r, &entry->row);
    }
    *ret = (struct subrequest_plan){ .operation = S3_OPERATION_HEAD_OBJECT, .key = entry->key, .version_id = object->version_id };
    return true;
}

static void on_page_read(struct request *r)
{
    const struct listing_metadata *metadata = r->state;
    if (metadata->batch.started_count < metadata->page->count) {
        metadata->page->count = (uint32_t)metadata->batch.started_count;
        metadata->page->truncated = true;
    }
    r->state = metadata->handler_state;
    metadata->again(r);
}

bool listing_metadata_await(struct request *r, struct listing_metadata **metadata, request_step *again)
{
    static const struct subrequest_steps steps = { object_plan, header_is_inherited, object_start, failure_is_expected, on_page_read };
    if (*metadata != NULL || !minio_extensions_wants_metadata(&r->s3)) {
        return false;
    }
    struct meta_list_reply *page = &r->calls->op.list;
    struct listed_object *objects = request_zalloc(r, (page->count + 1) * sizeof(*objects));
    *metadata = request_zalloc(r, sizeof(**metadata));
    **metadata = (struct listing_metadata){ .page = page, .objects = objects, .handler_state = r->state, .again = again };
    r->state = *metadata;
    listing_turn_end(r->gateway->listings, &r->listing_turn); /* a slow key service must not delay the account's other listings */
    subrequest_batch_run(&(*metadata)->batch, r, &steps, page->count, env_now_ns(request_config(r)->env) + PAGE_NS_MAX);
    return true;
}

size_t listing_metadata_apply(const struct listing_metadata *metadata, struct s3_list_entry *entries, size_t count)
{
    if (metadata == NULL) {
        return count;
    }
    size_t kept_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (!metadata->objects[i].is_deleted) {
            entries[i].metadata_xml = metadata->objects[i].xml;
            entries[kept_count++] = entries[i];
        }
    }
    return kept_count;
}
