/*
 * A version's bytes go as they came: one PutObject, or an upload of the same parts, so that ETag and checksums come out alike. Each body
 * has the sums that were stored with it, and the other side compares them.
 *
 * What stays sealed (version_key.h) goes in parcels, which have all that headers would say.
 *
 * A part that fails is sent again within its upload. An upload that fails is aborted; one of a process that dies stays there.
 */
#include "common/base/base64.h"
#include "common/base/checksum.h"
#include "common/io/log.h"
#include "features/remote/http/backoff.h"
#include "features/replication/bucket/parcel_call.h"
#include "features/replication/bucket/version_key.h"
#include "features/service/service_context.h"
#include "gateway/keys/version_etag.h"
#include "gateway/s3/s3_etag.h"
#include "gateway/s3/s3_headers.h"
#include "gateway/s3/s3_meta.h"

#include <stdio.h>

#define PART_TRIES 5
#define PART_BACKOFF ((struct backoff){ .first_ms = 700, .most_ms = 6000 })

struct run {
    struct lane *lane;
    struct transfer *transfer;
    const struct version_key *key;
    struct slice storage_class;
    bool class_is_unknown;

    /* of an upload */
    struct enc upload_id, list;
    struct meta_call parts;
    uint8_t algorithm;     /* that it declares; 0: none */
    uint64_t offset;
    unsigned number;       /* of the last part */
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
    if (s3_etag_is_md5(etag)) {
        has_md5 = version_etag_is_md5(&lane_version(run->lane)->row, run->key->wrap.mode);
    }
    return algorithm != CHECKSUM_NONE && (run->lane->errand->is_cairn || (!has_md5 && algorithm <= CHECKSUM_SHA256));
}

static void md5_header(struct s3_call *call, const uint8_t bytes[MD5_BYTES])
{
    char etag[S3_ETAG_BYTES];
    s3_etag_single(bytes, etag);
    if (s3_etag_is_md5(slice_str(etag))) {
        s3_call_md5(call, bytes);
    }
}

static void head_write(struct run *run, struct s3_call *call)
{
    const struct meta_body *body = &lane_version(run->lane)->body;
    struct meta_pair pair;
    if (run->storage_class.len > 0) {
        s3_call_header(call, "x-amz-storage-class", run->storage_class);
    }
    if (run->key->stays_sealed) {
        return;
    }
    for (size_t at = 0; meta_pairs_next(body->headers, &at, &pair);) {
        s3_call_header(call, arena_strndup(&call->arena, pair.name.data, pair.name.len), pair.value);
    }
    for (size_t at = 0; meta_pairs_next(body->user_metadata, &at, &pair);) {
        if (!run->lane->partner->shop->process->is_minio_exact || !s3_meta_fits_header(pair.value)) { /* as a GET would send it */
            (void)s3_meta_header_value(&call->arena, pair.value, &pair.value);                        /* 2 KB of them fit */
        }
        s3_call_header(call, arena_format(&call->arena, "x-amz-meta-%.*s", (int)pair.name.len, (const char *)pair.name.data), pair.value);
    }
    if (run->key->seal != NULL) {
        version_key_headers(run->key, run->transfer->rule, call);
    }
    if (run->transfer->head != NULL) {
        run->transfer->head(run->lane, call);
    }
}

static struct parcel_label label_of(const struct run *run)
{
    const struct meta_body *body = &lane_version(run->lane)->body;
    return (struct parcel_label){ .envelope = body->user_metadata, .keys = enc_slice(&run->key->box), .checksum = body->checksum };
}

/* For bytes that have no stored sum which the other side knows: they are read twice. */
static enum reason md5_compute(struct run *run, struct s3_call *call, struct source_stream stream)
{
    uint8_t md5[MD5_BYTES];
    const bool is_whole = source_stream_md5(&stream, md5);
    source_stream_close(&stream);
    run->transfer->is_gone = stream.is_gone;
    if (!is_whole) {
        return stream.reason != REASON_NONE ? stream.reason : REASON_SOURCE;
    }
    s3_call_md5(call, md5);
    return REASON_NONE;
}

