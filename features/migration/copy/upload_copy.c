/*
 * Copies a version as a multipart upload with the source's part boundaries.
 *
 * The upload's nonce is a hash of what the source says about the version. A later attempt, by any process, therefore finds the upload
 * and copies only the parts that it lacks.
 */
#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "features/migration/copy/piece_copy.h"
#include "features/migration/copy/version_compare.h"
#include "features/migration/copy/version_copy.h"
#include "gateway/request/handler_request.h"
#include "gateway/s3/s3_etag.h"
#include "gateway/s3/s3_multipart.h"

#define NONCE_BYTES       8
#define PAGE_ROWS         1000
#define PART_ARENA_BYTES  (1u << 20)
#define EVEN_PART_BYTES   (UINT64_C(1) << 30)
#define BYTES_EACH_HELPER (32u << 20)
#define HELPERS_MAX       7

struct part {
    uint64_t first, size;
    bool is_stored;
    uint8_t md5[MD5_BYTES], checksum[CHECKSUM_BYTES_MAX];
};

struct upload_copy {
    struct version_copy *version;
    struct meta_row row;
    struct part *parts;
    uint32_t part_count;
    bool has_boundaries;            /* those of the source */
    struct checksum_value checksum; /* the kind and type that are computed */
    uint8_t nonce[NONCE_BYTES], id[UPLOAD_ID_BYTES];
    bool exists;
    struct meta_call found; /* the key of a resumed upload borrows it */
    _Atomic uint32_t next_part;
    atomic_bool has_failed;
};

struct helper {
    struct task task;
    struct upload_copy *upload;
    struct copy_lane lane;
    enum errc status;
};

/* ---- the plan ---- */

static uint32_t sizes_even(uint64_t size, uint64_t *ret_sizes)
{
    const uint64_t each = size / PARTS_MAX < EVEN_PART_BYTES ? EVEN_PART_BYTES : S3_PART_BYTES_MAX;
    uint32_t count = 0;
    for (; size > each && count + 1 < PARTS_MAX; size -= each) {
        ret_sizes[count++] = each;
    }
    ret_sizes[count] = size;
    return count + 1;
}

static enum errc sizes_find(struct copy_lane *lane, struct upload_copy *upload, uint64_t *ret_sizes)
{
    struct version_copy *version = upload->version;
    const struct source_object *object = &version->object;
    const enum errc rc =
        object->part_count > 0 ? source_parts(lane->source, &version->request, object, ret_sizes, &lane->error) : ERRC_UNSUPPORTED;
    upload->has_boundaries = rc == ERRC_OK;
    upload->part_count = object->part_count;
    if (rc != ERRC_UNSUPPORTED) {
        return rc;
    }
    error_clear(&lane->error);
    version->note = "it is stored in other parts than at the source so its ETag was kept but not checked";
    upload->part_count = sizes_even(object->size, ret_sizes);
    return ERRC_OK;
}

static enum errc parts_plan(struct copy_lane *lane, struct upload_copy *upload)
{
    uint64_t *sizes = mem_alloc(PARTS_MAX * sizeof(*sizes)), first = 0;
    enum errc rc = sizes_find(lane, upload, sizes);
    upload->parts = mem_zalloc(upload->part_count * sizeof(*upload->parts));
    for (uint32_t i = 0; rc == ERRC_OK && i < upload->part_count; first += sizes[i++]) {
        upload->parts[i] = (struct part){ .first = first, .size = sizes[i] };
        if (sizes[i] > S3_PART_BYTES_MAX) {
            rc = lane_error(lane, ERRC_UNSUPPORTED, "it has a part of more than 5 GiB");
        }
    }
    ASSERT(rc != ERRC_OK || first == upload->row.size);
    mem_free(sizes);
    return rc;
}

static struct checksum_value checksum_choose(const struct upload_copy *upload)
{
    const struct checksum_value *stated = &upload->version->object.checksum;
    if (stated->kind != CHECKSUM_NONE && (stated->type == CHECKSUM_COMPOSITE ? upload->has_boundaries : checksum_combines(stated->kind))) {
        return (struct checksum_value){ .kind = stated->kind, .type = stated->type };
    }
    return (struct checksum_value){ .kind = CHECKSUM_CRC64NVME, .type = CHECKSUM_FULL_OBJECT };
}

