#include "gateway/request/handler_request.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/access/acl.h"
#include "gateway/keys/tag_seal.h"
#include "gateway/request/access/request_accounts.h"
#include "gateway/request/foresight.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/object/edge_read.h"
#include "gateway/request/object/replica_request.h"
#include "gateway/request/request_end.h"
#include "gateway/request/request_migration.h"
#include "gateway/s3/s3_etag.h"
#include "gateway/s3/s3_range.h"
#include "gateway/s3/s3_time.h"

#include <inttypes.h>
#include <stdio.h>

#define REPLY_HEADERS_FIRST 32

const struct gateway_config *request_config(const struct request *r)
{
    return &r->gateway->config;
}

const struct block_cipher *request_cipher(const struct request *r)
{
    return r->gateway->cipher;
}

struct data_store *request_store(const struct request *r)
{
    return r->gateway->config.store;
}

void *request_try_zalloc(struct request *r, size_t bytes)
{
    return arena_zalloc(&r->scratch, bytes);
}

void *request_zalloc(struct request *r, size_t bytes)
{
    void *memory = arena_zalloc(&r->scratch, bytes);
    ASSERT(memory != NULL);
    return memory;
}

/* ---- waiting ---- */

void request_hold(struct request *r)
{
    r->pending++;
}

void request_resume(struct request *r)
{
    ASSERT(r->pending > 0);
    r->pending--;
}

static struct overload *request_overload(const struct request *r)
{
    return &r->gateway->overload[r->http->loop_index];
}

static void call_measure(struct request *r, const struct request_call *call)
{
    enum overload_kind kind = call->op.kind == 0 ? OVERLOAD_COMMANDS : OVERLOAD_QUERIES;
    if (call->asked_ns == 0) {
        return;
    }
    if (call->op.status == ERRC_LIMIT) {
        overload_turned_away(request_overload(r), kind);
    } else if (overload_answered(request_overload(r), kind, call->asked_ns, env_now_ns(r->gateway->config.env))) {
        gateway_overload_changed(r->gateway, r->http->loop_index, kind);
    }
}

/* No handler sees sealed tags: one that took them for none would miss a Deny. */
static void call_tags_open(struct request *r, struct meta_op *op)
{
    struct slice *tags = op->kind == META_QRY_OBJECT || op->kind == META_QRY_PART  ? &op->object.attributes.tags
                         : op->kind == META_QRY_UPLOAD && op->uploads.count == 1 ? &op->uploads.uploads[0].attributes.tags
                                                                                   : NULL;
    container_of(op, struct request_call, op)->stored_tags = tags != NULL ? *tags : SLICE_EMPTY;
    enum errc rc = tags != NULL ? tags_open(request_store(r)->keys, &r->scratch, tags) : ERRC_OK;
    if (rc != ERRC_OK) {
        op->status = error_set(&op->error, rc, "the tags of an object cannot be decrypted");
    }
}

static void call_done(struct meta_op *op)
{
    struct request_call *call = op->data;
    struct request *r = call->request;
    call_measure(r, call);
    call->asked_ns = 0; /* the op may complete again, and a wait for the source is no sign of overload */
    if (op->kind == 0 && request_migration_recommits(r, op)) {
        return;
    }
    call->pending = false;
    if (op->kind == 0) {
        edge_read_changed(r);
    } else if (op->status == ERRC_OK && op->kind == META_QRY_OBJECT && op->object.outcome == META_MIGRATING) {
        op->status = error_set(&op->error, ERRC_UNAVAILABLE, MIGRATION_PREPARING_TEXT); /* no handler may take it for an absence */
    } else if (op->status == ERRC_OK) {
        call_tags_open(r, op);
    }
    request_resume(r);
    call->next(r);
}

static void call_again(struct task *task)
{
    call_done(&container_of(task, struct request_call, again)->op);
}

static void call_begin(struct request *r, struct request_call *call, request_step *next)
{
    call->request = r;
    call->next = next;
    call->older = r->calls;
    call->pending = true;
    call->asked_ns = 0;
    r->calls = call;
    request_hold(r);
}

static struct request_call *call_new(struct request *r, enum overload_kind kind, request_step *next)
{
    struct request_call *call = request_zalloc(r, sizeof(*call));
    call_begin(r, call, next);
    if (!r->asked[kind]) {
        r->asked[kind] = true;
        call->asked_ns = env_now_ns(r->gateway->config.env);
        overload_asked(request_overload(r), kind);
    }
    meta_op_init(&call->op, r->executor, &r->scratch, call_done, call);
    call->op.span = &r->span;
    return call;
}

struct request_call *request_query(struct request *r, const struct meta_query *query, request_step *next)
{
    struct request_call *call = foresight_take(r, query);
    if (call != NULL) {
        call_begin(r, call, next);
        call->again.run = call_again;
        executor_post(r->executor, &call->again);
        return call;
    }
    call = call_new(r, OVERLOAD_QUERIES, next);
    request_migration_read(r, &call->op, query);
    return call;
}

