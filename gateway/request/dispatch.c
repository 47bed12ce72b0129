/*
 *   ids -> parse -> (too many wait: refused) -> (preflight: answered) -> authenticate -> handler known? ->
 *   (Origin: its headers) -> [bucket] -> expected owner -> authorise -> handler
 *
 * What the parser refuses is still authenticated where a request could be made out at all, so that a
 * stranger learns nothing but AccessDenied from it.
 */
#include "gateway/request/dispatch.h"

#include "common/base/assert.h"
#include "gateway/request/access/acl_request.h"
#include "gateway/request/access/cors.h"
#include "gateway/request/access/request_authenticate.h"
#include "gateway/request/foresight.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/handler_request.h"
#include "gateway/request/key_slashes.h"
#include "gateway/request/operations.h"
#include "gateway/request/request_end.h"
#include "gateway/request/request_revision.h"
#include "gateway/request/request_span.h"
#include "gateway/s3/minio_extensions.h"
#include "gateway/s3/s3_http_headers.h"
#include "gateway/s3/s3_known_names.h"
#include "gateway/s3/s3_router.h"

#define HALF_CLOSED_NS_MAX  UINT64_C(200000000) /* until then, a client that has closed its side may still be listening */
#define LISTING_WAIT_NS_MAX UINT64_C(10000000000)
#define IGNORED_BYTES_MAX (64 << 10) /* after a longer body that means nothing the connection closes */

