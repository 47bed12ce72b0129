#include "features/replication/bucket/lane.h"

#include "features/journal/duty_record.h"
#include "features/remote/http/answer_text.h"
#include "features/remote/http/backoff.h"
#include "features/replication/bucket/rule_rights.h"
#include "features/service/service_context.h"
#include "gateway/keys/tag_seal.h"
#include "gateway/s3/s3_operations.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define SUCCESSORS_MAX 3

enum reason lane_fail(struct lane *lane, enum reason reason, const char *format, ...)
{
    char text[ERROR_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    duty_record_text(lane->problem, sizeof(lane->problem), slice_str(text));
    return reason;
}

/* ---- here ---- */

enum reason lane_ask(struct lane *lane, struct meta_call *call, const struct meta_query *query)
{
    const struct job_caller *caller = &lane->partner->shop->caller;
    struct error e = ERROR_INIT;
    return meta_call_query(META_VIA(caller->meta, caller->executor), call, query, &e) == ERRC_OK
               ? REASON_NONE
               : lane_fail(lane, REASON_SOURCE, "%s", e.text);
}

enum reason lane_look(struct lane *lane, const struct meta_version_ref *version)
{
    struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = lane->errand->bucket_id, .key = lane->key,
                                .has_version = version != NULL, .want_body = true };
    query.version = version != NULL ? *version : query.version;
    struct slice *tags = &lane->version.op.object.attributes.tags;
    const enum reason reason = lane_ask(lane, &lane->version, &query);
    lane->had_sealed_tags = reason == REASON_NONE && meta_is_envelope(*tags);
    if (lane->had_sealed_tags && tags_open(lane->partner->shop->store->keys, &lane->version.arena, tags) != ERRC_OK) {
        return lane_fail(lane, REASON_SOURCE, "the tags of a version cannot be decrypted");
    }
    return reason;
}

enum reason lane_terms_read(struct lane *lane, struct replication_terms *ret)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS,
                                      .bucket_id = lane->errand->bucket_id,
                                      .from = META_DOC_BIT(META_DOC_REPLICATION) };
    META_CALL(call);
    const enum reason reason = lane_ask(lane, &call, &query);
    if (reason == REASON_NONE) {
        *ret = replication_terms_read(job_document_found(&call.op.documents, META_DOC_REPLICATION), slice_str(lane->partner->name),
                                      lane->errand->far_bucket);
    }
    return reason;
}

/* ---- there ---- */

static void call_init(const struct lane *lane, struct s3_call *call, const char *method, struct slice key)
{
    s3_call_init(call, method, lane->errand->far_bucket, key);
    if (lane->errand->terms.account[0] != '\0') {
        s3_call_header(call, "x-amz-expected-bucket-owner", slice_str(lane->errand->terms.account));
    }
    if (lane->errand->slot == META_SLOT_MIRROR) {
        s3_call_header(call, S3_MIRROR_HEADER, slice_str("1"));
    }
}

void lane_call_init(const struct lane *lane, struct s3_call *call, const char *method)
{
    call_init(lane, call, method, lane->key);
}

static enum reason answer_judge(long status, struct slice code)
{
    if (remote_answer_rejects_keys(code)) {
        return REASON_KEYS;
    }
    if (slice_equal_str(code, "NoSuchBucket")) {
        return REASON_BUCKET;
    }
    if (remote_answer_is_among(code, WORDS("QuotaExceeded", "XMinioAdminBucketQuotaExceeded"))) {
        return REASON_FULL;
    }
    if (remote_answer_is_among(code, WORDS("BadDigest", "XAmzContentChecksumMismatch"))) {
        return REASON_DAMAGED;
    }
    if (remote_answer_is_among(code, WORDS("RequestTimeout", "IncompleteBody", "InternalError", "NoSuchUpload", "OperationAborted"))) {
        return REASON_BUSY;
    }
    if (status < 400) { /* a redirect, or an error in the body of a 200 */
        return status >= 300 ? REASON_BUCKET : REASON_BUSY;
    }
    return status == 507                  ? REASON_FULL
           : status == 401                ? REASON_KEYS
           : status == 403                ? REASON_DENIED
           : backoff_is_transient(status) ? REASON_BUSY
                                          : REASON_REFUSED;
}

