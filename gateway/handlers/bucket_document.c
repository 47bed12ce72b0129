/*
 * Put, Get, Delete and List of the documents that a bucket is configured with. One row for each kind.
 *
 *   Put:    READING -> checked, written anew -> (lifecycle rules: the classes are ASKED) -> PROPOSED -> answered
 *   Get:    (the bucket's record says that there is none: answered) -> ASKED -> answered
 *   Delete: PROPOSED -> answered
 *
 * What is stored is the document as s3_xml_tree_write() spells it. Where the operation has a header that belongs to the
 * document, its value and a line end stand before it.
 */
#include "gateway/request/access/acl_request.h"
#include "gateway/request/operations.h"

#include "common/base/assert.h"
#include "common/base/level.h"
#include "common/io/log.h"
#include "gateway/access/acl.h"
#include "gateway/access/name_pin.h"
#include "gateway/events/notification.h"
#include "gateway/events/replication_rules.h"
#include "gateway/handlers/inventory_check.h"
#include "gateway/handlers/logging_check.h"
#include "gateway/request/object/request_seal.h"
#include "gateway/request/object/write_class.h"
#include "gateway/request/request_revision.h"
#include "gateway/s3/documents/s3_documents.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "gateway/s3/s3_listing.h"

#define PAGE 100 /* configurations with ids, as AWS lists them */
#define CORS_BYTES_MAX (64u << 10)
#define WEBSITE_BYTES_MAX (128u << 10)

struct document_row {
    enum s3_operation put, get, remove, list; /* NONE: there is none */
    uint8_t kind;                 /* enum meta_document_kind */
    const struct s3_document *document;
    size_t bytes_max;
    bool needs_integrity;         /* Content-MD5 or a checksum (S3-SURFACE 1.8) */
    unsigned put_status;
    enum s3_error absent;         /* of Get; NONE: 200 with the default */
    const char *by_default;       /* what stands in the root then */
    const char *list_root;
};

#define OPERATIONS(name) S3_OPERATION_PUT_BUCKET_##name, S3_OPERATION_GET_BUCKET_##name, S3_OPERATION_DELETE_BUCKET_##name
#define OPERATIONS_LIST(name) OPERATIONS(name), S3_OPERATION_LIST_BUCKET_##name

