/*
 * A version's bytes go as they came: one PutObject, or an upload of the same parts, so that ETag and checksums come out alike. Each body
 * has the sums that were stored with it, and the other side compares them.
 *
 * A part that fails is sent again within its upload. An upload that fails is aborted; one of a process that dies stays there.
 */
#include "common/base/base64.h"
#include "common/base/checksum.h"
#include "common/io/log.h"
#include "gateway/s3/s3_etag.h"
#include "gateway/s3/s3_headers.h"
#include "server/replication/source_stream.h"

#include <stdio.h>
#include <time.h>

#define PART_TRIES 5
#define PART_PAUSE_MS 250 /* doubles */

struct run {
    struct lane *lane;
    struct transfer *transfer;
    struct slice storage_class;
    bool class_is_unknown;

    /* of an upload */
    struct enc upload_id, list;
    struct job_call parts;
    uint8_t algorithm;     /* that it declares; 0: none */
    uint64_t offset;
    unsigned count;
};

static void base64_header(struct s3_call *call, const char *name, struct slice bytes)
{
    char text[CHECKSUM_TEXT_BYTES];
    s3_call_header(call, name, slice_of(text, base64_encode(bytes.data, bytes.len, text)));
}

/* Other services know the first five algorithms, some none: where an MD5 vouches for the bytes they get that alone. */
static bool sum_goes(const struct run *run, uint8_t algorithm)
{
    struct slice etag = lane_version(run->lane)->row.etag;
    bool has_md5 = etag.len >= 2 * MD5_BYTES && !slice_equal_str(slice_of(etag.data + MD5_BYTES, MD5_BYTES), "0000000000000000");
    return algorithm != CHECKSUM_NONE && (run->lane->errand->is_cairn || (!has_md5 && algorithm <= CHECKSUM_SHA256));
}

static void md5_header(struct s3_call *call, const uint8_t bytes[MD5_BYTES])
{
    char etag[S3_ETAG_BYTES];
    s3_etag_single(bytes, etag);
    if (s3_etag_is_md5(slice_str(etag))) {
        base64_header(call, "Content-MD5", slice_of(bytes, MD5_BYTES));
    }
}

static void head_write(struct run *run, struct s3_call *call)
{
    const struct meta_body *body = &lane_version(run->lane)->body;
    struct meta_pair pair;
    for (size_t at = 0; meta_pairs_next(body->headers, &at, &pair);) {
        s3_call_header(call, arena_strndup(&call->arena, pair.name.data, pair.name.len), pair.value);
    }
    for (size_t at = 0; meta_pairs_next(body->user_metadata, &at, &pair);) {
        (void)s3_meta_header_value(&call->arena, pair.value, &pair.value); /* 2 KB of them fit */
        s3_call_header(call, arena_format(&call->arena, "x-amz-meta-%.*s", (int)pair.name.len, (const char *)pair.name.data), pair.value);
    }
    if (run->storage_class.len > 0) {
        s3_call_header(call, "x-amz-storage-class", run->storage_class);
    }
    if (run->transfer->head != NULL) {
        run->transfer->head(run->lane, call);
    }
}

static enum reason call_run(struct run *run, struct s3_call *call, uint64_t length)
{
    struct source_stream stream = { .lane = run->lane, .at = run->offset, .end = run->offset + length };
    call->read = length > 0 ? source_stream_read : NULL;
    call->data = &stream;
    call->length = length;
    enum reason reason = lane_call(run->lane, call);
    source_stream_close(&stream);
    struct slice code = s3_call_answer_text(call, "Code");
    run->transfer->is_gone = stream.is_gone;
    run->class_is_unknown = slice_equal_str(code, "InvalidStorageClass");
    run->transfer->is_there = run->lane->errand->is_cairn && slice_equal_str(code, "ConditionalRequestConflict");
    return stream.reason != REASON_NONE ? stream.reason : reason;
}

static enum reason whole_send(struct run *run)
{
    const struct meta_object_reply *version = lane_version(run->lane);
    uint8_t md5[MD5_BYTES];
    struct s3_call call;
    lane_call_init(run->lane, &call, "PUT");
    head_write(run, &call);
    if (s3_etag_single_parse(version->row.etag, md5)) {
        md5_header(&call, md5);
    }
    if (sum_goes(run, version->body.checksum.algorithm) && version->body.checksum.type == 0) {
        base64_header(&call, checksum_header(version->body.checksum.algorithm), version->body.checksum.value);
    }
    if (run->transfer->commit != NULL) {
        run->transfer->commit(run->lane, &call);
    }
    enum reason reason = call_run(run, &call, version->row.size);
    s3_call_end(&call);
    return reason;
}

/* ---- an upload ---- */

static void upload_call_init(const struct run *run, struct s3_call *call, const char *method)
{
    lane_call_init(run->lane, call, method);
    s3_call_param(call, "uploadId", enc_slice(&run->upload_id));
}

static enum reason parts_ask(struct run *run, uint16_t after)
{
    const struct meta_query query = { .type = META_QRY_OBJECT_PARTS, .bucket_id = run->lane->errand->bucket_id, .key = run->lane->key,
                                      .version.seq = lane_version(run->lane)->row.seq, .has_version = true, .part_number = after };
    enum reason reason = lane_ask(run->lane, &run->parts, &query);
    run->transfer->is_gone = reason == REASON_NONE && (run->parts.op.parts.outcome != META_OK || run->parts.op.parts.count == 0);
    return run->transfer->is_gone ? REASON_SOURCE : reason;
}

