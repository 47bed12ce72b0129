#include "gateway/request/object/copy_source.h"

#include "common/base/assert.h"
#include "common/cluster/rewrite_rule.h"
#include "gateway/request/key_slashes.h"
#include "gateway/request/object/archive_state.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/object/write_class.h"
#include "gateway/request/request_migration.h"
#include "gateway/request/transform_view.h"

#define SOURCE_RESTARTS_MAX 3 /* after that a 503: the client's retry starts over */

/* ---- the request ---- */

enum s3_error copy_source_read(struct request *r, struct copy_source *source, bool with_range)
{
    struct slice text;
    if (s3_copy_source_read(&r->s3, &source->from, &r->err) != S3_ERROR_NONE ||
        request_seal_read(r, &source->seal, true) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if (source->from.version_id.len > 0 &&
        object_version_parse(r, source->from.version_id, &source->has_version, &source->version) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if (with_range && s3_value_get(&r->s3, "x-amz-copy-source-range", &text)) {
        if (!s3_range_parse_copy(text, &source->range)) {
            return s3_fail_argument(&r->err, "The x-amz-copy-source-range value must be of the form bytes=first-last where first and "
                                              "last are the zero-based offsets of the first and last bytes to copy",
                                    "x-amz-copy-source-range", text);
        }
        source->has_range = true;
    }
    s3_conditions_read(&r->s3, "x-amz-copy-source-", &source->conditions);
    return s3_condition_dates_check(&r->s3, "x-amz-copy-source-", &r->err);
}

/* ---- the record ---- */

static void source_absent(struct request *r, const struct copy_source *source)
{
    enum meta_outcome outcome = (enum meta_outcome)source->reply.outcome;
    bool marker = source->reply.row.delete_marker && (outcome == META_OK || outcome == META_NO_KEY);
    if (outcome == META_NO_VERSION && request_migration_id_refused(r, &source->reply.bucket, source->from.version_id)) {
        return;
    }
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    if (marker && source->has_version) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST, "The source of a copy request may not refer to a delete marker by version id.");
    } else if (outcome == META_NO_BUCKET) {
        (void)s3_fail(&r->err, S3_ERROR_NO_SUCH_BUCKET, NULL); /* returns the code that was given */
        s3_error_add(&r->err, "BucketName", source->from.bucket);
        request_fail(r);
    } else if (marker || outcome == META_NO_KEY) {
        (void)s3_fail(&r->err, S3_ERROR_NO_SUCH_KEY, NULL); /* returns the code that was given */
        s3_error_add(&r->err, "Key", source->from.key);
        request_fail(r);
    } else if (outcome == META_NO_VERSION) {
        (void)s3_fail(&r->err, S3_ERROR_NO_SUCH_VERSION, NULL); /* returns the code that was given */
        s3_error_add(&r->err, "Key", source->from.key);
        s3_error_add(&r->err, "VersionId", source->from.version_id);
        request_fail(r);
    } else {
        request_fail_outcome(r, outcome);
    }
}

static void source_range_refuse(struct request *r, uint64_t size)
{
    struct slice text = SLICE_EMPTY;
    const char *message = arena_format(&r->scratch, "The range is outside the source, which has %llu bytes", (unsigned long long)size);
    (void)s3_value_get(&r->s3, "x-amz-copy-source-range", &text); /* it is there */
    (void)s3_fail_argument(&r->err, message, "x-amz-copy-source-range", text); /* returns the code that was given */
    request_fail(r);
}

/* False, and answered, when the source may not be copied so. */
static bool source_fits(struct request *r, struct copy_source *source)
{
    const struct meta_row *row = &source->reply.row;
    const char *failed = NULL;
    if (source->reply.outcome != META_OK || row->delete_marker) {
        source_absent(r, source);
        return false;
    }
    if (archive_state_forbids(r, row)) {
        return false;
    }
    if (s3_condition_copy_source(&source->conditions, row->etag, row->mtime_ms, r->wall_ms, &failed) !=
        S3_CONDITION_PASS) {
        (void)s3_fail(&r->err, S3_ERROR_PRECONDITION_FAILED, NULL); /* returns the code that was given */
        s3_error_add(&r->err, "Condition", slice_str(failed != NULL ? failed : ""));
        request_fail(r);
        return false;
    }
    if (!source->has_range) {
        source->range = (struct s3_range){ 0, row->size };
    } else if (source->range.offset > row->size) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST, "The specified copy range is invalid for the source object size");
        return false;
    } else if (source->range.offset >= row->size || source->range.len > row->size - source->range.offset) {
        source_range_refuse(r, row->size);
        return false;
    }
    if (source->range.len > COPY_BYTES_MAX) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST,
                          "The specified copy source is larger than the maximum allowable size for a copy source: 5368709120");
        return false;
    }
    return true;
}

