#include "gateway/request/object/inner_get.h"

#include "gateway/request/access/request_accounts.h"
#include "gateway/request/object/archive_state.h"
#include "gateway/request/read_events.h"
#include "gateway/request/request_migration.h"
#include "gateway/request/transform_view.h"

#include <stdio.h>

#define WHOLE_OBJECT_BYTES (UINT64_C(1) << 62)

/* ---- entering and leaving ---- */

/* A policy must not see the parameters of the outer operation, such as its prefix. */
static void params_narrow(struct request *r)
{
    struct s3_param *params = request_zalloc(r, (r->s3.param_count + 1) * sizeof(*params));
    size_t count = 0;
    for (size_t i = 0; i < r->s3.param_count; i++) {
        if (s3_name_starts(r->s3.params[i].name, "x-amz-")) {
            params[count++] = r->s3.params[i];
        }
    }
    r->s3.params = params;
    r->s3.param_count = count;
}

static void outer_save(struct request *r, struct outer_request *outer)
{
    *outer =
        (struct outer_request){ r->scratch, r->s3, r->access, r->auth.principal, r->calls, r->held, r->accounts, r->wall_ms, r->status };
    arena_init(&r->scratch, REQUEST_SCRATCH_BYTES);
    r->calls = NULL;
    r->held = NULL;
    r->accounts = NULL;
}

static void outer_restore(struct request *r, const struct outer_request *outer)
{
    r->scratch = outer->scratch;
    r->s3 = outer->s3;
    r->access = outer->access;
    r->auth.principal = outer->principal;
    r->calls = outer->calls;
    r->held = outer->held;
    r->accounts = outer->accounts;
    r->wall_ms = outer->wall_ms;
    r->status = outer->status;
}

static void inner_release(struct request *r, struct inner_get *get)
{
    object_stream_close(&get->stream);
    request_rate_done(r);
    request_seals_done(r);
    access_done(r);
    request_accounts_done(r);
    while (r->calls != NULL) {
        request_call_release(r, r->calls);
    }
    arena_done(&r->scratch);
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    r->cause = NULL;
    r->sent_tags = NULL;
    r->sent_tag_count = 0;
    r->on_failure = NULL;
}

static void inner_record(struct request *r, struct inner_get *get)
{
    if (r->access.object.exists && r->access.bucket.versioning != META_VERSIONING_UNSET) {
        r->access.version_id = request_version_text(r, &r->access.row);
    }
    read_events_note(r);
    r->record_number = ++get->count;
    request_record_tell(r, 0); /* the record of the outer request counts the bytes */
    r->record_number = 0;
}

static void inner_end(struct request *r, enum inner_get_result result)
{
    struct inner_get *get = r->state;
    if (result != INNER_GET_BUSY) {
        inner_record(r, get);
    }
    inner_release(r, get);
    outer_restore(r, &get->outer);
    get->done(r, result);
}

static void on_sent(struct request *r)
{
    inner_end(r, INNER_GET_SENT);
}

static void on_broken(struct request *r)
{
    struct inner_get *get = r->state;
    (void)snprintf(get->reason, sizeof(get->reason), "%s", r->cause != NULL ? r->cause : ""); /* none if the client has left */
    r->cut = true;
    inner_end(r, INNER_GET_BROKEN);
}

/* A failure before the authorization is one of the metadata service, and says nothing about this object. */
static void on_failure(struct request *r)
{
    struct inner_get *get = r->state;
    r->status = s3_error_told_status(&r->err);
    (void)snprintf(get->reason, sizeof(get->reason), "%s%s%s", s3_error_told_code(&r->err), r->err.message != NULL ? ": " : "",
                   r->err.message != NULL ? r->err.message : "");
    if (r->err.code == S3_ERROR_SLOW_DOWN) {
        inner_end(r, INNER_GET_BUSY);
    } else if (r->status >= 500 && !r->access.allowed) {
        on_broken(r);
    } else {
        inner_end(r, INNER_GET_REFUSED);
    }
}

/* ---- the read ---- */

void inner_get_send(struct request *r, struct slice preamble)
{
    struct inner_get *get = r->state;
    const struct meta_row *row = &get->reply.row;
    const struct meta_query more = { .type = META_QRY_EXTENTS,
                                     .bucket_id = r->bucket.id,
                                     .key = r->s3.key,
                                     .has_version = true,
                                     .version = { .seq = row->seq, .nonce = row->nonce } };
    get->section = (struct object_section){ .preamble = preamble, .finish = on_sent, .cut = on_broken };
    if (row->size == 0) {
        on_sent(r);
    } else {
        object_stream_send(&get->stream, &get->reply, &more, &(struct s3_range){ 0, row->size }, NULL);
    }
}

static void on_key_opened(struct request *r)
{
    struct inner_get *get = r->state;
    if (request_seal_unpack(r, &get->stream.seal, &get->reply)) {
        get->opened(r);
    }
}

static void on_found(struct request *r);

static void object_ask(struct request *r)
{
    const struct meta_query query = { .type = META_QRY_OBJECT,
                                      .bucket_id = r->bucket.id,
                                      .key = r->s3.key,
                                      .want_body = true,
                                      .want_data = true,
                                      .range_length = WHOLE_OBJECT_BYTES };
    (void)request_query(r, &query, on_found); /* found again as r->calls */
}

static void on_decided(struct request *r)
{
    struct inner_get *get = r->state;
    if (!r->access.allowed) {
        access_refuse(r, &r->access);
    } else if (get->reply.outcome == META_NOT_ARRIVED) { /* now its source may be asked */
        object_ask(r);
    } else if (request_seal_read(r, &get->stream.seal, false) != S3_ERROR_NONE) {
        request_fail(r);
    } else if (!request_transform_forbids(r, r->s3.bucket, r->bucket.owner, r->s3.key) && !archive_state_forbids(r, &get->reply.row)) {
        request_seal_open(r, &get->stream.seal, get->reply.body.user_metadata, SEAL_BYTES, on_key_opened);
    }
}

static void on_found(struct request *r)
{
    struct inner_get *get = r->state;
    if (request_call_failed(r, r->calls) || (r->access.allowed && request_migration_awaits(r, MIGRATION_DESCRIBE, SLICE_EMPTY, on_found))) {
        return;
    }
    get->reply = r->calls->op.object;
    object_stream_pin_at(&get->stream, get->reply.index);
    access_check_found(&r->access, &get->reply);
    if (r->access.has_object && !r->access.object.exists) {
        request_fail_with(r, S3_ERROR_NO_SUCH_KEY, "The object was deleted after it was listed.");
        return;
    }
    r->access.need_count = access_actions(&r->s3, r->access.needs);
    access_check_run(r, &r->access, on_decided);
}

void inner_get_start(struct request *r, struct slice key, struct principal *caller)
{
    struct inner_get *get = r->state;
    outer_save(r, &get->outer);
    params_narrow(r);
    r->s3.operation = S3_OPERATION_GET_OBJECT;
    r->s3.key = key;
    r->auth.principal = caller;
    r->wall_ms = env_wall_ms(request_config(r)->env);
    r->access = (struct access_check){ .bucket_name = r->s3.bucket, .key = key };
    r->on_failure = on_failure;

    get->stream = (struct object_stream){ .request = r, .section = &get->section };
    object_stream_pin(&get->stream);
    object_ask(r);
}