enum reason lane_call(struct lane *lane, struct s3_call *call)
{
    struct error e = ERROR_INIT;
    enum errc rc = remote_send(lane->remote, call, &e);
    if (call->retry_after_ms > 0) {
        atomic_store(&lane->partner->retry_after_ms, call->retry_after_ms);
    }
    if (rc == ERRC_CORRUPT) {
        return lane_fail(lane, REASON_BUSY, "%s", e.text);
    }
    if (rc == ERRC_CANCELED) { /* by a stop, or by the source, which has said why */
        return REASON_SOURCE;
    }
    if (rc != ERRC_OK) {
        return lane_fail(lane, rc == ERRC_LIMIT ? REASON_REFUSED : REASON_AWAY, "%s", e.text);
    }
    struct slice code = s3_call_answer_text(call, "Code");
    char message[ANSWER_MESSAGE_BYTES];
    if (s3_call_succeeded(call)) {
        return REASON_NONE;
    }
    /* A stand-by hears of versioning and locks a moment after the versions that need them. */
    bool is_early = slice_equal_str(code, "InvalidBucketState") && lane->errand != NULL && lane->errand->slot == META_SLOT_MIRROR;
    enum reason reason = is_early ? REASON_BUCKET : answer_judge(call->status, code);
    return lane_fail(lane, reason, "%ld %.*s%s", call->status, (int)code.len, (const char *)code.data,
                     answer_message_suffix(enc_slice(&call->answer), message));
}

enum reason lane_list(struct lane *lane, const struct remote_listing *listing, struct arena *arena, struct remote_page *ret)
{
    struct error e = ERROR_INIT;
    __attribute__((cleanup(s3_call_end))) struct s3_call call;
    call_init(lane, &call, "GET", SLICE_EMPTY);
    remote_listing_ask(listing, &call);
    const enum reason reason = lane_call(lane, &call);
    if (reason == REASON_NONE && remote_listing_read(listing, enc_slice(&call.answer), arena, ret, &e) != ERRC_OK) {
        return lane_fail(lane, REASON_BUSY, "it answers %ld without a result: %s", call.status, e.text);
    }
    return reason;
}

enum reason lane_probe(struct lane *lane, bool *ret_is_cairn)
{
    const struct slice bucket = lane->errand->far_bucket;
    char origin[24];
    struct s3_call call;
    (void)snprintf(origin, sizeof(origin), "%" PRIu64, lane->partner->shop->origin + lane->errand->bucket_id);
    call_init(lane, &call, "GET", SLICE_EMPTY);
    s3_call_param(&call, "versioning", SLICE_EMPTY);
    s3_call_header(&call, S3_REPLICA_HEADER, slice_str("1"));
    enum reason reason = lane_call(lane, &call);
    *ret_is_cairn = s3_call_answer_header(&call, S3_REPLICA_HEADER).len > 0;
    bool is_mirror = lane->errand->slot == META_SLOT_MIRROR;
    if (reason == REASON_NONE && (is_mirror ? !*ret_is_cairn : !slice_equal_str(s3_call_answer_text(&call, "Status"), "Enabled"))) {
        reason = lane_fail(lane, REASON_BUCKET,
                           is_mirror ? "the bucket %.*s is not on a Cairn store that accepts replicas"
                                     : "versioning is not enabled in its bucket %.*s",
                           (int)bucket.len, (const char *)bucket.data);
    } else if (slice_equal_str(s3_call_answer_header(&call, S3_REPLICA_HEADER), origin)) {
        reason = lane_fail(lane, REASON_BUCKET, "the destination is the source bucket itself");
    } else if (reason == REASON_DENIED) {
        reason = lane_fail(lane, REASON_KEYS, "the remote's keys are not allowed s3:GetBucketVersioning on its bucket %.*s",
                           (int)bucket.len, (const char *)bucket.data);
    }
    s3_call_end(&call);
    return reason == REASON_NONE || reason_waits(reason) ? reason : REASON_BUCKET;
}

/* ---- one item ---- */

/* Would a null version that is there by now go instead? A new bucket of this name is mirrored only when this one is through. */
static enum reason null_is_newer(struct lane *lane, bool *ret_is_newer)
{
    enum reason reason = lane_look(lane, &(struct meta_version_ref){ .null_version = true });
    const struct meta_row_replication *now = &lane_version(lane)->row.replication;
    *ret_is_newer = reason == REASON_NONE && lane_version(lane)->outcome == META_OK &&
                    ((now->pending | now->failed) >> META_SLOT_MIRROR) == 0;
    return reason;
}