static const struct document_row rows[] = {
    { OPERATIONS(TAGGING), 0, META_DOC_TAGGING, &s3_document_tagging, S3_XML_BYTES_MAX, false, 204,
      S3_ERROR_NO_SUCH_TAG_SET, NULL, NULL },
    { OPERATIONS(CORS), 0, META_DOC_CORS, &s3_document_cors, CORS_BYTES_MAX, false, 200,
      S3_ERROR_NO_SUCH_CORS_CONFIGURATION, NULL, NULL },
    { OPERATIONS(WEBSITE), 0, META_DOC_WEBSITE, &s3_document_website, WEBSITE_BYTES_MAX, false, 200,
      S3_ERROR_NO_SUCH_WEBSITE_CONFIGURATION, NULL, NULL },
    { OPERATIONS(ENCRYPTION), 0, META_DOC_ENCRYPTION, &s3_document_encryption, S3_XML_BYTES_MAX, false, 200,
      S3_ERROR_SERVER_SIDE_ENCRYPTION_CONFIGURATION_NOT_FOUND, NULL, NULL },
    { S3_OPERATION_PUT_BUCKET_LIFECYCLE_CONFIGURATION, S3_OPERATION_GET_BUCKET_LIFECYCLE_CONFIGURATION,
      S3_OPERATION_DELETE_BUCKET_LIFECYCLE, 0, META_DOC_LIFECYCLE, &s3_document_lifecycle, S3_XML_BYTES_MAX, true, 200,
      S3_ERROR_NO_SUCH_LIFECYCLE_CONFIGURATION, NULL, NULL },
    { S3_OPERATION_PUT_BUCKET_REQUEST_PAYMENT, S3_OPERATION_GET_BUCKET_REQUEST_PAYMENT, 0, 0, META_DOC_REQUEST_PAYMENT,
      &s3_document_payment, S3_XML_BYTES_MAX, false, 200, S3_ERROR_NONE, "<Payer>BucketOwner</Payer>", NULL },
    { S3_OPERATION_PUT_BUCKET_ABAC, S3_OPERATION_GET_BUCKET_ABAC, 0, 0, META_DOC_ABAC, &s3_document_abac, S3_XML_BYTES_MAX, false, 200,
      S3_ERROR_NONE, "<Status>Disabled</Status>", NULL },
    { OPERATIONS(OWNERSHIP_CONTROLS), 0, META_DOC_OWNERSHIP, &s3_document_ownership, S3_XML_BYTES_MAX, false, 200,
      S3_ERROR_OWNERSHIP_CONTROLS_NOT_FOUND, NULL, NULL },
    { S3_OPERATION_PUT_PUBLIC_ACCESS_BLOCK, S3_OPERATION_GET_PUBLIC_ACCESS_BLOCK, S3_OPERATION_DELETE_PUBLIC_ACCESS_BLOCK, 0,
      META_DOC_PUBLIC_ACCESS, &s3_document_public_access, S3_XML_BYTES_MAX, false, 200,
      S3_ERROR_NO_SUCH_PUBLIC_ACCESS_BLOCK_CONFIGURATION, NULL, NULL },
    { S3_OPERATION_PUT_BUCKET_ACCELERATE_CONFIGURATION, S3_OPERATION_GET_BUCKET_ACCELERATE_CONFIGURATION, 0, 0,
      META_DOC_ACCELERATE, &s3_document_accelerate, S3_XML_BYTES_MAX, false, 200, S3_ERROR_NONE, "", NULL },
    { S3_OPERATION_PUT_BUCKET_DEFAULT_STORAGE_CLASS, S3_OPERATION_GET_BUCKET_DEFAULT_STORAGE_CLASS, 0, 0, META_DOC_DEFAULT_CLASS,
      &s3_document_default_class, S3_XML_BYTES_MAX, false, 200, S3_ERROR_NONE, "<DefaultStorageClass>STANDARD</DefaultStorageClass>",
      NULL },
    { S3_OPERATION_PUT_BUCKET_NOTIFICATION_CONFIGURATION, S3_OPERATION_GET_BUCKET_NOTIFICATION_CONFIGURATION, 0, 0,
      META_DOC_NOTIFICATION, &notification_document, S3_XML_BYTES_MAX, false, 200, S3_ERROR_NONE, "", NULL },
    { S3_OPERATION_PUT_BUCKET_LOGGING, S3_OPERATION_GET_BUCKET_LOGGING, 0, 0, META_DOC_LOGGING,
      &s3_document_logging, S3_XML_BYTES_MAX, false, 200, S3_ERROR_NONE, "", NULL },
    { S3_OPERATION_PUT_BUCKET_REPLICATION, S3_OPERATION_GET_BUCKET_REPLICATION, 0, 0, META_DOC_REPLICATION, &replication_document,
      S3_XML_BYTES_MAX, true, 200, S3_ERROR_REPLICATION_CONFIGURATION_NOT_FOUND, NULL, NULL },
    { OPERATIONS_LIST(ANALYTICS), META_DOC_ANALYTICS, &s3_document_analytics, S3_XML_BYTES_MAX, false, 204,
      S3_ERROR_NO_SUCH_CONFIGURATION, NULL, "ListBucketAnalyticsConfigurationResult" },
    { OPERATIONS_LIST(METRICS), META_DOC_METRICS, &s3_document_metrics, S3_XML_BYTES_MAX, false, 204,
      S3_ERROR_NO_SUCH_CONFIGURATION, NULL, "ListMetricsConfigurationsResult" },
    { OPERATIONS_LIST(INVENTORY), META_DOC_INVENTORY, &s3_document_inventory, S3_XML_BYTES_MAX, false, 204,
      S3_ERROR_NO_SUCH_CONFIGURATION, NULL, "ListInventoryConfigurationsResult" },
    { OPERATIONS_LIST(INTELLIGENT_TIERING), META_DOC_TIERING, &s3_document_tiering, S3_XML_BYTES_MAX, false, 204,
      S3_ERROR_NO_SUCH_CONFIGURATION, NULL, "ListBucketIntelligentTieringConfigurationsOutput" },
};

static const struct document_row *row_of(const struct request *r)
{
    enum s3_operation operation = r->s3.operation;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (rows[i].put == operation || rows[i].get == operation || rows[i].remove == operation || rows[i].list == operation) {
            return &rows[i];
        }
    }
    UNREACHABLE();
}

/* ---- what goes with some kinds ---- */