static void nonce_make(struct upload_copy *upload)
{
    const struct source_object *object = &upload->version->object;
    uint8_t hash[SHA256_BYTES];
    struct enc facts = ENC_INIT;
    enc_bytes(&facts, upload->version->entry->version_id);
    enc_bytes(&facts, object->etag);
    enc_uint(&facts, upload->row.mtime_ms);
    enc_uint(&facts, upload->checksum.kind);
    meta_attributes_encode(&facts, &object->attributes);
    for (uint32_t i = 0; i < upload->part_count; i++) {
        enc_uint(&facts, upload->parts[i].size);
    }
    sha256_once(facts.data, facts.len, hash);
    memcpy(upload->nonce, hash, NONCE_BYTES);
    enc_free(&facts);
}

/* ---- the upload ---- */

static enum errc upload_begin(struct copy_lane *lane, struct upload_copy *upload)
{
    META_CALL(call);
    struct version_copy *version = upload->version;
    struct meta_body body = { .headers = version->object.headers, .user_metadata = version->object.user_metadata };
    struct meta_attributes attributes = version->object.attributes;
    enum errc rc = lane_key_make(lane, &version->key, version->entry->key, &version->object);
    if (rc == ERRC_OK) {
        rc = lane_key_seal(lane, &version->key, &version->arena, &body, &attributes);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    struct meta_command command = {
        .type = META_CMD_UPLOAD_CREATE,
        .import.given = true,
        .upload_create = { .bucket_id = lane->bucket_id,
                           .key = version->entry->key,
                           .initiated_ms = env_wall_ms(copy_lane_env(lane)),
                           .row.storage_class = upload->row.storage_class,
                           .headers = body.headers,
                           .user_metadata = body.user_metadata,
                           .attributes = attributes },
    };
    memcpy(command.upload_create.nonce, upload->nonce, NONCE_BYTES);
    rc = copy_lane_propose(lane, &call, &command);
    upload->exists = rc == ERRC_OK;
    memcpy(upload->id, call.op.result.upload_id, UPLOAD_ID_BYTES);
    return rc;
}

static void part_adopt(struct copy_lane *lane, struct upload_copy *upload, const struct meta_part *stored)
{
    if (stored->number == 0 || stored->number > upload->part_count || stored->etag_md5.len != MD5_BYTES ||
        stored->checksum.value.len != checksum_bytes(upload->checksum.kind)) {
        return;
    }
    struct part *part = &upload->parts[stored->number - 1];
    part->is_stored = true;
    memcpy(part->md5, stored->etag_md5.data, MD5_BYTES);
    memcpy(part->checksum, stored->checksum.value.data, stored->checksum.value.len);
    copy_lane_moved(lane, part->size);
}

static enum errc upload_resume(struct copy_lane *lane, struct upload_copy *upload)
{
    const struct meta_parts_reply *reply = &upload->found.op.parts;
    struct meta_query query = {
        .type = META_QRY_LIST_PARTS, .bucket_id = lane->bucket_id, .key = upload->version->entry->key, .limit = PAGE_ROWS, .want_data = true
    };
    memcpy(query.upload_id, upload->id, UPLOAD_ID_BYTES);
    do {
        const enum errc rc = copy_lane_query(lane, &upload->found, &query);
        if (rc != ERRC_OK || reply->outcome != META_OK) {
            return rc != ERRC_OK ? rc : copy_lane_outcome(lane, reply->outcome);
        }
        for (uint32_t i = 0; i < reply->count; i++) {
            part_adopt(lane, upload, &reply->parts[i]);
            query.part_number = reply->parts[i].number;
        }
    } while (reply->truncated);
    return lane_key_open(lane, &upload->version->key, reply->upload.user_metadata);
}

static enum errc upload_open(struct copy_lane *lane, struct upload_copy *upload)
{
    META_CALL(call);
    const struct meta_query query = { .type = META_QRY_LIST_UPLOADS,
                                      .bucket_id = lane->bucket_id,
                                      .prefix = upload->version->entry->key,
                                      .limit = PAGE_ROWS,
                                      .want_data = true };
    const enum errc rc = copy_lane_query(lane, &call, &query);
    if (rc != ERRC_OK) {
        return rc;
    }
    for (uint32_t i = 0; i < call.op.uploads.count; i++) {
        const struct meta_upload *found = &call.op.uploads.uploads[i];
        if (found->row.is_imported && slice_equal(found->key, query.prefix) &&
            memcmp(found->upload_id + UPLOAD_ID_BYTES - NONCE_BYTES, upload->nonce, NONCE_BYTES) == 0) {
            upload->exists = true;
            memcpy(upload->id, found->upload_id, UPLOAD_ID_BYTES);
            return upload_resume(lane, upload);
        }
    }
    return upload_begin(lane, upload);
}

/* If this fails, the job's closing aborts the upload. */
static void upload_abandon(const struct copy_lane *lane, const struct upload_copy *upload)
{
    uint8_t outcome;
    struct meta_command command = { .type = META_CMD_UPLOAD_ABORT,
                                    .import.given = !lane->has_ended,
                                    .upload_abort = { .bucket_id = lane->bucket_id, .key = upload->version->entry->key } };
    memcpy(command.upload_abort.upload_id, upload->id, UPLOAD_ID_BYTES);
    const enum errc ignored = meta_call_outcome(lane->copier->config.process, &command, &outcome, NULL);
    (void)ignored;
}

/* ---- parts ---- */

static enum errc part_commit(const struct upload_copy *upload, struct piece_copy *piece, const struct part *part)
{
    struct meta_command command = { .type = META_CMD_UPLOAD_PART, .import = upload->version->import };
    struct meta_upload_part *put = &command.upload_part;
    uint8_t outcome;
    command.import.completes_key = false;
    *put = (struct meta_upload_part){ .bucket_id = piece->lane->bucket_id,
                                      .key = piece->params.owner.key,
                                      .number = piece->params.owner.part_number,
                                      .size = part->size,
                                      .mtime_ms = upload->row.mtime_ms,
                                      .etag_md5 = slice_of(part->md5, MD5_BYTES),
                                      .checksum = checksum_to_meta(&piece->checksum) };
    memcpy(put->upload_id, upload->id, UPLOAD_ID_BYTES);
    env_random(copy_lane_env(piece->lane), put->part_id, sizeof(put->part_id));
    const enum errc rc = piece_copy_finish(piece, &command);
    if (rc != ERRC_OK) {
        return rc;
    }
    put->session = piece->written.session;
    put->map_revision = piece->written.map_revision;
    put->ref_count = put->extent_count = piece->written.extent_count;
    put->refs = piece->written.refs;
    put->extents = piece->written.extents;
    return piece_copy_commit(piece, &command, &outcome);
}

static enum errc part_request(struct copy_lane *lane, const struct upload_copy *upload, const struct part *part)
{
    struct source_request request = upload->version->request;
    struct source_object answer;
    struct arena arena;
    request.first = part->first;
    request.length = part->size;
    arena_init(&arena, PART_ARENA_BYTES);
    const enum errc rc = part->size > 0 ? source_get(lane->source, &request, &arena, &answer, &lane->error) : ERRC_OK;
    arena_done(&arena);
    return rc;
}

/* With SSE-KMS, no MD5 of the contents may be stored. Two copiers of one upload must still arrive at the same value. */
static void part_sums_keep(const struct upload_copy *upload, const struct piece_copy *piece, struct part *part)
{
    memcpy(part->md5, piece->md5, MD5_BYTES);
    memcpy(part->checksum, piece->checksum.bytes, sizeof(part->checksum));
    if (sse_hides_md5(upload->version->object.encryption)) {
        memcpy(part->md5, upload->nonce, NONCE_BYTES);
        s3_etag_make_opaque(part->md5);
    }
}

static enum errc part_copy(struct copy_lane *lane, struct upload_copy *upload, uint32_t index)
{
    struct part *part = &upload->parts[index];
    enum errc rc = part_request(lane, upload, part);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct piece_copy piece = {
        .lane = lane,
        .params = { .length = part->size,
                    .key = lane_key_secret(&upload->version->key),
                    .never_inline = true,
                    .owner = { .key = upload->version->entry->key, .part_number = (uint16_t)(index + 1) } },
        .storage_class = upload->row.storage_class,
        .checksum.kind = upload->checksum.kind,
    };
    memcpy(piece.params.owner.upload_id, upload->id, UPLOAD_ID_BYTES);
    rc = piece_copy_receive(&piece);
    if (rc == ERRC_OK) {
        part_sums_keep(upload, &piece, part);
        rc = part_commit(upload, &piece, part);
    }
    piece_copy_end(&piece);
    lane->has_advanced = lane->has_advanced || rc == ERRC_OK;
    return rc;
}

static enum errc parts_take(struct copy_lane *lane, void *data)
{
    struct upload_copy *upload = data;
    for (uint32_t index; !atomic_load(&upload->has_failed) && (index = atomic_fetch_add(&upload->next_part, 1)) < upload->part_count;) {
        const enum errc rc = upload->parts[index].is_stored ? ERRC_OK : part_copy(lane, upload, index);
        if (rc != ERRC_OK) {
            atomic_store(&upload->has_failed, true);
            return rc;
        }
    }
    return ERRC_OK;
}

static void helper_run(struct task *task)
{
    struct helper *helper = container_of(task, struct helper, task);
    helper->status = copy_lane_attempt(&helper->lane, parts_take, helper->upload);
    copy_lane_end(&helper->lane);
}

/* One stream is limited by MD5 and by the round trip, so a large object gets more threads. */
static unsigned helper_count(const struct copy_lane *lane, const struct upload_copy *upload)
{
    unsigned count = 0;
    while (count < HELPERS_MAX && count + 1 < upload->part_count && count + 1 < remote_parallel(lane->source) &&
           count < upload->row.size / BYTES_EACH_HELPER) {
        count++;
    }
    return count;
}

static enum errc helper_join(struct copy_lane *lane, const struct helper *helper, enum errc rc)
{
    lane->moved_bytes += helper->lane.moved_bytes;
    lane->has_advanced = lane->has_advanced || helper->lane.has_advanced;
    lane->has_ended = lane->has_ended || helper->lane.has_ended;
    if (rc != ERRC_OK) {
        return rc;
    }
    lane->error = helper->lane.error;
    return helper->status;
}

static enum errc parts_copy(struct copy_lane *lane, struct upload_copy *upload)
{
    const unsigned count = helper_count(lane, upload);
    if (count == 0) {
        return parts_take(lane, upload);
    }
    struct env *env = copy_lane_env(lane);
    struct executor *threads = env->vt->executor_create(env, "migrate-part", count);
    struct helper *helpers = mem_alloc(count * sizeof(*helpers));
    for (unsigned i = 0; i < count; i++) {
        helpers[i] =
            (struct helper){ .task.run = helper_run,
                             .upload = upload,
                             .lane = { .copier = lane->copier, .bucket_id = lane->bucket_id, .stops = lane->stops, .crew = lane->crew } };
        executor_post(threads, &helpers[i].task);
    }
    enum errc rc = parts_take(lane, upload);
    remote_download_end(lane->source); /* a helper may be waiting for its turn */
    executor_destroy(threads);
    for (unsigned i = 0; i < count; i++) {
        rc = helper_join(lane, &helpers[i], rc);
    }
    mem_free(helpers);
    return rc;
}

/* ---- the completion ---- */

static const char *sums_check(struct upload_copy *upload)
{
    char etag[S3_ETAG_BYTES];
    struct s3_etag_fold md5s;
    struct checksum_fold sums;
    s3_etag_fold_init(&md5s);
    checksum_fold_init(&sums, upload->checksum.kind, upload->checksum.type);
    for (uint32_t i = 0; i < upload->part_count; i++) {
        s3_etag_fold_part(&md5s, upload->parts[i].md5);
        checksum_fold_part(&sums, upload->parts[i].checksum, upload->parts[i].size);
    }
    s3_etag_fold_final(&md5s, etag);
    checksum_fold_final(&sums, &upload->checksum);
    return version_compare_sums(&upload->version->object, upload->has_boundaries ? slice_str(etag) : SLICE_EMPTY, &upload->checksum);
}

/* A checksum of an unknown type is stored as the type that matches. */
static const char *sums_check_any_type(struct upload_copy *upload)
{
    struct source_object *object = &upload->version->object;
    const char *flaw = sums_check(upload);
    if (flaw == NULL || !object->may_be_composite || !upload->has_boundaries) {
        return flaw;
    }
    object->checksum.type = upload->checksum.type = CHECKSUM_COMPOSITE;
    object->checksum.part_count = upload->part_count;
    return sums_check(upload);
}

static enum errc upload_commit(struct copy_lane *lane, struct upload_copy *upload)
{
    META_CALL(call);
    struct version_copy *version = upload->version;
    const struct checksum_value *stated = &version->object.checksum;
    struct meta_complete_part *list = mem_alloc(upload->part_count * sizeof(*list));
    for (uint32_t i = 0; i < upload->part_count; i++) {
        list[i] = (struct meta_complete_part){ (uint16_t)(i + 1), slice_of(upload->parts[i].md5, MD5_BYTES),
                                               slice_of(upload->parts[i].checksum, checksum_bytes(upload->checksum.kind)) };
    }
    struct meta_command command = {
        .type = META_CMD_UPLOAD_COMPLETE,
        .import = version->import,
        .upload_complete = { .bucket_id = lane->bucket_id,
                             .key = version->entry->key,
                             .nonce = upload->row.nonce,
                             .mtime_ms = upload->row.mtime_ms,
                             .etag = upload->row.etag,
                             .size = upload->row.size,
                             .checksum = checksum_to_meta(stated->kind != CHECKSUM_NONE ? stated : &upload->checksum),
                             .part_count = upload->part_count,
                             .parts = list },
    };
    memcpy(command.upload_complete.upload_id, upload->id, UPLOAD_ID_BYTES);
    const enum errc rc = copy_lane_propose(lane, &call, &command);
    version->outcome = call.op.result.outcome;
    upload->exists = rc != ERRC_OK || version->outcome != META_OK;
    mem_free(list);
    return rc;
}

static enum errc upload_fill(struct copy_lane *lane, struct upload_copy *upload)
{
    upload->checksum = checksum_choose(upload);
    nonce_make(upload);
    enum errc rc = upload_open(lane, upload);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = parts_copy(lane, upload);
    if (rc != ERRC_OK) {
        return rc;
    }
    const char *flaw = sums_check_any_type(upload);
    return flaw != NULL ? lane_error(lane, ERRC_CORRUPT, "%s", flaw) : upload_commit(lane, upload);
}

static bool is_worth_resuming(const struct copy_lane *lane, enum errc rc)
{
    return rc == ERRC_UNAVAILABLE || rc == ERRC_IO || rc == ERRC_TIMEOUT || rc == ERRC_NO_SPACE ||
           (rc == ERRC_CANCELED && !lane->has_ended);
}

/* Some sources count the tags only in the answer to a GET, so a HEAD without a count proves nothing. */
static enum errc tags_fetch(struct copy_lane *lane, struct version_copy *copy)
{
    const enum errc rc = version_copy_tags(lane, copy);
    if (copy->object.tag_count == 0 && rc == ERRC_DENIED) { /* like a plain object, it arrives without them and fails the comparison */
        error_clear(&lane->error);
        return ERRC_OK;
    }
    return rc;
}

enum errc upload_copy_run(struct copy_lane *lane, struct version_copy *copy)
{
    struct upload_copy upload = { .version = copy, .row = version_copy_row(lane, copy) };
    enum errc rc = tags_fetch(lane, copy);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = parts_plan(lane, &upload);
    if (rc == ERRC_OK) {
        rc = upload_fill(lane, &upload);
    }
    if (upload.exists && !is_worth_resuming(lane, rc)) {
        upload_abandon(lane, &upload);
        lane->has_advanced = false;
    }
    meta_call_end(&upload.found);
    mem_free(upload.parts);
    return rc;
}