static struct meta_origin origin_of(const struct request *r)
{
    const struct principal *principal = r->auth.principal;
    enum s3_operation operation = r->s3.operation;
    bool copies = operation == S3_OPERATION_COPY_OBJECT || operation == S3_OPERATION_UPLOAD_PART_COPY;
    return (struct meta_origin){
        .given = true,
        .way = copies                                  ? META_WAY_COPY
               : operation == S3_OPERATION_POST_OBJECT ? META_WAY_FORM
                                                       : META_WAY_PLAIN,
        .principal = principal_short_text(principal),
        .address = http_client_address(r->http),
        .request_id = slice_str(r->id),
        .host_id = slice_str(r->host_id),
    };
}

void request_command_send(struct request *r, struct meta_op *op, const struct meta_command *command)
{
    bool has_journal = (r->bucket.documents & META_DOC_BIT(META_DOC_JOURNAL)) != 0;
    if (!has_journal && r->replica == NULL) {
        meta_propose(request_store(r)->meta, op, command);
        return;
    }
    struct meta_command signed_by = *command;
    signed_by.origin = has_journal ? origin_of(r) : command->origin;
    signed_by.replica = r->replica != NULL ? r->replica->replica : command->replica;
    meta_propose(request_store(r)->meta, op, &signed_by);
}

struct request_call *request_propose(struct request *r, const struct meta_command *command, request_step *next)
{
    struct request_call *call = call_new(r, OVERLOAD_COMMANDS, next);
    request_command_send(r, &call->op, command);
    return call;
}

bool request_call_failed(struct request *r, const struct request_call *call)
{
    ASSERT(!call->pending);
    if (call->op.status == ERRC_OK) {
        return false;
    }
    request_fail_errc(r, request_call_unheard(call) ? ERRC_UNSUPPORTED : call->op.status, &call->op.error);
    return true;
}

bool request_call_unheard(const struct request_call *call)
{
    return call->op.status == ERRC_UNSUPPORTED || call->op.status == ERRC_FORMAT;
}

void request_level_ask(struct request *r, request_step *next)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(META_SETTING_LEVEL) };
    (void)request_query(r, &query, next); /* found again as r->calls */
}

bool request_level_reached(struct request *r, unsigned level)
{
    if (request_call_failed(r, r->calls)) {
        return false;
    }
    struct dec value = dec_of(r->calls->op.setting.value);
    if (r->calls->op.setting.outcome == META_OK && dec_uint32(&value) >= level) {
        return true;
    }
    request_fail_with(r, S3_ERROR_NOT_IMPLEMENTED, "This configuration is available once every process of the cluster has been upgraded.");
    return false;
}

bool request_change_taken(struct request *r)
{
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return false;
    }
    if (call->op.result.outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)call->op.result.outcome);
        return false;
    }
    return true;
}

void request_call_release(struct request *r, struct request_call *call)
{
    ASSERT(r->calls == call);
    ASSERT(!call->pending);
    meta_op_release(&call->op);
    r->calls = call->older;
}

/* ---- headers of the answer ---- */

static bool header_value_fits(struct slice value)
{
    for (size_t i = 0; i < value.len; i++) {
        uint8_t c = value.data[i];
        if (c == 0x7f || (c < 0x20 && c != '\t')) {
            return false;
        }
    }
    return true;
}

static bool header_name_fits(struct slice name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (name.data[i] <= ' ' || name.data[i] >= 0x7f || name.data[i] == ':') {
            return false;
        }
    }
    return name.len > 0;
}

static void headers_grow(struct request *r)
{
    size_t capacity = r->header_capacity == 0 ? REPLY_HEADERS_FIRST : 2 * r->header_capacity;
    struct http_header *headers = request_zalloc(r, capacity * sizeof(*headers));
    if (r->header_count > 0) {
        memcpy(headers, r->headers, r->header_count * sizeof(*headers));
    }
    r->headers = headers;
    r->header_capacity = capacity;
}

static struct slice header_copy(struct request *r, struct slice text)
{
    struct slice copy = arena_copy(&r->scratch, text);
    ASSERT(IMPLIES(copy.len > 0, copy.data != NULL));
    return copy;
}

/* name: static, or in scratch. */
static bool header_add(struct request *r, struct slice name, struct slice value)
{
    if (!header_value_fits(value)) {
        return false;
    }
    if (r->header_count == r->header_capacity) {
        headers_grow(r);
    }
    r->headers[r->header_count++] = (struct http_header){ name, header_copy(r, value) };
    return true;
}

bool request_header(struct request *r, const char *name, struct slice value)
{
    return header_add(r, slice_str(name), value);
}

bool request_header_named(struct request *r, struct slice name, struct slice value)
{
    return header_name_fits(name) && header_add(r, header_copy(r, name), value);
}

void request_header_str(struct request *r, const char *name, const char *value)
{
    bool fits = request_header(r, name, slice_str(value));
    ASSERT(fits);
}