/* ---- its references ---- */

static bool extents_grow(struct request *r, struct copy_source *source, uint32_t more)
{
    uint32_t wanted = source->extent_count + more;
    if (wanted > EXTENT_REFS_MAX) {
        return false;
    }
    if (wanted <= source->extent_capacity) {
        return true;
    }
    uint32_t capacity = 2 * wanted < EXTENT_REFS_MAX ? 2 * wanted : EXTENT_REFS_MAX;
    struct meta_data_extent *extents = request_zalloc(r, capacity * sizeof(*extents));
    if (source->extent_count > 0) {
        memcpy(extents, source->extents, source->extent_count * sizeof(*extents));
    }
    source->extents = extents;
    source->extent_capacity = capacity;
    return true;
}

/* Only what lies in the range and beyond what is there already; a stretch is cut at the range's ends. */
static void extent_add(struct copy_source *source, const struct meta_data_extent *in)
{
    uint64_t begin = source->range.offset;
    uint64_t end = source->range.offset + source->range.len;
    if (source->extent_count > 0) {
        const struct meta_data_extent *last = &source->extents[source->extent_count - 1];
        begin = last->object_offset + last->length;
    }
    uint64_t first = in->object_offset > begin ? in->object_offset : begin;
    uint64_t past = in->object_offset + in->length < end ? in->object_offset + in->length : end;
    if (first >= past) {
        return;
    }
    struct meta_data_extent *out = &source->extents[source->extent_count++];
    *out = *in;
    out->offset = in->offset + (first - in->object_offset);
    out->object_offset = first;
    out->length = past - first;
}

static void source_gathered(struct request *r, struct copy_source *source)
{
    source->refs = request_zalloc(r, (source->extent_count + 1) * sizeof(*source->refs));
    uint64_t total = 0;
    for (uint32_t i = 0; i < source->extent_count; i++) {
        const struct meta_data_extent *extent = &source->extents[i];
        source->refs[i] = (struct extent_ref){ .extent = extent->extent.id, .offset = extent->offset, .length = extent->length };
        total += extent->length;
    }
    if (total != source->range.len) {
        request_fail_with(r, S3_ERROR_INTERNAL_ERROR, "The source's metadata does not cover all of its data.");
        return;
    }
    source->next(r);
}

static void source_asked_more(struct request *r);

static struct meta_query extents_query(const struct copy_source *source, uint64_t first)
{
    return (struct meta_query){
        .type = META_QRY_EXTENTS,
        .bucket_id = source->reply.bucket.id,
        .key = source->from.key,
        .has_version = true,
        .version = { .seq = source->reply.row.seq, .nonce = source->reply.row.nonce },
        .want_data = true,
        .range_first = first,
        .range_length = source->range.offset + source->range.len - first,
    };
}

/* Takes one answer; asks for the rest, or goes on. */
static void source_take(struct request *r, struct copy_source *source, const struct meta_object_reply *reply)
{
    uint64_t end = source->range.offset + source->range.len;
    if (!extents_grow(r, source, reply->extent_count)) {
        source->is_scattered = true;
        source->next(r);
        return;
    }
    for (uint32_t i = 0; i < reply->extent_count; i++) {
        extent_add(source, &reply->extents[i]);
    }
    if (reply->extents_until >= end || reply->extent_count == 0) {
        source_gathered(r, source);
        return;
    }
    const struct meta_query query = extents_query(source, reply->extents_until);
    (void)request_query(r, &query, source_asked_more); /* found again as r->calls */
}