/* The id of the query; empty for kinds without. */
static enum s3_error id_read(struct request *r, const struct document_row *row, struct slice *ret_id)
{
    *ret_id = SLICE_EMPTY;
    if (!meta_document_named(row->kind)) {
        return S3_ERROR_NONE;
    }
    *ret_id = s3_param_get(&r->s3, "id")->value; /* the operation is chosen by it */
    return s3_configuration_id_valid(*ret_id)
               ? S3_ERROR_NONE : s3_fail_argument(&r->err, "The configuration id is not valid", "id", *ret_id);
}

/* The document has another: each kind says so in its own way (S3-SURFACE E40, E41). */
static enum s3_error id_refuse(struct request *r, const struct document_row *row, struct slice id)
{
    switch (row->kind) {
    case META_DOC_ANALYTICS:
    case META_DOC_TIERING:
        return s3_fail_xml(&r->err, "<Id> is '%.*s', which is not the id in the query", S3_SHOWN(id));
    case META_DOC_INVENTORY: return s3_fail(&r->err, S3_ERROR_ID_MISMATCH, NULL);
    default: return s3_fail_argument(&r->err, "The id of the query differs from that of the document", "Id", id);
    }
}

#define MINIMUM_SIZE "x-amz-transition-default-minimum-object-size"

/* The header that belongs to a lifecycle configuration, with its default; NULL: the kind has none. */
static enum s3_error header_read(struct request *r, const struct document_row *row, struct slice *ret)
{
    *ret = SLICE_EMPTY;
    if (row->kind != META_DOC_LIFECYCLE) {
        return S3_ERROR_NONE;
    }
    if (!s3_value_get(&r->s3, MINIMUM_SIZE, ret)) {
        *ret = slice_str("all_storage_classes_128K");
    }
    bool is_known = slice_equal_str(*ret, "all_storage_classes_128K") || slice_equal_str(*ret, "varies_by_storage_class");
    return is_known ? S3_ERROR_NONE
                    : s3_fail(&r->err, S3_ERROR_INVALID_REQUEST, MINIMUM_SIZE " is all_storage_classes_128K or varies_by_storage_class");
}

/* Of a stored document: the part before the line end. */
static struct slice header_take(const struct document_row *row, struct slice *document)
{
    if (row->kind != META_DOC_LIFECYCLE) {
        return SLICE_EMPTY;
    }
    const uint8_t *end = memchr(document->data, '\n', document->len);
    ASSERT(end != NULL); /* document_write() */
    struct slice header = slice_of(document->data, (size_t)(end - document->data));
    *document = slice_skip(*document, header.len + 1);
    return header;
}

/* ACLs cannot be switched off while the bucket's gives something to others. */
static enum s3_error ownership_check(struct request *r, const struct s3_xml_node *root)
{
    struct slice wanted = s3_xml_child_text(s3_xml_child(root, "Rule"), "ObjectOwnership");
    struct acl_place place = { .is_bucket = true, .owner = r->bucket.owner, .bucket_owner = r->bucket.owner };
    if (r->access.documents->ignores_acls && !slice_equal_str(wanted, ownership_name(OWNERSHIP_BUCKET_OWNER_ENFORCED))) {
        return acl_ignored_refuse(r);
    }
    if (!slice_equal_str(wanted, ownership_name(OWNERSHIP_BUCKET_OWNER_ENFORCED)) || acl_is_owners(r->access.documents->acl, &place)) {
        return S3_ERROR_NONE;
    }
    return s3_fail(&r->err, S3_ERROR_INVALID_BUCKET_ACL_WITH_OBJECT_OWNERSHIP, NULL);
}

static bool has_abac(const struct request *r)
{
    return (r->bucket.documents & META_DOC_BIT(META_DOC_ABAC)) != 0;
}

/* Tags that give access are changed only by calls whose policies see which. */
static enum s3_error tagging_check(struct request *r, const struct document_row *row)
{
    return row->kind == META_DOC_TAGGING && has_abac(r)
               ? s3_fail(&r->err, S3_ERROR_ACCESS_DENIED,
                         "ABAC is enabled for this bucket: change its tags with TagResource and UntagResource.")
               : S3_ERROR_NONE;
}

/* ---- Put ---- */

/* S3 has no way to put a warning into the response. */
static void compression_warn(const struct request *r, struct slice encryption)
{
    static const char algorithm[] = "<SSEAlgorithm>";
    if (r->bucket.compresses && encryption.len > 0 && memmem(encryption.data, encryption.len, algorithm, strlen(algorithm)) != NULL) {
        LOG_WARN(log_event("compression_without_effect"), log_slice("bucket", r->bucket.name));
    }
}