static enum reason delete_work(struct lane *lane, const struct item *item)
{
    bool is_newer = false;
    enum reason reason = item->was_null && lane->errand->slot == META_SLOT_MIRROR ? null_is_newer(lane, &is_newer) : REASON_NONE;
    if (reason != REASON_NONE || is_newer) {
        return reason;
    }
    return lane->errand->is_cairn ? cairn_partner_delete(lane, item) : plain_partner_delete(lane, item);
}

static bool has_slot(const struct lane *lane, unsigned bits)
{
    return (bits >> lane->errand->slot & 1u) != 0;
}

/* Sets sending->rule unless no rule has the key. What is owed was judged by the tags that it had when it was written, if they
 * could be read. */
static void sending_plan(const struct lane *lane, struct meta_replication_rule *rule, struct sending *sending)
{
    const struct meta_object_reply *version = lane_version(lane);
    const struct meta_row *row = &version->row;
    bool fits = meta_replication_rule_find(lane->errand->rules, lane->key, &version->attributes.tags, rule);
    bool is_named = fits || meta_replication_rule_find(lane->errand->rules, lane->key, NULL, rule);
    bool was_judged = has_slot(lane, row->replication.pending | row->replication.failed) && row->seq >= lane->errand->since &&
                      !lane->had_sealed_tags;
    bool is_clients = row->replication.alias == 0 && !row->replication.by_rule;
    sending->may_make = is_named && (fits || was_judged) && (!row->delete_marker || rule->markers) &&
                        (is_clients || lane->errand->slot == META_SLOT_MIRROR);
    sending->rule = is_named ? rule : NULL;
}

/*
 * A null version was replaced or deleted before it was read, and the stand-by may have a still older one. So that the reader's cursor
 * stands for "this or something later is there", the key's null version goes as it is now. Its bit stays for its own change.
 */
static enum reason successor_send(struct lane *lane, const struct item *item)
{
    for (unsigned tries = 0; tries < SUCCESSORS_MAX; tries++) {
        struct meta_replication_rule rule;
        struct sending sending = { .is_owed = true };
        enum reason reason = lane_look(lane, &(struct meta_version_ref){ .null_version = true });
        if (reason != REASON_NONE || lane_version(lane)->outcome != META_OK) {
            return reason != REASON_NONE ? reason : cairn_partner_delete(lane, item);
        }
        sending_plan(lane, &rule, &sending);
        reason = sending.rule != NULL ? cairn_partner_send(lane, &sending) : REASON_NONE;
        if (!sending.is_gone) {
            return reason;
        }
    }
    return lane_fail(lane, REASON_SOURCE, "it is overwritten faster than it is read");
}

static bool needs_successor(const struct lane *lane, const struct batch *batch, const struct item *item)
{
    const struct item *later = item + 1;
    while (later < batch->items + batch->count && !later->was_null) {
        later++;
    }
    return lane->errand->slot == META_SLOT_MIRROR && item->was_null && later == batch->items + batch->count;
}

static enum reason version_send(struct lane *lane, struct sending *sending)
{
    const enum reason reason = rule_rights_check_version(lane->errand->rights, lane);
    if (reason != REASON_NONE) {
        return reason;
    }
    return lane->errand->is_cairn ? cairn_partner_send(lane, sending) : plain_partner_send(lane, sending);
}