static void source_asked_more(struct request *r)
{
    struct copy_source *source = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    uint8_t outcome = call->op.object.outcome;
    bool replaced = !source->has_version && (outcome == META_NO_VERSION || outcome == META_NO_KEY);
    if (replaced && source->restarts < SOURCE_RESTARTS_MAX) {
        source->restarts++; /* an overwrite came in between: what is current now is the source */
        copy_source_ask(r, source, source->next);
        return;
    }
    if (outcome != META_OK) {
        source->reply.outcome = replaced ? (uint8_t)META_STALE : outcome;
        source_absent(r, source);
        return;
    }
    source_take(r, source, &call->op.object);
}

static void source_opened(struct request *r)
{
    struct copy_source *source = r->state;
    if (!request_seal_unpack(r, &source->seal, &source->reply)) {
        return;
    }
    if (source->range.len == 0) {
        source->next(r);
    } else if (source->reply.inline_bytes.len > 0) {
        const bool is_all = source->reply.inline_bytes.len == source->reply.row.size; /* of a sealed one, whatever the range */
        source->inline_bytes = is_all ? slice_of(source->reply.inline_bytes.data + source->range.offset, source->range.len)
                                      : source->reply.inline_bytes;
        if (source->inline_bytes.len == source->range.len) {
            source->next(r);
        } else {
            request_fail_with(r, S3_ERROR_INTERNAL_ERROR, "The source's metadata record is missing its inline data.");
        }
    } else {
        source_take(r, source, &source->reply);
    }
}

static void source_decided(struct request *r)
{
    struct copy_source *source = r->state;
    if (!source->access.allowed) {
        access_refuse(r, &source->access);
        return;
    }
    if (request_transform_forbids(r, source->from.bucket, source->reply.bucket.owner, source->from.key) || !source_fits(r, source)) {
        return;
    }
    r->has_written_size = true;
    r->written_size = source->range.len;
    source->seal.bucket = &source->reply.bucket;
    request_seal_open(r, &source->seal, source->reply.body.user_metadata, SEAL_BYTES, source_opened);
}

/* Tags that come along need s3:PutObjectTagging at the destination. */
static void tagging_check(struct request *r)
{
    struct copy_source *source = r->state;
    struct access_check *access = &source->access;
    if (access->attributes.tags.len == 0) {
        source_decided(r);
        return;
    }
    *access = (struct access_check){ .bucket = r->bucket, .bucket_name = r->s3.bucket, .key = r->s3.key };
    access->needs[0] = access_action_need("s3:PutObject", ACCESS_ON_OBJECT);
    access->need_count = access_actions_carry(false, true, access->needs, 1);
    access_check_run(r, access, source_decided);
}

static void source_checked(struct request *r)
{
    struct copy_source *source = r->state;
    if (source->access.allowed && source->reply.outcome == META_NOT_ARRIVED) { /* now it may be fetched */
        copy_source_ask(r, source, source->next);
        return;
    }
    request_source_add(r, &source->access);
    ASSERT(source->copies_tags == access_copies_tags(r));
    if (source->access.allowed && source->copies_tags) {
        access_copy(r, source->access.attributes.tags, tagging_check);
    } else {
        source_decided(r);
    }
}

/* A condition on s3:x-amz-copy-source has seen the key with its slash, and may have missed a Deny. */
static void trimmed_ask(struct request *r, struct copy_source *source)
{
    if (access_wants(r->auth.principal, r->access.documents, POLICY_WANTS_OTHER_HEADERS)) {
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, "A policy has conditions on headers, so name the source without a leading slash.");
        return;
    }
    copy_source_ask(r, source, source->next);
}

static void source_asked(struct request *r)
{
    struct copy_source *source = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call) ||
        (source->access.allowed && request_migration_awaits(r, MIGRATION_PULL, source->from.version_id, source_asked))) {
        return;
    }
    source->reply = call->op.object;
    session_read_at(request_store(r)->session, &source->pin, source->reply.index);
    if (source->reply.outcome == META_NO_BUCKET) {
        source_absent(r, source);
        return;
    }
    if (key_slashes_trim(r, &source->reply.bucket, &source->from.key)) {
        trimmed_ask(r, source);
        return;
    }
    if (access_expected_owner(r, "x-amz-source-expected-bucket-owner", source->reply.bucket.owner) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    struct access_check *access = &source->access;
    *access = (struct access_check){ .bucket_name = source->from.bucket, .key = source->from.key, .version_id = source->from.version_id };
    access_check_found(access, &source->reply);
    access->need_count = access_actions_source(source->has_version, source->copies_tags && access->attributes.tags.len > 0, access->needs);
    access_check_run(r, access, source_checked);
}