static void put_answer(struct request *r)
{
    const struct document_row *row = row_of(r);
    struct slice stored = enc_slice(&r->out);
    struct slice header = header_take(row, &stored);
    if (header.len > 0) {
        (void)request_header(r, MINIMUM_SIZE, header); /* one of two texts of ours */
    }
    if (row->kind == META_DOC_ENCRYPTION) {
        compression_warn(r, stored);
    }
    enc_reset(&r->out);
    request_reply_empty(r, row->kind == META_DOC_TAGGING && request_config(r)->is_minio_exact ? 200 : row->put_status);
}

static void put_decided(struct request *r)
{
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    enum meta_outcome outcome = (enum meta_outcome)call->op.result.outcome;
    if (outcome == META_INVALID && meta_document_named(row_of(r)->kind)) {
        request_fail_with(r, S3_ERROR_TOO_MANY_CONFIGURATIONS, NULL);
    } else if (outcome != META_OK) {
        request_fail_outcome(r, outcome);
    } else {
        put_answer(r);
    }
}

/* Does it take the stored one away? No tags; no logging; no ABAC; STANDARD, which is the default without a document. */
static bool document_clears(const struct document_row *row, const struct s3_xml_node *root)
{
    const struct s3_xml_node *tags = s3_xml_child(root, "TagSet");
    return (row->kind == META_DOC_TAGGING && (tags == NULL || tags->child == NULL)) ||
           (row->kind == META_DOC_ABAC && slice_equal_str(s3_xml_child_text(root, "Status"), "Disabled")) ||
           (row->kind == META_DOC_LOGGING && root->child == NULL) ||
           (row->kind == META_DOC_DEFAULT_CLASS && slice_equal_str(s3_xml_child_text(root, "DefaultStorageClass"), "STANDARD"));
}