/* label: what its parcel says, if the version stays sealed. NULL: this call has none. */
static enum reason call_run(struct run *run, struct s3_call *call, uint64_t length, const struct parcel_label *label)
{
    struct lane *lane = run->lane;
    struct source_stream stream = { .lane = lane, .at = run->offset, .end = run->offset + length, .seal = run->key->seal };
    /* Some other services ignore every checksum except the MD5. */
    const bool has_sum = s3_call_has_header(call, "content-md5") || (lane->errand->is_cairn && s3_call_has_header(call, "x-amz-checksum-"));
    if (length > 0 && !run->key->stays_sealed && !has_sum) {
        const enum reason reason = md5_compute(run, call, stream);
        if (reason != REASON_NONE) {
            return reason;
        }
    }
    call->read = length > 0 ? source_stream_read : NULL;
    call->data = &stream;
    call->length = length;
    enum reason reason = label != NULL && run->key->stays_sealed ? parcel_call_run(call, *label, &stream) : lane_call(lane, call);
    source_stream_close(&stream);
    struct slice code = s3_call_answer_text(call, "Code");
    run->transfer->is_gone = stream.is_gone;
    run->class_is_unknown = slice_equal_str(code, "InvalidStorageClass");
    run->transfer->is_there = lane->errand->is_cairn && slice_equal_str(code, "ConditionalRequestConflict");
    if (reason == REASON_REFUSED && call->status == 501 && run->key->wrap.mode != SSE_NONE) {
        reason = lane_fail(
            lane, reason, "it is %s and must not be stored unencrypted: %s. The remote answered %s", sse_name(run->key->wrap.mode),
            lane->errand->is_cairn ? "upgrade the remote to level 10" : "enable that encryption on the remote", lane->problem);
    }
    return stream.reason != REASON_NONE ? stream.reason : reason;
}

/* Some services take the header and do nothing; those that encrypt say so when they get bytes. */
static enum reason sealing_check(const struct run *run, const struct s3_call *call, enum reason reason)
{
    if (reason != REASON_NONE || run->key->seal == NULL || s3_call_answer_header(call, SSE_HEADER).len > 0) {
        return reason;
    }
    return lane_fail(run->lane, REASON_REFUSED, "it is %s, but the remote stored it without encrypting it: enable that encryption there",
                     sse_name(run->key->wrap.mode));
}

static void copy_take_back(struct lane *lane, struct slice id)
{
    struct s3_call call;
    lane_call_init(lane, &call, "DELETE");
    s3_call_param(&call, "versionId", id);
    call.outlasts_stop = true;
    if (id.len == 0 || remote_send(lane->remote, &call, NULL) != ERRC_OK || call.status >= 300) {
        (void)lane_fail(lane, REASON_REFUSED, "%s, and delete that copy", lane->problem); /* the caller has the reason */
    }
    s3_call_end(&call);
}

static enum reason whole_send(struct run *run)
{
    const struct meta_object_reply *version = lane_version(run->lane);
    const struct parcel_label label = label_of(run);
    uint8_t md5[MD5_BYTES];
    struct s3_call call;
    lane_call_init(run->lane, &call, "PUT");
    call.result_header = run->key->stays_sealed ? "x-amz-request-id" : "ETag"; /* the answer to a parcel has no ETag */
    head_write(run, &call);
    if (!run->key->stays_sealed && version_etag_is_md5(&version->row, run->key->wrap.mode) &&
        s3_etag_single_parse(version->row.etag, md5)) {
        md5_header(&call, md5);
    }
    if (!run->key->stays_sealed && sum_goes(run, version->body.checksum.algorithm) && version->body.checksum.type == 0) {
        base64_header(&call, checksum_header(version->body.checksum.algorithm), version->body.checksum.value);
    }
    if (run->transfer->commit != NULL) {
        run->transfer->commit(run->lane, &call);
    }
    const enum reason sent = call_run(run, &call, version->row.size, &label), reason = sealing_check(run, &call, sent);
    if (reason != sent) {
        copy_take_back(run->lane, s3_call_answer_header(&call, "x-amz-version-id"));
    }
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
    const struct meta_query query = { .type = META_QRY_OBJECT_PARTS,
                                      .bucket_id = run->lane->errand->bucket_id,
                                      .key = run->lane->key,
                                      .version.seq = lane_version(run->lane)->row.seq,
                                      .version.nonce = lane_version(run->lane)->row.nonce,
                                      .has_version = true,
                                      .part_number = after };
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
    call.result_element = "UploadId";
    head_write(run, &call);
    run->algorithm = sum_goes(run, sum->algorithm) && run->parts.op.parts.parts[0].checksum.value.len > 0 ? sum->algorithm : 0;
    if (run->algorithm != 0 && !run->key->stays_sealed) {
        s3_call_header(&call, "x-amz-checksum-algorithm", slice_str(checksum_name(sum->algorithm)));
        s3_call_header(&call, "x-amz-checksum-type", slice_str(checksum_type_name(sum->type == 0 ? CHECKSUM_FULL_OBJECT : CHECKSUM_COMPOSITE)));
    }
    const struct parcel_label label = label_of(run);
    enum reason reason = call_run(run, &call, 0, &label);
    struct slice id = reason == REASON_NONE ? s3_call_answer_text(&call, "UploadId") : SLICE_EMPTY;
    enc_raw(&run->upload_id, id.data, id.len);
    s3_call_end(&call);
    return reason;
}