static enum reason upload_begin(struct run *run)
{
    const struct meta_checksum *sum = &lane_version(run->lane)->body.checksum;
    struct s3_call call;
    lane_call_init(run->lane, &call, "POST");
    s3_call_param(&call, "uploads", SLICE_EMPTY);
    head_write(run, &call);
    run->algorithm = sum_goes(run, sum->algorithm) && run->parts.op.parts.parts[0].checksum.value.len > 0 ? sum->algorithm : 0;
    if (run->algorithm != 0) {
        s3_call_header(&call, "x-amz-checksum-algorithm", slice_str(checksum_name(sum->algorithm)));
        s3_call_header(&call, "x-amz-checksum-type", slice_str(checksum_type_name(sum->type == 0 ? CHECKSUM_FULL_OBJECT : CHECKSUM_COMPOSITE)));
    }
    enum reason reason = call_run(run, &call, 0);
    struct slice id = reason == REASON_NONE ? s3_call_answer_text(&call, "UploadId") : SLICE_EMPTY;
    enc_raw(&run->upload_id, id.data, id.len);
    s3_call_end(&call);
    return reason == REASON_NONE && id.len == 0 ? lane_fail(run->lane, REASON_BUSY, "it names no upload") : reason;
}

static void part_list(struct run *run, const struct meta_part *part, struct slice etag)
{
    char text[CHECKSUM_TEXT_BYTES];
    enc_format(&run->list, "<Part><PartNumber>%u</PartNumber><ETag>%.*s</ETag>", run->count, (int)etag.len, (const char *)etag.data);
    if (run->algorithm != 0) {
        (void)base64_encode(part->checksum.value.data, part->checksum.value.len, text); /* the length is not needed */
        enc_format(&run->list, "<%s>%s</%s>", checksum_element(run->algorithm), text, checksum_element(run->algorithm));
    }
    enc_format(&run->list, "</Part>");
}

/* Parts are numbered from 1 on, as a GET counts them. */
static enum reason part_send(struct run *run, const struct meta_part *part)
{
    char number[8];
    struct s3_call call;
    upload_call_init(run, &call, "PUT");
    s3_call_param(&call, "partNumber", slice_of(number, (size_t)snprintf(number, sizeof(number), "%u", ++run->count)));
    md5_header(&call, part->etag_md5.data);
    if (run->algorithm != 0) {
        base64_header(&call, checksum_header(run->algorithm), part->checksum.value);
    }
    enum reason reason = call_run(run, &call, part->size);
    for (unsigned tries = 1; tries < PART_TRIES && (reason == REASON_AWAY || reason == REASON_BUSY) && !run->transfer->is_gone; tries++) {
        for (unsigned pauses = 0; pauses < 1u << tries && !atomic_load(&run->lane->partner->stops); pauses++) {
            (void)nanosleep(&(struct timespec){ .tv_nsec = PART_PAUSE_MS * 1000000L }, NULL);
        }
        reason = atomic_load(&run->lane->partner->stops) ? reason : call_run(run, &call, part->size);
    }
    part_list(run, part, s3_call_answer_header(&call, "ETag"));
    run->offset += part->size;
    s3_call_end(&call);
    return reason;
}

static enum reason upload_end(struct run *run, enum reason reason)
{
    struct s3_call call;
    if (reason == REASON_NONE) {
        upload_call_init(run, &call, "POST");
        enc_format(&run->list, "</CompleteMultipartUpload>");
        call.body = enc_slice(&run->list);
        if (run->transfer->commit != NULL) {
            run->transfer->commit(run->lane, &call);
        }
        reason = call_run(run, &call, 0);
        s3_call_end(&call);
    }
    if (reason != REASON_NONE && run->upload_id.len > 0) {
        upload_call_init(run, &call, "DELETE");
        call.outlasts_stop = true;
        if (s3_call_run(run->lane->link, &call, NULL) != ERRC_OK) {
            LOG_WARN(log_event("upload_left"), log_text("remote", run->lane->partner->name), log_slice("key", run->lane->key));
        }
        s3_call_end(&call);
    }
    return reason;
}

static enum reason upload_send(struct run *run)
{
    const struct meta_parts_reply *page = &run->parts.op.parts;
    enum reason reason = parts_ask(run, 0);
    reason = reason == REASON_NONE ? upload_begin(run) : reason;
    enc_format(&run->list, "<CompleteMultipartUpload xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    for (uint32_t i = 0; reason == REASON_NONE && i < page->count;) {
        reason = part_send(run, &page->parts[i++]);
        if (reason == REASON_NONE && i == page->count && page->truncated) {
            reason = parts_ask(run, page->parts[i - 1].number);
            i = 0;
        }
    }
    reason = upload_end(run, reason);
    enc_free(&run->upload_id);
    enc_free(&run->list);
    job_call_end(&run->parts);
    return reason;
}

enum reason transfer_run(struct lane *lane, struct transfer *transfer)
{
    const struct meta_object_reply *version = lane_version(lane);
    if (meta_is_envelope(version->body.user_metadata)) {
        return lane_fail(lane, REASON_REFUSED, "it is encrypted, and such versions are not copied");
    }
    enum reason (*send)(struct run *run) = version->body.data_kind == META_DATA_PARTS ? upload_send : whole_send;
    struct run run = { lane, transfer,
                       .storage_class = transfer->storage_class.len > 0 ? transfer->storage_class : version->row.storage_class };
    enum reason reason = send(&run);
    if (run.class_is_unknown && transfer->storage_class.len == 0) {
        run = (struct run){ .lane = lane, .transfer = transfer };
        reason = send(&run);
    }
    lane->has_made = reason == REASON_NONE;
    return transfer->is_gone || transfer->is_there ? REASON_NONE : reason;
}
