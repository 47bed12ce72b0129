#include "jobs/own_object.h"

#include "common/base/checksum.h"
#include "common/base/hex.h"

void own_object_prepare(struct own_object *object, struct env *env, const struct job_file *file)
{
    uint8_t md5[MD5_BYTES];
    digest_once(DIGEST_MD5, file->bytes.data, file->bytes.len, md5);
    hex_encode(md5, MD5_BYTES, object->etag);
    checksum_once(CHECKSUM_CRC64NVME, file->bytes.data, file->bytes.len, object->sum);
    enc_reset(&object->key);
    enc_raw(&object->key, file->key.data, file->key.len);
    enc_reset(&object->headers);
    meta_pairs_append(&object->headers, slice_str("Content-Type"), slice_str(file->content_type));
    object->put = (struct meta_command){ .type = META_CMD_OBJECT_PUT };
    object->put.object_put = (struct meta_object_put){
        .bucket_id = file->bucket_id,
        .key = enc_slice(&object->key),
        .row = { .mtime_ms = env_wall_ms(env), .size = file->bytes.len, .checksum_algorithm = CHECKSUM_CRC64NVME,
                 .etag = slice_of(object->etag, 2 * MD5_BYTES) },
        .body = { .headers = enc_slice(&object->headers),
                  .checksum = { .algorithm = CHECKSUM_CRC64NVME, .value = slice_of(object->sum, 8) } },
    };
    env_random(env, &object->put.object_put.row.nonce, sizeof(object->put.object_put.row.nonce));
}

void own_object_written(struct own_object *object, const struct object_writer_result *data)
{
    struct meta_object_put *put = &object->put.object_put;
    put->session = data->session;
    put->map_revision = data->map_revision;
    put->body.data_kind = data->data_kind;
    put->body.inline_bytes = data->inline_bytes;
    put->body.ref_count = put->extent_count = data->extent_count;
    put->body.refs = data->refs;
    put->extents = data->extents;
}

void own_object_free(struct own_object *object)
{
    enc_free(&object->key);
    enc_free(&object->headers);
}