static const struct handler handlers[] = {
    /* operation                           start                 bucket body */
    { S3_OPERATION_LIST_BUCKETS, bucket_list, false, false },
    { S3_OPERATION_CREATE_BUCKET, bucket_create, false, true },
    { S3_OPERATION_HEAD_BUCKET, bucket_head, true, false },
    { S3_OPERATION_DELETE_BUCKET, bucket_delete, true, false },
    { S3_OPERATION_GET_BUCKET_LOCATION, bucket_location, true, false },
    { S3_OPERATION_GET_BUCKET_VERSIONING, bucket_versioning, true, false },
    { S3_OPERATION_PUT_BUCKET_VERSIONING, bucket_versioning_put, true, true },
    { S3_OPERATION_LIST_OBJECTS, objects_list, true, false },
    { S3_OPERATION_LIST_OBJECTS_V2, objects_list, true, false },
    { S3_OPERATION_LIST_OBJECT_VERSIONS, versions_list, true, false },
    { S3_OPERATION_PUT_OBJECT, object_put, true, true },
    { S3_OPERATION_POST_OBJECT, object_post, false, true },
    { S3_OPERATION_GET_OBJECT, object_get, false, false },
    { S3_OPERATION_HEAD_OBJECT, object_get, false, false },
    { S3_OPERATION_GET_OBJECT_ATTRIBUTES, object_get_attributes, true, false },
    { S3_OPERATION_GET_PART, part_get, false, false },
    { S3_OPERATION_DELETE_OBJECT, object_delete, true, false },
    { S3_OPERATION_DELETE_OBJECTS, objects_delete, true, true },
    { S3_OPERATION_COPY_OBJECT, object_copy, true, false },
    { S3_OPERATION_RENAME_OBJECT, object_rename, true, false },
    { S3_OPERATION_CREATE_MULTIPART_UPLOAD, upload_create, true, false },
    { S3_OPERATION_UPLOAD_PART, upload_part, true, true },
    { S3_OPERATION_UPLOAD_PART_COPY, upload_part_copy, true, false },
    { S3_OPERATION_COMPLETE_MULTIPART_UPLOAD, upload_complete, true, true },
    { S3_OPERATION_ABORT_MULTIPART_UPLOAD, upload_abort, true, false },
    { S3_OPERATION_LIST_PARTS, upload_parts_list, true, false },
    { S3_OPERATION_LIST_MULTIPART_UPLOADS, uploads_list, true, false },
    { S3_OPERATION_PUT_BUCKET_POLICY, bucket_policy_put, true, true },
    { S3_OPERATION_GET_BUCKET_POLICY, bucket_policy_get, true, false },
    { S3_OPERATION_DELETE_BUCKET_POLICY, bucket_policy_delete, true, false },
    { S3_OPERATION_GET_BUCKET_POLICY_STATUS, bucket_policy_get, true, false },
    { S3_OPERATION_GET_BUCKET_ACL, bucket_acl_get, true, false },
    { S3_OPERATION_PUT_BUCKET_ACL, bucket_acl_put, true, true },
    { S3_OPERATION_GET_OBJECT_ACL, object_acl_get, true, false },
    { S3_OPERATION_PUT_OBJECT_ACL, object_acl_put, true, true },
    { S3_OPERATION_PUT_BUCKET_OWNERSHIP_CONTROLS, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_OWNERSHIP_CONTROLS, bucket_document_get, true, false },
    { S3_OPERATION_DELETE_BUCKET_OWNERSHIP_CONTROLS, bucket_document_delete, true, false },
    { S3_OPERATION_PUT_PUBLIC_ACCESS_BLOCK, bucket_document_put, true, true },
    { S3_OPERATION_GET_PUBLIC_ACCESS_BLOCK, bucket_document_get, true, false },
    { S3_OPERATION_DELETE_PUBLIC_ACCESS_BLOCK, bucket_document_delete, true, false },
    { S3_OPERATION_PUT_ACCOUNT_BLOCK, account_block_put, false, true },
    { S3_OPERATION_GET_ACCOUNT_BLOCK, account_block_get, false, false },
    { S3_OPERATION_DELETE_ACCOUNT_BLOCK, account_block_delete, false, false },
    { S3_OPERATION_LIST_TAGS_FOR_RESOURCE, resource_tags_list, true, false },
    { S3_OPERATION_TAG_RESOURCE, resource_tags_add, true, true },
    { S3_OPERATION_UNTAG_RESOURCE, resource_tags_remove, true, false },
    { S3_OPERATION_PUT_BUCKET_TAGGING, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_TAGGING, bucket_document_get, true, false },
    { S3_OPERATION_DELETE_BUCKET_TAGGING, bucket_document_delete, true, false },
    { S3_OPERATION_PUT_BUCKET_CORS, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_CORS, bucket_document_get, true, false },
    { S3_OPERATION_DELETE_BUCKET_CORS, bucket_document_delete, true, false },
    { S3_OPERATION_PUT_BUCKET_WEBSITE, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_WEBSITE, bucket_document_get, true, false },
    { S3_OPERATION_DELETE_BUCKET_WEBSITE, bucket_document_delete, true, false },
    { S3_OPERATION_PUT_BUCKET_ENCRYPTION, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_ENCRYPTION, bucket_document_get, true, false },
    { S3_OPERATION_DELETE_BUCKET_ENCRYPTION, bucket_document_delete, true, false },
    { S3_OPERATION_PUT_BUCKET_LIFECYCLE_CONFIGURATION, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_LIFECYCLE_CONFIGURATION, bucket_document_get, true, false },
    { S3_OPERATION_DELETE_BUCKET_LIFECYCLE, bucket_document_delete, true, false },
    { S3_OPERATION_PUT_BUCKET_REQUEST_PAYMENT, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_REQUEST_PAYMENT, bucket_document_get, true, false },
    { S3_OPERATION_PUT_BUCKET_ABAC, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_ABAC, bucket_document_get, true, false },
    { S3_OPERATION_PUT_BUCKET_ACCELERATE_CONFIGURATION, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_ACCELERATE_CONFIGURATION, bucket_document_get, true, false },
    { S3_OPERATION_PUT_BUCKET_NOTIFICATION_CONFIGURATION, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_NOTIFICATION_CONFIGURATION, bucket_document_get, true, false },
    { S3_OPERATION_LISTEN_BUCKET_NOTIFICATION, bucket_watch, true, false },
    { S3_OPERATION_READ_BUCKET_CHANGES, bucket_changes, true, false },
    { S3_OPERATION_DELETE_BUCKET_CHANGES_READER, bucket_changes, true, false },
    { S3_OPERATION_GET_BUCKET_ARCHIVE, bucket_archive, true, true },
    { S3_OPERATION_PUT_BUCKET_LOGGING, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_LOGGING, bucket_document_get, true, false },
    { S3_OPERATION_GET_BUCKET_REPLICATION, bucket_document_get, true, false },
    { S3_OPERATION_PUT_BUCKET_REPLICATION, bucket_document_put, true, true },
    { S3_OPERATION_DELETE_BUCKET_REPLICATION, bucket_replication_delete, true, false },
    { S3_OPERATION_REPLICATE_ATTRIBUTES, replica_attributes_put, true, true },
    { S3_OPERATION_PUT_BUCKET_ANALYTICS, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_ANALYTICS, bucket_document_get, true, false },
    { S3_OPERATION_DELETE_BUCKET_ANALYTICS, bucket_document_delete, true, false },
    { S3_OPERATION_LIST_BUCKET_ANALYTICS, bucket_document_list, true, false },
    { S3_OPERATION_PUT_BUCKET_METRICS, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_METRICS, bucket_document_get, true, false },
    { S3_OPERATION_DELETE_BUCKET_METRICS, bucket_document_delete, true, false },
    { S3_OPERATION_LIST_BUCKET_METRICS, bucket_document_list, true, false },
    { S3_OPERATION_PUT_BUCKET_INVENTORY, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_INVENTORY, bucket_document_get, true, false },
    { S3_OPERATION_DELETE_BUCKET_INVENTORY, bucket_document_delete, true, false },
    { S3_OPERATION_LIST_BUCKET_INVENTORY, bucket_document_list, true, false },
    { S3_OPERATION_PUT_BUCKET_INTELLIGENT_TIERING, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_INTELLIGENT_TIERING, bucket_document_get, true, false },
    { S3_OPERATION_DELETE_BUCKET_INTELLIGENT_TIERING, bucket_document_delete, true, false },
    { S3_OPERATION_LIST_BUCKET_INTELLIGENT_TIERING, bucket_document_list, true, false },
    { S3_OPERATION_PUT_BUCKET_DEFAULT_STORAGE_CLASS, bucket_document_put, true, true },
    { S3_OPERATION_GET_BUCKET_DEFAULT_STORAGE_CLASS, bucket_document_get, true, false },
    { S3_OPERATION_UPDATE_OBJECT_ENCRYPTION, object_encryption_update, true, true },
    { S3_OPERATION_RESTORE_OBJECT, object_restore, true, true },
    { S3_OPERATION_PUT_OBJECT_TAGGING, object_tagging_put, true, true },
    { S3_OPERATION_GET_OBJECT_TAGGING, object_tagging, true, false },
    { S3_OPERATION_DELETE_OBJECT_TAGGING, object_tagging_delete, true, false },
    { S3_OPERATION_PUT_OBJECT_LOCK_CONFIGURATION, bucket_lock_put, true, true },
    { S3_OPERATION_GET_OBJECT_LOCK_CONFIGURATION, bucket_lock, true, false },
    { S3_OPERATION_PUT_OBJECT_RETENTION, object_retention_put, true, true },
    { S3_OPERATION_GET_OBJECT_RETENTION, object_retention, true, false },
    { S3_OPERATION_PUT_OBJECT_LEGAL_HOLD, object_legal_hold_put, true, true },
    { S3_OPERATION_GET_OBJECT_LEGAL_HOLD, object_legal_hold, true, false },
    { S3_OPERATION_LIST_OBJECT_ANNOTATIONS, annotations_list, true, false },
    { S3_OPERATION_GET_OBJECT_ANNOTATION, annotation_get, true, false },
    { S3_OPERATION_GET_BUCKET_METADATA_CONFIGURATION, metadata_tables_get, true, false },
    { S3_OPERATION_GET_BUCKET_METADATA_TABLE, metadata_tables_get, true, false },
    { S3_OPERATION_LIST_DIRECTORY_BUCKETS, directory_buckets_list, false, false },
};