void copy_source_ask(struct request *r, struct copy_source *source, request_step *next)
{
    ASSERT(r->state == source);
    source->next = next;
    source->extent_count = 0;
    source->is_scattered = false;
    source->inline_bytes = SLICE_EMPTY;
    if (!source->pinned) {
        session_read_begin(request_store(r)->session, &source->pin);
        source->pinned = true;
    }
    struct meta_query query = {
        .type = META_QRY_OBJECT,
        .bucket = source->from.bucket,
        .key = source->from.key,
        .has_version = source->has_version,
        .version = source->version,
        .want_body = true,
        .want_data = true,
        .range_first = source->has_range ? source->range.offset : 0,
        .range_length = source->has_range ? source->range.len : COPY_BYTES_MAX,
    };
    (void)request_query(r, &query, source_asked); /* found again as r->calls */
}

/* ---- its bytes, read once ---- */

static void hash_update(struct copy_source *source, struct slice bytes)
{
    digest_update(&source->md5_digest, bytes.data, bytes.len);
    if (source->sum.kind != CHECKSUM_MD5) { /* which is known already */
        checksum_update(&source->sum, bytes.data, bytes.len);
    }
    source->hashed_bytes += bytes.len;
}

static void hash_final(struct request *r, struct copy_source *source, enum checksum_kind kind)
{
    ASSERT(source->hashed_bytes == source->range.len);
    digest_final(&source->md5_digest, source->md5);
    source->checksum = (struct checksum_value){ .kind = kind, .type = CHECKSUM_FULL_OBJECT };
    checksum_final(&source->sum, source->checksum.bytes);
    if (kind == CHECKSUM_MD5) {
        memcpy(source->checksum.bytes, source->md5, MD5_BYTES);
    }
    source->next(r);
}

static void hash_failed(struct request *r, struct copy_source *source, enum errc code)
{
    struct error story = *object_reader_error(source->reader);
    request_fail_errc(r, code, &story);
}

/* False: the writer has not taken all of the piece in hand. */
static bool held_push(struct copy_source *source)
{
    if (source->held_buffer != NULL) {
        source->held = slice_skip(source->held, object_writer_push(source->upload->writer, source->held));
        if (source->held.len > 0) {
            return false;
        }
        buffer_unref(source->held_buffer);
        source->held_buffer = NULL;
    }
    return true;
}

static void piece_take(struct copy_source *source, struct slice bytes, struct buffer *buffer)
{
    hash_update(source, bytes);
    if (source->upload != NULL) {
        source->held = bytes;
        source->held_buffer = buffer;
    } else {
        buffer_unref(buffer);
    }
}

static void hash_pump(void *data)
{
    struct request *r = data;
    struct copy_source *source = r->state;
    while (held_push(source)) { /* else the writer's ready comes back here */
        struct slice bytes;
        struct buffer *buffer;
        if (request_gone(r)) { /* nobody waits for what may be gigabytes of reading */
            request_fail_with(r, S3_ERROR_SERVICE_UNAVAILABLE, NULL);
            return;
        }
        if (source->upload != NULL && object_writer_status(source->upload->writer) != ERRC_OK) { /* it takes all and drops it */
            request_fail_errc(r, object_writer_status(source->upload->writer), NULL);
            return;
        }
        enum errc code = object_reader_next(source->reader, &bytes, &buffer);
        if (code == ERRC_WOULD_BLOCK) {
            return; /* on_ready comes back here */
        }
        if (code != ERRC_OK) {
            hash_failed(r, source, code);
            return;
        }
        if (bytes.len == 0) {
            hash_final(r, source, source->sum.kind);
            return;
        }
        piece_take(source, bytes, buffer);
    }
}

static void rewrite_ready(struct request *r)
{
    hash_pump(r);
}

/* An extent is kept whole for as long as anything refers to it, and a quota counts only the range. */
static bool range_wastes_extent(const struct copy_source *source)
{
    for (uint32_t i = 0; source->has_range && i < source->extent_count; i++) {
        if (source->extents[i].length * PART_COPY_SHARE_DIVISOR < source->extents[i].extent.logical_bytes) {
            return true;
        }
    }
    return false;
}