static void part_list(struct run *run, const struct meta_part *part, struct slice etag)
{
    char text[CHECKSUM_TEXT_BYTES];
    enc_format(&run->list, "<Part><PartNumber>%u</PartNumber><ETag>%.*s</ETag>", run->number, (int)etag.len, (const char *)etag.data);
    if (run->algorithm != 0) {
        (void)base64_encode(part->checksum.value.data, part->checksum.value.len, text); /* the length is not needed */
        enc_format(&run->list, "<%s>%s</%s>", checksum_element(run->algorithm), text, checksum_element(run->algorithm));
    }
    enc_format(&run->list, "</Part>");
}

static enum reason part_try(struct run *run, const struct meta_part *part)
{
    const struct parcel_label label = { .etag_md5 = part->etag_md5, .checksum = part->checksum };
    char number[8];
    struct s3_call call;
    upload_call_init(run, &call, "PUT");
    call.result_header = "ETag";
    s3_call_param(&call, "partNumber", slice_of(number, (size_t)snprintf(number, sizeof(number), "%u", run->number)));
    if (!run->key->stays_sealed) {
        md5_header(&call, part->etag_md5.data);
    }
    if (!run->key->stays_sealed && run->algorithm != 0) {
        base64_header(&call, checksum_header(run->algorithm), part->checksum.value);
    }
    const enum reason reason = sealing_check(run, &call, call_run(run, &call, part->size, &label));
    if (reason == REASON_NONE) {
        part_list(run, part, s3_call_answer_header(&call, "ETag"));
    }
    s3_call_end(&call);
    return reason;
}

/* Parts are numbered from 1 on, as a GET counts them; but the keys of sealed ones are bound to the numbers that they have. */
static enum reason part_send(struct run *run, const struct meta_part *part)
{
    run->number = run->key->stays_sealed ? part->number : run->number + 1;
    enum reason reason = part_try(run, part);
    for (unsigned tries = 1; tries < PART_TRIES && (reason == REASON_AWAY || reason == REASON_BUSY) && !run->transfer->is_gone; tries++) {
        const struct partner *partner = run->lane->partner;
        const uint32_t pause_ms = backoff_pause_ms(env_real(), PART_BACKOFF, tries, atomic_load(&partner->retry_after_ms));
        if (!backoff_sleep(env_real(), http_deadline_ns(pause_ms), &partner->stops, &partner->stops)) {
            break;
        }
        reason = part_try(run, part);
    }
    run->offset += part->size;
    return reason;
}

static enum reason upload_end(struct run *run, enum reason reason)
{
    struct s3_call call;
    if (reason == REASON_NONE) {
        upload_call_init(run, &call, "POST");
        enc_format(&run->list, "</CompleteMultipartUpload>");
        call.body = enc_slice(&run->list);
        call.result_element = "ETag";
        call.may_trickle = true;
        if (run->transfer->commit != NULL) {
            run->transfer->commit(run->lane, &call);
        }
        reason = call_run(run, &call, 0, NULL);
        s3_call_end(&call);
    }
    if (reason != REASON_NONE && run->upload_id.len > 0) {
        upload_call_init(run, &call, "DELETE");
        call.outlasts_stop = true;
        if (remote_send(run->lane->remote, &call, NULL) != ERRC_OK) {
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
    meta_call_end(&run->parts);
    return reason;
}

enum reason transfer_run(struct lane *lane, struct transfer *transfer)
{
    const struct meta_object_reply *version = lane_version(lane);
    const struct slice storage_class = transfer->rule->storage_class;
    /* Transitions are not replicated, and the name of a tier means nothing at the destination. */
    const struct slice own_class = version->row.is_tiered ? SLICE_EMPTY : version->row.storage_class;
    enum reason (*send)(struct run *run) = version->body.data_kind == META_DATA_PARTS ? upload_send : whole_send;
    struct version_key key = { .seal = NULL };
    struct run run = { lane, transfer, &key, .storage_class = storage_class.len > 0 ? storage_class : own_class };
    enum reason reason = version_key_get(lane, transfer->rule, &key);
    reason = reason == REASON_NONE ? send(&run) : reason;
    if (run.class_is_unknown && storage_class.len == 0) {
        run = (struct run){ .lane = lane, .transfer = transfer, .key = &key };
        reason = send(&run);
    }
    version_key_end(&key);
    lane->has_made = reason == REASON_NONE;
    return transfer->is_gone || transfer->is_there ? REASON_NONE : reason;
}
