#include "features/migration/copy/version_copy.h"

#include "common/base/assert.h"
#include "features/jobs/own_object.h"
#include "features/migration/copy/piece_copy.h"
#include "features/migration/copy/version_compare.h"
#include "features/migration/source/source_answer.h"
#include "gateway/keys/envelope.h"
#include "gateway/request/handler_request.h"
#include "gateway/s3/s3_etag.h"
#include "gateway/s3/s3_multipart.h"

#define ARENA_BYTES (8u << 20)

enum errc version_copy_tags(struct copy_lane *lane, struct version_copy *copy)
{
    return source_tags(lane->source, &copy->request, &copy->arena, &copy->object, &lane->error);
}

/* A class that a PUT could not name here, such as a MinIO tier or a restored GLACIER object, becomes STANDARD. */
static struct slice class_choose(const struct copy_lane *lane, struct slice name)
{
    const struct storage_class *class = storage_classes_find(&lane->bucket.classes, name);
    const bool is_known = class != NULL || s3_storage_class_valid(name);
    return is_known && !storage_class_is_remote(class) && !s3_storage_class_archive(name) ? name : SLICE_EMPTY;
}

struct meta_row version_copy_row(const struct copy_lane *lane, const struct version_copy *copy)
{
    struct meta_row row = { .mtime_ms = copy->entry->mtime_ms,
                            .size = copy->entry->size,
                            .etag = copy->object.etag,
                            .storage_class = class_choose(lane, copy->entry->storage_class) };
    env_random(copy_lane_env(lane), &row.nonce, sizeof(row.nonce));
    return row;
}

static enum errc marker_copy(struct copy_lane *lane, struct version_copy *copy)
{
    META_CALL(call);
    const struct meta_row row = version_copy_row(lane, copy);
    const struct meta_command command = {
        .type = META_CMD_OBJECT_DELETE,
        .import = copy->import,
        .object_delete = { .bucket_id = lane->bucket_id, .key = copy->entry->key, .nonce = row.nonce, .mtime_ms = row.mtime_ms },
    };
    const enum errc rc = copy_lane_propose(lane, &call, &command);
    copy->outcome = call.op.result.outcome;
    return rc;
}

static enum errc put_commit(struct version_copy *copy, struct piece_copy *piece, struct meta_command *command)
{
    struct copy_lane *lane = piece->lane;
    struct meta_object_put *put = &command->object_put;
    enum errc rc = lane_key_seal(lane, &copy->key, &copy->arena, &put->body, &put->attributes);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = piece_copy_finish(piece, command);
    if (rc != ERRC_OK) {
        return rc;
    }
    own_put_written(put, &piece->written);
    if (copy->key.is_used && envelope_close_inline(copy_lane_env(lane), lane_key_secret(&copy->key), &copy->arena, &put->body) != ERRC_OK) {
        return lane_error(lane, ERRC_INVALID, "it cannot be encrypted");
    }
    return piece_copy_commit(piece, command, &copy->outcome);
}

static struct meta_command put_make(const struct version_copy *copy, const struct piece_copy *piece, struct meta_row row)
{
    const struct source_object *object = &copy->object;
    const struct meta_checksum checksum = checksum_to_meta(object->checksum.kind != CHECKSUM_NONE ? &object->checksum : &piece->checksum);
    row.checksum_algorithm = checksum.algorithm;
    row.checksum_type = checksum.type;
    return (struct meta_command){
        .type = META_CMD_OBJECT_PUT,
        .import = copy->import,
        .object_put = { .bucket_id = piece->lane->bucket_id,
                        .key = copy->entry->key,
                        .row = row,
                        .attributes = object->attributes,
                        .body = { .headers = object->headers, .user_metadata = object->user_metadata, .checksum = checksum } },
    };
}

static enum errc piece_store(struct version_copy *copy, struct piece_copy *piece, struct meta_row row)
{
    char etag[S3_ETAG_BYTES];
    enum errc rc = piece_copy_receive(piece);
    if (rc != ERRC_OK) {
        return rc;
    }
    s3_etag_single(piece->md5, etag);
    const char *flaw = version_compare_sums(&copy->object, slice_str(etag), &piece->checksum);
    if (flaw != NULL) {
        return lane_error(piece->lane, ERRC_CORRUPT, "%s", flaw);
    }
    rc = copy->object.tag_count > 0 ? version_copy_tags(piece->lane, copy) : ERRC_OK;
    if (rc != ERRC_OK) {
        return rc;
    }
    if (row.etag.len == 0) {
        row.etag = slice_str(etag);
    }
    ASSERT(row.size == copy->object.size);
    ASSERT(copy->import.given);
    struct meta_command command = put_make(copy, piece, row);
    return put_commit(copy, piece, &command);
}

static enum errc whole_copy(struct copy_lane *lane, struct version_copy *copy)
{
    enum errc rc = lane_key_make(lane, &copy->key, copy->entry->key, &copy->object);
    if (rc != ERRC_OK) {
        return rc;
    }
    const struct meta_row row = version_copy_row(lane, copy);
    struct piece_copy piece = {
        .lane = lane,
        .params = { .length = row.size, .key = lane_key_secret(&copy->key), .owner.key = copy->entry->key },
        .storage_class = row.storage_class,
        .checksum.kind = copy->object.checksum.kind != CHECKSUM_NONE ? copy->object.checksum.kind : CHECKSUM_CRC64NVME,
    };
    rc = piece_store(copy, &piece, row);
    piece_copy_end(&piece);
    return rc;
}

static enum errc object_copy(struct copy_lane *lane, struct version_copy *copy)
{
    const struct remote_entry *entry = copy->entry;
    const bool has_parts = source_answer_part_count(entry->etag) > 0 || entry->size > S3_PART_BYTES_MAX;
    const enum errc rc = (has_parts ? source_head : source_get)(lane->source, &copy->request, &copy->arena, &copy->object, &lane->error);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (copy->object.size != entry->size) {
        return lane_error(lane, ERRC_CONFLICT, "the source lists %llu bytes but offers %llu", (unsigned long long)entry->size,
                          (unsigned long long)copy->object.size);
    }
    return has_parts ? upload_copy_run(lane, copy) : whole_copy(lane, copy);
}

enum errc version_copy_run(struct copy_lane *lane, void *data)
{
    struct version_copy *copy = data;
    *copy = (struct version_copy){ .entry = copy->entry, .import = copy->import, .request = copy_lane_request(lane, copy->entry) };
    arena_init(&copy->arena, ARENA_BYTES);
    const enum errc rc = copy->entry->is_marker ? marker_copy(lane, copy) : object_copy(lane, copy);
    lane_key_end(&copy->key);
    arena_done(&copy->arena);
    return rc;
}
