/*
 *   body read and verified -> unpacked and parsed on a worker -> a PutObject subrequest for each entry -> answered
 *
 * The archive is held in memory, because nothing may be stored before its signature and all of its entries are checked.
 */
#include "gateway/handlers/snowball_put.h"

#include "common/base/gzip.h"
#include "gateway/request/access/acl_request.h"
#include "gateway/request/operations.h"
#include "gateway/request/subrequest.h"
#include "gateway/s3/minio_extensions.h"
#include "gateway/s3/s3_etag.h"
#include "gateway/s3/snowball_archive.h"

#define ARCHIVE_BYTES_MAX (memory_pool_limits(POOL_SNOWBALLS).bytes / 4) /* an account's share holds it both compressed and unpacked */
#define BODY_MS_MAX       600000

struct snowball {
    struct enc body, unpacked;
    struct snowball_archive archive;
    size_t unpaid_bytes;
    struct subrequest_batch batch;
};

/* ---- memory ---- */

/* False: r->err is set. */
static bool bytes_hold(struct request *r, struct enc *buffer, struct slice bytes)
{
    if (buffer->len + bytes.len > ARCHIVE_BYTES_MAX) {
        (void)s3_fail(&r->err, S3_ERROR_ENTITY_TOO_LARGE,
                      "The unpacked archive is larger than 128 MiB, or than an eighth of the server's memory.");
        return false;
    }
    const struct snowball *snowball = r->state;
    if (!request_memory_hold(r, POOL_SNOWBALLS, snowball->body.len + snowball->unpacked.len + bytes.len)) {
        return false;
    }
    enc_raw(buffer, bytes.data, bytes.len);
    return true;
}

static void snowball_cleanup(struct request *r)
{
    struct snowball *snowball = r->state;
    enc_free(&snowball->body);
    enc_free(&snowball->unpacked);
    snowball_archive_free(&snowball->archive);
}

/* ---- the entries ---- */

static bool entry_plan(struct request *r, size_t index, struct subrequest_plan *ret)
{
    const struct snowball *snowball = r->state;
    const struct snowball_entry entry = snowball_archive_entry(&snowball->archive, index);
    *ret = (struct subrequest_plan){ .operation = S3_OPERATION_PUT_OBJECT, .key = entry.key, .body = entry.bytes };
    return true;
}

static bool header_is_inherited(struct slice name)
{
    static const char *const of_archive[] = { "content-",       "x-amz-checksum-", "x-amz-sdk-checksum-", "x-amz-trailer",
                                              "x-amz-decoded-", SNOWBALL_HEADER,   SNOWBALL_OPTION_PREFIX };
    for (size_t i = 0; i < sizeof(of_archive) / sizeof(of_archive[0]); i++) {
        if (s3_name_starts(name, of_archive[i])) {
            return false;
        }
    }
    return true;
}

static void entry_start(struct request *r)
{
    if (!acl_grantees_await(r, entry_start)) {
        request_bucket(r, object_put);
    }
}

static bool failure_is_ignored(struct request *r)
{
    return r->status < 500 && minio_extensions_is_on(&r->parent->s3, SNOWBALL_OPTION_PREFIX "ignore-errors");
}

static void on_stored(struct request *r)
{
    char etag[S3_ETAG_BYTES];
    s3_etag_single(r->body.md5, etag);
    request_header_etag(r, slice_str(etag));
    request_header_checksum(r, &r->body.checksum);
    request_reply_empty(r, 200);
}

/* ---- the archive ---- */

/* Compression must not be a way around the caller's upload rate. */
static void growth_pay(void *data)
{
    static const struct subrequest_steps steps = { entry_plan, header_is_inherited, entry_start, failure_is_ignored, on_stored };
    struct request *r = data;
    struct snowball *snowball = r->state;
    while (snowball->unpaid_bytes > 0 && !request_memory_is_overdue(r)) { /* the batch fails then */
        const size_t paid_bytes = request_rate_allow(r, snowball->unpaid_bytes, growth_pay, r);
        if (paid_bytes == 0) {
            return;
        }
        snowball->unpaid_bytes -= paid_bytes;
    }
    request_resume(r);
    subrequest_batch_run(&snowball->batch, r, &steps, snowball->archive.count, UINT64_MAX);
}

static void on_parsed(struct request *r)
{
    struct snowball *snowball = r->state;
    snowball->unpaid_bytes = snowball->unpacked.len > snowball->body.len ? snowball->unpacked.len - snowball->body.len : 0;
    request_hold(r);
    growth_pay(r);
}

static bool unpacked_take(void *data, struct slice bytes)
{
    struct request *r = data;
    struct snowball *snowball = r->state;
    return bytes_hold(r, &snowball->unpacked, bytes);
}

/* On a worker thread. The result is in r->err. */
static void body_parse(struct request *r)
{
    struct snowball *snowball = r->state;
    const struct slice body = enc_slice(&snowball->body);
    const bool is_gzip = slice_starts(body, slice_str("\x1f\x8b"));
    struct snowball_options options = { .ignores_directories = minio_extensions_is_on(&r->s3, SNOWBALL_OPTION_PREFIX "ignore-dirs"),
                                        .trims_slashes = (r->bucket.documents & META_DOC_BIT(META_DOC_TRIMS_SLASHES)) != 0 };
    (void)s3_value_get(&r->s3, SNOWBALL_OPTION_PREFIX "prefix", &options.prefix); /* absent: empty */
    if (!is_gzip || gzip_unpack(body, unpacked_take, r)) {
        r->err.code = snowball_archive_read(&snowball->archive, is_gzip ? enc_slice(&snowball->unpacked) : body, &options, &r->err);
    } else if (r->err.code == S3_ERROR_NONE) {
        (void)s3_fail(&r->err, S3_ERROR_INVALID_REQUEST, "The gzip stream is damaged or incomplete.");
    }
}

static void on_body(struct request *r)
{
    if (r->err.code != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    request_compute(r, true, body_parse, on_parsed);
}

static size_t body_take(struct request *r, struct slice bytes)
{
    struct snowball *snowball = r->state;
    r->body.sink_is_over = !bytes_hold(r, &snowball->body, bytes);
    return bytes.len;
}

void snowball_put(struct request *r)
{
    r->state = request_zalloc(r, sizeof(struct snowball));
    r->cleanup = snowball_cleanup;
    if (upload_body_prepare(r, ARCHIVE_BYTES_MAX, CHECKSUM_NONE) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    if (request_rate_upload(r)) {
        r->body.sink = body_take;
        upload_body_run(r, NULL, on_body);
        http_body_deadline(r->http, BODY_MS_MAX); /* a slow client holds memory that others need */
    }
}