/* NULL: no handler, 501. */
static const struct handler *handler_find(const struct s3_request *request)
{
    const struct handler *found = replica_sealed_handler(request);
    for (size_t i = 0; found == NULL && i < sizeof(handlers) / sizeof(handlers[0]); i++) {
        found = handlers[i].operation == request->operation ? &handlers[i] : NULL;
    }
    return found;
}

static void on_closed(struct http_request *http)
{
    struct request *r = http->user;
    r->gone = true; /* what is pending comes back with CANCELED or ends by itself */
}

/* The header array of HTTP as that of the S3 layer, which knows nothing of HTTP. */
static const struct s3_header *headers_view(struct http_request *http)
{
    size_t room = http->header_count > 0 ? http->header_count : 1;
    struct s3_header *headers = arena_alloc(&http->arena, room * sizeof(*headers));
    ASSERT(headers != NULL); /* HTTP_HEADERS_MAX of them in a fresh arena */
    for (size_t i = 0; i < http->header_count; i++) {
        headers[i] = (struct s3_header){ http->headers[i].name, http->headers[i].value };
    }
    return headers;
}

struct request *dispatch_begin(struct gateway *gateway, struct http_request *http)
{
    struct request *r = arena_zalloc(&http->arena, sizeof(*r));
    ASSERT(r != NULL);
    r->gateway = gateway;
    r->http = http;
    r->arena = &http->arena;
    r->executor = http->executor;
    r->started_ns = http->started_ns;
    r->wall_ms = env_wall_ms(gateway->config.env);
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    arena_init(&r->scratch, REQUEST_SCRATCH_BYTES);
    gateway_make_ids(gateway, r->id, r->host_id);
    r->s3 = (struct s3_request){
        .method = http->method,
        .target = http->target,
        .headers = headers_view(http),
        .header_count = http->header_count,
        .is_tls = http->is_tls,
    };
    proxy_headers_apply(&gateway->config.proxies, http);
    request_gate_init(r);
    request_span_begin(r);
    http->user = r;
    http->on_closed = on_closed;
    (void)atomic_fetch_add(&gateway->active, 1);
    return r;
}