bool copy_source_shareable(const struct request *r, const struct copy_source *source, const struct request_seal *target)
{
    const struct object_seal *seal = request_seal_of(&source->seal);
    bool packed = source->extent_count > 0 && source->extents[0].extent.packed > 0; /* with others, which come and go */
    bool alike = seal == NULL ? target->wrap.mode == SSE_NONE : target->wrap.mode != SSE_NONE && !seal->is_small;
    return source->inline_bytes.len > 0 || (!packed && !source->is_scattered && !range_wastes_extent(source) && alike &&
                                            write_class_fits(r, source->extents, source->extent_count));
}

bool copy_source_share(struct request *r, struct copy_source *source, const struct request_seal *target, uint16_t part_number)
{
    for (uint32_t i = 0; i < source->extent_count && target->wrap.mode != SSE_NONE; i++) {
        const struct meta_data_extent *from = &source->extents[i];
        if (!extent_key_share(request_config(r)->env, request_seal_key(&source->seal), from, request_seal_key(target), part_number,
                              from->object_offset - source->range.offset, &source->refs[i].key)) {
            request_seal_fail_damaged(r);
            return false;
        }
    }
    return true;
}

void copy_source_rewrite(struct request *r, struct copy_source *source, enum checksum_kind kind, struct object_upload *upload,
                         const uint8_t *upload_id, uint16_t part_number, request_step *next)
{
    ASSERT(source->range.len > 0 && source->inline_bytes.len == 0);
    r->body.length = source->range.len;
    object_upload_open(r, upload, upload_id, part_number);
    upload->ready = rewrite_ready;
    source->upload = upload;
    copy_source_hash(r, source, kind, next);
}

void copy_source_hash(struct request *r, struct copy_source *source, enum checksum_kind kind, request_step *next)
{
    ASSERT(r->state == source);
    ASSERT(kind != CHECKSUM_NONE);
    source->next = next;
    source->hashed_bytes = 0;
    digest_init(&source->md5_digest, DIGEST_MD5);
    checksum_init(&source->sum, kind);
    if (source->range.len == 0 || source->inline_bytes.len > 0) {
        hash_update(source, source->inline_bytes);
        hash_final(r, source, kind);
        return;
    }
    const struct object_seal *seal = request_seal_of(&source->seal);
    const struct meta_query more = extents_query(source, source->range.offset);
    struct object_reader_params params = {
        .session = source->pin.session,
        .executor = r->executor,
        .span = r->span,
        .first = source->range.offset,
        .length = source->range.len,
        .index = source->reply.index,
        .extent_count = source->extent_count,
        .extents = source->extents,
        .extents_until = source->range.offset + source->range.len,
        .more = source->reply.row.is_tiered ? &more : NULL, /* in case a twin cannot be read */
        .seal = seal,
        .is_for_client = true,
        .account_tag = request_account_tag(r),
        .on_ready = hash_pump,
        .data = r,
    };
    if (source->is_scattered) {
        const struct meta_data_extent *last = &source->extents[source->extent_count - 1];
        params.extents_until = last->object_offset + last->length;
        params.more = &more;
    }
    if (seal != NULL && seal->is_small) { /* it is read whole */
        params.extent_count = source->reply.extent_count;
        params.extents = source->reply.extents;
        params.extents_until = source->reply.extents_until;
    }
    source->reader = object_reader_open(request_store(r), &params);
    hash_pump(r);
}

void copy_source_done(struct request *r, struct copy_source *source)
{
    if (source->held_buffer != NULL) {
        buffer_unref(source->held_buffer);
        source->held_buffer = NULL;
    }
    source->upload = NULL;
    if (source->reader != NULL) {
        object_reader_close(source->reader);
        source->reader = NULL;
    }
    if (source->pinned) {
        session_read_end(request_store(r)->session, &source->pin);
        source->pinned = false;
    }
    digest_done(&source->md5_digest);
    checksum_done(&source->sum);
}

void copy_source_header(struct request *r, const struct copy_source *source)
{
    const struct meta_row *row = &source->reply.row;
    if (source->reply.bucket.versioning != META_VERSIONING_UNSET && !row->null_version) { /* S3-SURFACE A4 */
        request_header_version(r, "x-amz-copy-source-version-id", row);
    }
}