void request_header_u64(struct request *r, const char *name, uint64_t value)
{
    char text[24];
    (void)snprintf(text, sizeof(text), "%" PRIu64, value); /* 20 digits at most */
    request_header_str(r, name, text);
}

void request_header_etag(struct request *r, struct slice bare_etag)
{
    char text[ETAG_BYTES_MAX + 3];
    ASSERT(bare_etag.len <= ETAG_BYTES_MAX);
    text[0] = '"';
    memcpy(text + 1, bare_etag.data, bare_etag.len);
    text[bare_etag.len + 1] = '"';
    bool fits = request_header(r, "ETag", slice_of(text, bare_etag.len + 2));
    ASSERT(fits);
}

void request_header_time(struct request *r, const char *name, uint64_t wall_ms)
{
    char text[S3_TIME_HTTP_BYTES];
    s3_time_http(wall_ms, text);
    request_header_str(r, name, text);
}

void request_header_version(struct request *r, const char *name, const struct meta_row *row)
{
    char text[VERSION_ID_TEXT_BYTES];
    version_id_of_row(r->gateway->cipher, row, text);
    request_header_str(r, name, text);
}

void request_header_checksum(struct request *r, const struct checksum_value *value)
{
    if (value->kind == CHECKSUM_NONE) {
        return;
    }
    char text[CHECKSUM_TEXT_BYTES];
    (void)checksum_format(value, text); /* the length is not needed */
    request_header_str(r, checksum_header(value->kind), text);
    request_header_str(r, "x-amz-checksum-type", checksum_type_name(value->type));
}

struct s3_owner request_owner(struct request *r, struct slice canonical_id)
{
    const struct slice id = canonical_id.len > 0 ? canonical_id : r->bucket.owner;
    if (slice_equal_str(id, r->gateway->canonical_id)) {
        return (struct s3_owner){ .id = id, .display_name = r->gateway->config.display_name };
    }
    const struct principal *found = r->auth.principal;
    if (found == NULL || !slice_equal(found->account.canonical_id, id)) {
        found = request_account(r, ACCOUNT_BY_CANONICAL_ID, id);
    }
    return (struct s3_owner){ .id = id, .display_name = found != NULL ? found->account.display_name : SLICE_EMPTY };
}

bool request_wants_opaque_etag(const struct request *r)
{
    return (r->bucket.documents & META_DOC_BIT(META_DOC_OPAQUE_ETAGS)) != 0;
}

void request_opaque_etag(const struct request *r, uint8_t ret_bytes[MD5_BYTES])
{
    env_random(r->gateway->config.env, ret_bytes, MD5_BYTES);
    s3_etag_make_opaque(ret_bytes);
}

struct slice request_version_text(struct request *r, const struct meta_row *row)
{
    char *text = request_zalloc(r, VERSION_ID_TEXT_BYTES);
    version_id_of_row(r->gateway->cipher, row, text);
    return slice_str(text);
}

/* ---- checksums of records ---- */

enum checksum_type checksum_type_from_meta(uint8_t algorithm, uint8_t type)
{
    if (algorithm == CHECKSUM_NONE) {
        return CHECKSUM_TYPE_NONE;
    }
    return type == 0 ? CHECKSUM_FULL_OBJECT : CHECKSUM_COMPOSITE;
}

void checksum_from_meta(const struct meta_checksum *in, struct checksum_value *ret)
{
    *ret = (struct checksum_value){ .kind = CHECKSUM_NONE };
    if (in->algorithm == CHECKSUM_NONE || in->algorithm >= CHECKSUM_KIND_COUNT ||
        in->value.len != checksum_bytes((enum checksum_kind)in->algorithm)) {
        return; /* an algorithm that only a newer gateway knows is left out */
    }
    ret->kind = (enum checksum_kind)in->algorithm;
    ret->type = checksum_type_from_meta(in->algorithm, in->type);
    ret->part_count = ret->type == CHECKSUM_COMPOSITE ? in->parts : 0;
    memcpy(ret->bytes, in->value.data, in->value.len);
}

struct meta_checksum checksum_to_meta(const struct checksum_value *in)
{
    if (in->kind == CHECKSUM_NONE) {
        return (struct meta_checksum){ .algorithm = 0 };
    }
    return (struct meta_checksum){
        .algorithm = (uint8_t)in->kind,
        .type = in->type == CHECKSUM_COMPOSITE,
        .parts = (uint16_t)in->part_count,
        .value = slice_of(in->bytes, checksum_bytes(in->kind)),
    };
}

struct slice request_share_account(const struct request *r)
{
    const struct principal *caller = r->auth.principal;
    if (caller != NULL && caller->kind != PRINCIPAL_ANONYMOUS) {
        return caller->account.canonical_id;
    }
    return r->bucket.owner.len > 0 ? slice_skip(r->bucket.owner, 1) : SLICE_EMPTY; /* a name of their own: they must not delay the owner */
}