static enum reason version_work(struct lane *lane, const struct batch *batch, struct item *item)
{
    struct meta_replication_rule rule;
    const struct meta_object_reply *version = lane_version(lane);
    enum reason reason = lane_look(lane, &item->version);
    if (reason != REASON_NONE || version->outcome != META_OK) {
        return reason == REASON_NONE && needs_successor(lane, batch, item) ? successor_send(lane, item) : reason;
    }
    const struct meta_row_replication *bits = &version->row.replication;
    struct sending sending = { .is_new = item->is_new && lane->errand->is_smooth,
                               .is_owed = has_slot(lane, bits->pending | (item->walk != WALK_NONE ? bits->failed : 0u)) };
    sending_plan(lane, &rule, &sending);
    bool is_offered = sending.may_make && (item->walk == WALK_ALL || (item->walk == WALK_EXISTING && rule.existing));
    if (!sending.is_owed && !is_offered) {
        return REASON_NONE;
    }
    item->mark = (struct meta_mark){ lane->key, version->row.seq, version->row.nonce, meta_attributes_stamp(&version->attributes),
                                     META_MARK_NONE };
    item->size = version->row.size;
    item->was_marker = version->row.delete_marker;
    if (sending.rule != NULL) {
        reason = version_send(lane, &sending);
    }
    if (sending.is_gone && needs_successor(lane, batch, item)) {
        return successor_send(lane, item);
    }
    item->was_sent = lane->has_made;
    item->mark.state = reason != REASON_NONE ? META_MARK_FAILED : sending.is_there ? META_MARK_COPIED : META_MARK_NONE;
    item->has_mark = sending.is_owed || reason != REASON_NONE || (!has_slot(lane, bits->copied) && lane->errand->slot != META_SLOT_MIRROR);
    return reason;
}

/* ---- one key ---- */

/* Who knows no version's time takes the last one that came for the newest. */
static enum reason current_restore(struct lane *lane, const struct batch *batch, const struct item *top)
{
    struct meta_replication_rule rule;
    struct sending sending = { .is_new = true, .is_owed = true };
    const struct meta_row *current = &lane_version(lane)->row;
    enum reason reason = lane_look(lane, NULL);
    if (reason != REASON_NONE || current->seq == 0 || current->seq == top->mark.seq || (current->delete_marker && top->was_marker)) {
        return reason;
    }
    bool is_to_come = has_slot(lane, current->replication.pending);
    for (size_t i = 0; i < batch->count; i++) {
        is_to_come = is_to_come && batch->items[i].mark.seq != current->seq;
    }
    sending_plan(lane, &rule, &sending);
    return sending.may_make && !is_to_come ? version_send(lane, &sending) : REASON_NONE;
}

static bool must_wait(const struct lane *lane, const struct item *item, enum reason reason)
{
    /* A full account refuses a marker for an absent key. The deletes that would make room must not wait behind it. */
    if (reason == REASON_FULL && item->was_marker && item->has_mark && lane->errand->is_cairn && lane->errand->slot != META_SLOT_MIRROR) {
        return false;
    }
    bool may_be_its_own = !item->is_delete && (reason == REASON_BUSY || reason == REASON_SOURCE || reason == REASON_AWAY) &&
                          item->has_mark && !lane->awaits_keys;
    return reason != REASON_NONE &&
           (atomic_load(&lane->partner->stops) || (reason_waits(reason) && (lane->errand->is_patient || !may_be_its_own)));
}

static enum reason pass_over(struct lane *lane, struct item *item, enum reason reason)
{
    item->reason = (uint8_t)reason;
    memcpy(lane->passed_problem, lane->problem, sizeof(lane->problem));
    return REASON_NONE;
}

enum reason lane_work(struct lane *lane, struct batch *batch)
{
    struct item *top = NULL; /* whose copy is the current version there */
    enum reason reason = REASON_NONE;
    lane->key = batch->key;
    for (size_t i = 0; i < batch->count && reason == REASON_NONE; i++) {
        struct item *item = &batch->items[i];
        lane->has_made = lane->has_found_top = lane->awaits_keys = false;
        reason = item->is_delete ? delete_work(lane, item) : version_work(lane, batch, item);
        top = lane->has_made || (lane->has_found_top && (top == NULL || !top->was_sent)) ? item : top;
        if (must_wait(lane, item, reason)) {
            item->has_mark = false;
        } else {
            reason = reason != REASON_NONE ? pass_over(lane, item, reason) : reason;
        }
    }
    if (reason == REASON_NONE && top != NULL && !lane->errand->is_cairn) {
        reason = current_restore(lane, batch, top);
        if (reason != REASON_NONE && !reason_waits(reason)) { /* it counts as failed, until the current one is above it */
            top->mark.state = META_MARK_FAILED;
            top->has_mark = true;
            reason = pass_over(lane, top, reason);
        }
    }
    for (size_t i = 0; reason != REASON_NONE && !lane->errand->is_cairn && i < batch->count; i++) {
        batch->items[i].has_mark = false; /* so that their order is looked at again */
    }
    batch->is_done = reason == REASON_NONE;
    plain_partner_forget(lane);
    meta_call_end(&lane->version);
    return reason;
}