static enum s3_error document_read(struct request *r, const struct document_row *row, struct s3_xml_node **ret_root)
{
    if (s3_xml_tree_read(&r->scratch, r->body.document, row->bytes_max, ret_root, &r->err) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if (row->kind == META_DOC_LIFECYCLE && request_config(r)->is_minio_exact && !s3_lifecycle_filters_add(&r->scratch, *ret_root)) {
        return s3_fail(&r->err, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED, NULL);
    }
    return s3_document_check_new(&r->scratch, *ret_root, row->document, &r->err);
}

/* To r->out, and its tree to r->state; nothing where the document takes the stored one away. */
static enum s3_error document_write(struct request *r, const struct document_row *row, struct slice id)
{
    struct s3_xml_node *root;
    struct slice header;
    if (header_read(r, row, &header) != S3_ERROR_NONE || document_read(r, row, &root) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if (id.len > 0 && !slice_equal(id, s3_xml_child_text(root, "Id"))) {
        return id_refuse(r, row, s3_xml_child_text(root, "Id"));
    }
    if (row->kind == META_DOC_OWNERSHIP && ownership_check(r, root) != S3_ERROR_NONE) {
        return r->err.code;
    }
    r->state = root;
    enc_reset(&r->out);
    if (document_clears(row, root)) {
        return S3_ERROR_NONE;
    }
    enc_raw(&r->out, header.data, header.len);
    s3_xml_raw(&r->out, header.len > 0 ? "\n" : "");
    s3_xml_tree_write(&r->out, root);
    return r->out.len <= META_DOCUMENT_BYTES_MAX ? S3_ERROR_NONE : s3_fail(&r->err, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED, NULL);
}

static void put_propose(struct request *r, struct slice id)
{
    struct meta_command command = { .type = META_CMD_DOCUMENT_PUT };
    command.document_put.bucket_id = r->bucket.id;
    command.document_put.if_revision = request_revision_expected(r);
    command.document_put.document = (struct meta_document){ row_of(r)->kind, id, enc_slice(&r->out) };
    command.document_put.remove = r->out.len == 0;
    (void)request_propose(r, &command, put_decided); /* found again as r->calls */
}

static void transitions_check(struct request *r, const struct storage_classes *own)
{
    const struct slice class = lifecycle_unreachable_class(r->state, own);
    if (class.len == 0) {
        put_propose(r, SLICE_EMPTY);
        return;
    }
    (void)s3_fail_argument(&r->err, "The transitions of a rule must go from local classes to remote ones, and then to archival ones",
                           "StorageClass", class);
    request_fail(r);
}

static void classes_asked(struct request *r)
{
    struct storage_classes own;
    if (!write_class_list_take(r, &own)) {
        return;
    }
    struct slice unknown = s3_lifecycle_unknown_class(r->state, &own);
    if (unknown.len == 0) {
        transitions_check(r, &own);
        return;
    }
    (void)s3_fail_xml(&r->err, "<StorageClass> is '%.*s', and there is no such class", S3_SHOWN(unknown)); /* returns that code */
    s3_error_add(&r->err, "StorageClassRequested", unknown);
    request_fail(r);
}

static void lifecycle_level_asked(struct request *r)
{
    if (request_level_reached(r, LEVEL_MINIO)) {
        write_class_list_ask(r, classes_asked);
    }
}

static void inventory_checked(struct request *r)
{
    put_propose(r, s3_param_get(&r->s3, "id")->value);
}

static void put_checked(struct request *r)
{
    put_propose(r, SLICE_EMPTY);
}

static void logging_put(struct request *r)
{
    struct s3_logging logging;
    if (s3_logging_of(r->state, &logging)) {
        logging_check(r, &logging, put_checked);
    } else if (record_is_logged(&r->bucket) || request_revision_expected(r).len > 0) {
        put_checked(r);
    } else {
        put_answer(r); /* at any level */
    }
}

/* Gateways of before would store in clear what is to have a key of a KMS. AES256 they have always taken, and it acts once it can. */
static void encryption_put(struct request *r)
{
    struct s3_bucket_encryption wanted;
    if (s3_bucket_encryption_parse(enc_slice(&r->out), &r->scratch, &wanted) && sse_has_kms(wanted.mode)) {
        request_seal_probe(r, put_checked);
    } else {
        put_checked(r);
    }
}

static void put_parse(struct request *r)
{
    const struct document_row *row = row_of(r);
    struct slice id;
    if (id_read(r, row, &id) == S3_ERROR_NONE && tagging_check(r, row) == S3_ERROR_NONE) {
        r->err.code = document_write(r, row, id);
    }
}

static void put_parsed(struct request *r)
{
    const struct document_row *row = row_of(r);
    struct slice id;
    if (id_read(r, row, &id) != S3_ERROR_NONE) {
        request_fail(r);
    } else if (row->kind == META_DOC_ABAC && r->out.len == 0 && !has_abac(r) && request_revision_expected(r).len == 0) {
        put_answer(r); /* at any level */
    } else if (row->kind == META_DOC_LOGGING) {
        logging_put(r);
    } else if (row->kind == META_DOC_LIFECYCLE && lifecycle_has_minio_forms(r->state)) {
        request_level_ask(r, lifecycle_level_asked);
    } else if (row->kind == META_DOC_LIFECYCLE) {
        write_class_list_ask(r, classes_asked);
    } else if (row->kind == META_DOC_ENCRYPTION) {
        encryption_put(r);
    } else if (row->kind == META_DOC_NOTIFICATION) {
        bucket_notification_put(r);
    } else if (row->kind == META_DOC_REPLICATION) {
        bucket_replication_put(r);
    } else if (row->kind == META_DOC_INVENTORY) {
        inventory_check(r, r->state, inventory_checked);
    } else {
        put_propose(r, id);
    }
}

static void put_read(struct request *r)
{
    request_parse(r, put_parse, put_parsed);
}

void bucket_document_put(struct request *r)
{
    const struct document_row *row = row_of(r);
    if (upload_body_prepare_document(r, row->bytes_max, row->needs_integrity) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    request_bucket_document(r, put_read);
}

/* ---- Get ---- */

static void absent_answer(struct request *r, const struct document_row *row)
{
    if (row->kind == META_DOC_ENCRYPTION &&
        key_choose(request_store(r)->keys, NULL, &(struct s3_bucket_encryption){ 0 }).mode != SSE_NONE) {
        s3_bucket_encryption_write(&r->out, false);
        request_reply_xml(r, 200);
        return;
    }
    if (row->absent != S3_ERROR_NONE) {
        (void)s3_fail(&r->err, row->absent, NULL); /* returns the code that was given */
        s3_error_add(&r->err, "BucketName", r->s3.bucket);
        request_fail(r);
        return;
    }
    s3_xml_root(&r->out, row->document->rule->name);
    s3_xml_raw(&r->out, row->by_default);
    s3_xml_close(&r->out, row->document->rule->name);
    request_reply_xml(r, 200);
}

/* Both answers about documents fail in the same ways. True: the request is answered. */
static bool documents_failed(struct request *r, const struct request_call *call)
{
    if (request_call_failed(r, call)) {
        return true;
    }
    if (call->op.documents.outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)call->op.documents.outcome);
        return true;
    }
    return false;
}

static void get_asked(struct request *r)
{
    const struct document_row *row = row_of(r);
    const struct request_call *call = r->calls;
    if (documents_failed(r, call)) {
        return;
    }
    if (call->op.documents.count == 0) {
        absent_answer(r, row);
        return;
    }
    struct slice document = call->op.documents.documents[0].value;
    request_revision_header(r, document);
    (void)name_pins_take(&document);
    struct slice header = header_take(row, &document);
    if (header.len > 0) {
        (void)request_header(r, MINIMUM_SIZE, header); /* one of two texts of ours */
    }
    enc_raw(&r->out, document.data, document.len);
    request_reply_xml(r, 200);
}

void bucket_document_get(struct request *r)
{
    const struct document_row *row = row_of(r);
    struct slice id;
    if (id_read(r, row, &id) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    if ((r->bucket.documents & META_DOC_BIT(row->kind)) == 0) {
        absent_answer(r, row);
        return;
    }
    struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = r->bucket.id, .from = META_DOC_BIT(row->kind), .name = id };
    (void)request_query(r, &query, get_asked); /* found again as r->calls */
}

/* ---- Delete ---- */

static void remove_decided(struct request *r)
{
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    const struct document_row *row = row_of(r);
    if (call->op.result.outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)call->op.result.outcome);
    } else if (meta_document_named(row->kind) && call->op.result.detail == 0) {
        request_fail_with(r, S3_ERROR_NO_SUCH_CONFIGURATION, NULL);
    } else {
        request_reply_empty(r, 204);
    }
}