/* Refused by the parser, and not in a way that still has to be authenticated. */
static bool parse_is_final(const struct request *r)
{
    enum s3_error code = r->parsed;
    return r->s3.is_nonsense || (code != S3_ERROR_NONE && code != S3_ERROR_NOT_IMPLEMENTED && code != S3_ERROR_METHOD_NOT_ALLOWED);
}

static bool reads_stored_bytes(enum s3_operation operation)
{
    return operation == S3_OPERATION_GET_OBJECT || operation == S3_OPERATION_HEAD_OBJECT || operation == S3_OPERATION_GET_PART ||
           operation == S3_OPERATION_COPY_OBJECT || operation == S3_OPERATION_UPLOAD_PART_COPY || operation == S3_OPERATION_RENAME_OBJECT ||
           operation == S3_OPERATION_GET_BUCKET_ARCHIVE;
}

static bool is_listing(enum s3_operation operation)
{
    return operation == S3_OPERATION_LIST_OBJECTS || operation == S3_OPERATION_LIST_OBJECTS_V2 ||
           operation == S3_OPERATION_LIST_OBJECT_VERSIONS;
}

/* Those ahead of it may each have waited for a metadata service that is down. */
static void on_listing_turn(struct task *task)
{
    struct request *r = container_of(task, struct request, listing_turn.task);
    request_resume(r);
    const uint64_t waited_ns = env_now_ns(request_config(r)->env) - r->http->started_ns;
    const bool has_left = request_gone(r) || (waited_ns > HALF_CLOSED_NS_MAX && http_client_has_ended(r->http));
    if (has_left || waited_ns > LISTING_WAIT_NS_MAX) {
        request_fail_with(r, S3_ERROR_SLOW_DOWN,
                          "Please reduce your request rate: this listing waited 10 seconds behind the account's others.");
        return;
    }
    handler_find(&r->s3)->start(r);
}

static bool listing_waits(struct request *r)
{
    r->listing_turn = (struct listing_turn){ .task.run = on_listing_turn, .executor = r->executor };
    return !listing_turn_take(r->gateway->listings, &r->listing_turn, request_share_account(r), r->http->started_ns);
}

static bool changes_document(const struct handler *handler)
{
    return handler->start == bucket_document_put || handler->start == bucket_document_delete || handler->start == bucket_policy_put ||
           handler->start == bucket_policy_delete || handler->start == bucket_replication_delete;
}

static void handler_run(struct request *r)
{
    int64_t body_bytes = auth_payload_is_chunked(r->auth.payload) ? (int64_t)r->auth.decoded_bytes : r->http->content_length;
    unsigned ignored = 0;
    bool known = s3_known_names_check(&r->s3, request_config(r)->ignored_headers, &ignored, &r->err) == S3_ERROR_NONE;
    if (ignored > 0) {
        (void)atomic_fetch_add(&r->gateway->ignored_headers, ignored); /* the old value is not needed */
    }
    if (!known || s3_http_headers_check(&r->s3, body_bytes, &r->err) != S3_ERROR_NONE ||
        (request_config(r)->answers_as_minio && minio_extensions_check(&r->s3, &r->err) != S3_ERROR_NONE) ||
        request_revision_check(r, r->s3.key.len == 0 && changes_document(handler_find(&r->s3))) != S3_ERROR_NONE) {
        request_fail(r);
    } else if (!gateway_knows_transforms(r->gateway, r->http) && reads_stored_bytes(r->s3.operation)) {
        request_transforms_ask(r, handler_find(&r->s3)->start);
    } else if (is_listing(r->s3.operation) && listing_waits(r)) {
        request_hold(r);
    } else {
        handler_find(&r->s3)->start(r);
    }
}

/* HeadBucket and listings say where the bucket is, whoever asks: clients find their endpoint by it. */
static void region_header(struct request *r)
{
    struct slice region = r->bucket.region.len > 0 ? r->bucket.region : request_config(r)->s3.region;
    if (r->s3.operation == S3_OPERATION_HEAD_BUCKET || r->s3.operation == S3_OPERATION_LIST_OBJECTS ||
        r->s3.operation == S3_OPERATION_LIST_OBJECTS_V2) {
        bool fits = request_header(r, "x-amz-bucket-region", region);
        ASSERT(fits); /* it came from the configuration */
    }
}