void bucket_document_delete(struct request *r)
{
    const struct document_row *row = row_of(r);
    struct slice id;
    if (id_read(r, row, &id) != S3_ERROR_NONE || tagging_check(r, row) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    struct meta_command command = { .type = META_CMD_DOCUMENT_PUT };
    command.document_put.bucket_id = r->bucket.id;
    command.document_put.if_revision = request_revision_expected(r);
    command.document_put.remove = true;
    command.document_put.document = (struct meta_document){ row->kind, id, SLICE_EMPTY };
    (void)request_propose(r, &command, remove_decided); /* found again as r->calls */
}

/* ---- List ---- */

/* Without its XML declaration: an element of another document. */
static void list_entry(struct enc *out, struct slice document)
{
    (void)name_pins_take(&document);
    const uint8_t *end = memchr(document.data, '\n', document.len);
    ASSERT(end != NULL); /* s3_xml_root() */
    struct slice element = slice_skip(document, (size_t)(end - document.data) + 1);
    enc_raw(out, element.data, element.len);
}

static void list_asked(struct request *r)
{
    const struct document_row *row = row_of(r);
    const struct request_call *call = r->calls;
    if (documents_failed(r, call)) {
        return;
    }
    const struct meta_documents_reply *reply = &call->op.documents;
    const struct s3_param *token = s3_param_get(&r->s3, "continuation-token");
    s3_xml_root(&r->out, row->list_root);
    for (uint32_t i = 0; i < reply->count; i++) {
        list_entry(&r->out, reply->documents[i].value);
    }
    s3_xml_element_bool(&r->out, "IsTruncated", reply->truncated);
    if (token != NULL) {
        s3_xml_element(&r->out, "ContinuationToken", token->value);
    }
    if (reply->truncated) {
        struct s3_position position = { .key = reply->documents[reply->count - 1].name };
        s3_xml_element(&r->out, "NextContinuationToken",
                       s3_token_encode(&r->scratch, request_config(r)->token_key, r->s3.bucket, &position));
    }
    s3_xml_close(&r->out, row->list_root);
    request_reply_xml(r, 200);
}

void bucket_document_list(struct request *r)
{
    const struct document_row *row = row_of(r);
    struct s3_position position = { .key = SLICE_EMPTY };
    const struct s3_param *token = s3_param_get(&r->s3, "continuation-token");
    if (token != NULL &&
        !s3_token_decode(&r->scratch, request_config(r)->token_key, r->s3.bucket, token->value, &position)) {
        (void)s3_fail_argument(&r->err, "The continuation token is not valid.", "continuation-token", token->value); /* sent now */
        request_fail(r);
        return;
    }
    struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = r->bucket.id, .from = META_DOC_BIT(row->kind),
                                .marker = position.key, .limit = PAGE };
    (void)request_query(r, &query, list_asked); /* found again as r->calls */
}