static void bucket_looked_up(struct request *r)
{
    const struct request_call *call = r->calls;
    if (!foresight_is_whole(r) || request_call_failed(r, call)) {
        return;
    }
    if (call->op.buckets.count == 0) {
        request_fail_outcome(r, META_NO_BUCKET);
        return;
    }
    r->bucket = call->op.buckets.buckets[0]; /* its slices live as long as the request */
    region_header(r);
    if (access_expected_owner(r, "x-amz-expected-bucket-owner", r->bucket.owner) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    access_operation(r, r->access_next);
}

void request_bucket(struct request *r, request_step *next)
{
    struct meta_query query = { .type = META_QRY_BUCKET, .bucket = r->s3.bucket, .part_number = META_BUCKET_WITHOUT_COUNTERS };
    r->access_next = next;
    foresight_ask(r, bucket_looked_up);
    (void)request_query(r, &query, bucket_looked_up); /* found again as r->calls */
}

static void document_arrived(struct request *r)
{
    if (r->err.code != S3_ERROR_NONE) {
        request_fail(r);
    } else {
        request_bucket(r, r->access_next);
    }
}

void request_bucket_document(struct request *r, request_step *next)
{
    r->access_next = next; /* nothing is authorised while the body runs */
    upload_body_run(r, NULL, document_arrived);
}

static void handler_start(struct request *r, const struct handler *handler)
{
    if (handler->wants_bucket) {
        request_bucket(r, handler_run);
    } else if (r->s3.bucket.len == 0 || r->s3.operation == S3_OPERATION_CREATE_BUCKET ||
               s3_operation_row(r->s3.operation)->resource == S3_RESOURCE_ACCOUNT) {
        access_operation(r, handler_run);
    } else {
        handler_run(r); /* it asks for the object first, and authorises then */
    }
}

/* Of GET, HEAD and DELETE a body means nothing (S3-SURFACE E2): some HTTP libraries and proxies send one with every request. */
static bool ignores_body(const struct request *r)
{
    return slice_equal_str(r->s3.method, "GET") || slice_equal_str(r->s3.method, "HEAD") || slice_equal_str(r->s3.method, "DELETE");
}

/* Of a body that must be none, or that is dropped: its end, or what it should not have. */
static void on_no_body(void *data, struct http_request *http, const struct http_piece *piece)
{
    struct request *r = data;
    bool is_ignored = ignores_body(r);
    r->body.seen_bytes += piece->data.len;
    if (piece->code == ERRC_OK && is_ignored && !piece->is_end && r->body.seen_bytes <= IGNORED_BYTES_MAX) {
        http_body_read(http, on_no_body, r);
        return;
    }
    request_resume(r);
    if (piece->code != ERRC_OK) {
        request_fail_with(r, piece->code == ERRC_TIMEOUT ? S3_ERROR_REQUEST_TIMEOUT : S3_ERROR_INCOMPLETE_BODY, NULL);
    } else {
        ASSERT(piece->data.len > 0 || piece->is_end);
        r->body_error = piece->data.len > 0 && !is_ignored ? S3_ERROR_UNEXPECTED_CONTENT : S3_ERROR_NONE;
        handler_start(r, handler_find(&r->s3));
    }
}

/* The operation has no body: none may be there, or be promised. Who may not ask at all is told that first. */
static void bodyless_start(struct request *r, const struct handler *handler)
{
    bool is_ignored = ignores_body(r);
    bool promised = auth_payload_is_chunked(r->auth.payload) && r->auth.decoded_bytes > 0;
    if (!is_ignored && (r->http->content_length > 0 || promised)) {
        r->body_error = S3_ERROR_UNEXPECTED_CONTENT;
    } else if (!is_ignored) {
        r->body_error = upload_body_check_empty(r);
    }
    bool is_short = r->http->content_length != 0 && r->http->content_length <= IGNORED_BYTES_MAX;
    if (is_short && r->body_error == S3_ERROR_NONE) {
        request_hold(r);
        http_body_deadline(r->http, DOCUMENT_MS);
        http_body_read(r->http, on_no_body, r); /* to its end, so that the connection can go on */
    } else {
        handler_start(r, handler);
    }
}

static void operation_start(struct request *r)
{
    const struct handler *handler = handler_find(&r->s3);
    const bool is_read = slice_equal_str(r->s3.method, "GET") || slice_equal_str(r->s3.method, "HEAD");
    if (!is_read && acl_grantees_await(r, operation_start)) {
        return;
    }
    if (handler->takes_body && !is_read) {
        handler_start(r, handler);
    } else {
        bodyless_start(r, handler);
    }
}

/* MinIO takes an empty storage class for none. The signature has been checked by now. */
static void empty_class_drop(struct request *r)
{
    struct slice class;
    if (!s3_header_get(&r->s3, "x-amz-storage-class", &class) || class.len > 0) {
        return;
    }
    struct s3_header *kept = request_zalloc(r, r->s3.header_count * sizeof(*kept));
    size_t count = 0;
    for (size_t i = 0; i < r->s3.header_count; i++) {
        if (!s3_name_equal(r->s3.headers[i].name, "x-amz-storage-class")) {
            kept[count++] = r->s3.headers[i];
        }
    }
    r->as_signed = memcpy(request_zalloc(r, sizeof(r->s3)), &r->s3, sizeof(r->s3));
    r->s3.headers = kept;
    r->s3.header_count = count;
}

static void request_normalize(struct request *r)
{
    if (request_config(r)->answers_as_minio) {
        empty_class_drop(r);
    }
    key_slashes_then(r, operation_start);
}

static void authenticated(struct request *r)
{
    const struct handler *handler = handler_find(&r->s3);
    if (r->auth.principal->kind == PRINCIPAL_ANONYMOUS && s3_route_is_control(&r->s3)) { /* nothing there is ever public */
        request_fail_with(r, S3_ERROR_MISSING_AUTHENTICATION_TOKEN, NULL);
        return;
    }
    if (request_config(r)->is_minio_exact && r->auth.principal->has_disabled_group) {
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, "One of the user's groups is disabled.");
        return;
    }
    if (handler != NULL && r->parsed != S3_ERROR_METHOD_NOT_ALLOWED) {
        cors_then(r, request_normalize);
        return;
    }
    if (r->auth.principal->kind == PRINCIPAL_ANONYMOUS) { /* a stranger does not learn what is offered */
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, NULL);
        return;
    }
    r->err = r->parse_error;
    if (r->parsed == S3_ERROR_METHOD_NOT_ALLOWED) {
        request_header_str(r, "Allow", s3_route_allowed(&r->s3));
    }
    if (r->parsed == S3_ERROR_NONE) {
        (void)s3_fail(&r->err, S3_ERROR_NOT_IMPLEMENTED, NULL); /* returns the code that was given */
    }
    cors_then(r, request_fail);
}

bool dispatch_overloaded(struct request *r)
{
    if (request_config(r)->is_unadmitted != NULL && atomic_load(request_config(r)->is_unadmitted)) {
        request_fail_with(r, S3_ERROR_SERVICE_UNAVAILABLE,
                          "The cluster has not admitted this gateway. It is starting, or is a copy of another.");
        return true;
    }
    struct overload *overload = &r->gateway->overload[r->http->loop_index];
    struct slice method = r->s3.method;
    bool reads = slice_equal_str(method, "GET") || slice_equal_str(method, "HEAD") || slice_equal_str(method, "OPTIONS");
    const bool was_refusing[OVERLOAD_KINDS] = { overload->queues[OVERLOAD_QUERIES].refusing, overload->queues[OVERLOAD_COMMANDS].refusing };
    enum overload_kind full = overload_take(overload, !reads, r->http->started_ns);
    if (full == OVERLOAD_KINDS) {
        return false;
    }
    (void)atomic_fetch_add(&r->gateway->refused, 1); /* the old value is not needed */
    if (!was_refusing[full]) {
        gateway_overload_changed(r->gateway, r->http->loop_index, full);
    }
    request_fail_with(r, S3_ERROR_SLOW_DOWN, NULL);
    return true;
}

void dispatch_request(void *data, struct http_request *http)
{
    struct gateway *gateway = data;
    struct request *r = dispatch_begin(gateway, http);
    r->parse_error = (struct s3_error_info)S3_ERROR_INFO_INIT;
    r->parsed = s3_request_parse(&r->s3, &gateway->config.s3, r->arena, &r->parse_error);
    if (parse_is_final(r)) {
        r->err = r->parse_error;
        if (r->s3.is_nonsense) {
            request_header_str(r, "Allow", s3_route_allowed(&r->s3));
        }
        request_fail(r);
        return;
    }
    if (dispatch_overloaded(r)) {
        return;
    }
    if (r->s3.operation == S3_OPERATION_PREFLIGHT) {
        cors_preflight(r);
        return;
    }
    ASSERT(http->loop_index <= gateway->config.loop_count);
    request_authenticate(r, authenticated);
}

static enum s3_error bad_kind_error(enum http_bad_kind kind, const char **ret_message)
{
    switch (kind) {
    case HTTP_BAD_SYNTAX: *ret_message = "The request is malformed or its framing is ambiguous."; return S3_ERROR_BAD_REQUEST;
    case HTTP_BAD_HEAD_TOO_LARGE: return S3_ERROR_REQUEST_HEADER_SECTION_TOO_LARGE;
    case HTTP_BAD_VERSION:
        *ret_message = "Only HTTP/1.0 and HTTP/1.1 are supported.";
        return S3_ERROR_BAD_REQUEST;
    case HTTP_BAD_HEAD_TIMEOUT: return S3_ERROR_REQUEST_TIMEOUT;
    case HTTP_BAD_OVERLOADED: return S3_ERROR_SLOW_DOWN;
    }
    return S3_ERROR_BAD_REQUEST;
}

/* A head that is no request: it gets its ids and the XML error like any other, and the connection closes. */
void dispatch_bad_request(void *data, enum http_bad_kind kind, const char *peer, struct arena *arena,
                          struct http_bad_reply *reply)
{
    (void)peer; /* the access log names requests only */
    struct gateway *gateway = data;
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    const char *message = NULL;
    enum s3_error code = bad_kind_error(kind, &message);
    (void)s3_fail(&err, code, message); /* returns the code that was given */
    char *id = arena_zalloc(arena, REQUEST_ID_BYTES + 1);
    char *host_id = arena_zalloc(arena, REQUEST_HOST_ID_BYTES + 1);
    struct http_header *headers = arena_zalloc(arena, 3 * sizeof(*headers));
    if (id == NULL || host_id == NULL || headers == NULL) {
        return; /* the preset empty reply */
    }
    gateway_make_ids(gateway, id, host_id);
    struct enc out = ENC_INIT;
    error_document(&out, &err, SLICE_EMPTY, id, host_id);
    headers[0] = (struct http_header){ slice_str("x-amz-request-id"), slice_str(id) };
    headers[1] = (struct http_header){ slice_str("x-amz-id-2"), slice_str(host_id) };
    headers[2] = (struct http_header){ slice_str("Content-Type"), slice_str("application/xml") };
    reply->body = arena_copy(arena, enc_slice(&out));
    reply->headers = headers;
    reply->header_count = reply->body.data != NULL ? 3 : 2;
    reply->body.len = reply->body.data != NULL ? reply->body.len : 0;
    enc_free(&out);
}
