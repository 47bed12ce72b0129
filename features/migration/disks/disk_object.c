/* MinIO compresses each part, then encrypts it, and then divides it into shards. Each layer here reads from the one below. */
#include "features/migration/disks/disk_object.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/crc32c.h"
#include "common/base/digest.h"
#include "common/base/for_each.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "features/migration/disks/s2_block.h"
#include "features/remote/remote_answer.h"

#include <stdio.h>
#include <sys/param.h>

#define MD5_DIGITS         (2 * (size_t)MD5_BYTES)
#define SEALED_ETAG_DIGITS (2 * (size_t)(MD5_BYTES + DARE_OVERHEAD_BYTES))
#define CHUNK_HEAD_BYTES   4
#define CHUNK_SUM_BYTES    4
#define CHUNK_BYTES_MAX    (2 * S2_BLOCK_BYTES_MAX)
#define CRC_MASK_DELTA     0xa282ead8u

enum chunk_type { CHUNK_COMPRESSED, CHUNK_PLAIN, CHUNK_SKIPPABLE_MIN = 0x80 };
enum checksum_flag { SUM_SHA256 = 2, SUM_SHA1 = 4, SUM_CRC32 = 8, SUM_CRC32C = 16, SUM_OF_PARTS = 64, SUM_CRC64NVME = 256, SUM_FULL = 512 };

/* ---- what the metadata says ---- */

static struct slice system_entry(const struct disk_object *object, const char *name)
{
    struct slice value;
    (void)xl_metadata_find(object->agreed->version.system, name, &value);
    return value;
}

static uint64_t clear_bytes(const struct disk_object *object, const struct xl_part *part)
{
    const uint64_t overhead = object->encryption != SSE_NONE ? howmany(part->stored_bytes, DARE_PACKAGE_BYTES) * DARE_OVERHEAD_BYTES : 0;
    return part->stored_bytes - MIN(overhead, part->stored_bytes);
}

static void sizes_find(struct disk_object *object)
{
    uint64_t stated = 0;
    const bool is_stated = remote_answer_number(system_entry(object, "x-minio-internal-actual-size"), &stated) && stated < INT64_MAX;
    FOR_EACH_OF (part, object->parts, object->part_count) {
        if (!object->is_compressed) {
            part->size = (int64_t)clear_bytes(object, part);
        } else if (part->size < 0 && object->part_count == 1 && is_stated) {
            part->size = (int64_t)stated;
        } else if (part->size < 0) {
            part->size = 0;
            object->obstacle = "it is compressed, and its size is not recorded. Read it with MinIO, and upload it again";
        }
        object->size += (uint64_t)part->size;
    }
}

/* Returns whether the object's key is known. */
static bool obstacle_find(struct disk_object *object)
{
    const struct minio_drives *drives = object->view->drives;
    const struct slice compression = system_entry(object, "x-minio-internal-compression");
    const bool has_key =
        (object->encryption == SSE_S3 || object->encryption == SSE_KMS) && drives->has_master_key &&
        minio_crypto_object_key(drives->master_key, object->key->bucket, object->key->name, &object->agreed->version, object->object_key);
    if (slice_equal_str(system_entry(object, "x-minio-internal-transition-status"), "complete")) {
        object->obstacle = "MinIO has moved it to a tier. Read it with MinIO, and upload it again";
    } else if (object->encryption == SSE_CUSTOMER) {
        object->obstacle = "only its client has the key (SSE-C). Read it with MinIO, and upload it again";
    } else if (object->encryption != SSE_NONE && !has_key) {
        object->obstacle = "it is encrypted by KES, or by another MINIO_KMS_SECRET_KEY. Read it with MinIO, and upload it again";
    } else if (object->is_compressed && !slice_equal_str(compression, "klauspost/compress/s2") &&
               !slice_equal_str(compression, "golang/snappy/LZ77")) {
        object->obstacle = "its compression is not known. Read it with MinIO, and upload it again";
    }
    return has_key;
}

/* The stored ETag of an encrypted object is encrypted too. Clients see its MD5 only with SSE-S3, and otherwise the last digits. */
static void etag_find(struct disk_object *object, bool has_key)
{
    struct slice etag;
    uint8_t sealed[SEALED_ETAG_DIGITS / 2];
    struct enc md5 = ENC_INIT;
    (void)xl_metadata_find(object->agreed->version.user, "etag", &etag);
    const bool is_sealed =
        object->encryption != SSE_NONE && etag.len == SEALED_ETAG_DIGITS && hex_decode((const char *)etag.data, etag.len, sealed);
    if (is_sealed && has_key && object->encryption == SSE_S3 &&
        minio_crypto_value_open(object->object_key, "SSE-etag", slice_of(sealed, sizeof(sealed)), &md5)) {
        hex_encode(md5.data, MD5_BYTES, object->etag);
    } else if (remote_answer_etag(is_sealed ? slice_skip(etag, etag.len - MD5_DIGITS) : etag, &etag)) {
        (void)snprintf(object->etag, sizeof(object->etag), "%.*s", (int)etag.len, (const char *)etag.data);
    }
    enc_free(&md5);
}

static enum checksum_kind checksum_kind_of(uint64_t flags)
{
    static const struct {
        enum checksum_flag flag;
        enum checksum_kind kind;
    } kinds[] = { { SUM_SHA256, CHECKSUM_SHA256 },
                  { SUM_SHA1, CHECKSUM_SHA1 },
                  { SUM_CRC32, CHECKSUM_CRC32 },
                  { SUM_CRC32C, CHECKSUM_CRC32C },
                  { SUM_CRC64NVME, CHECKSUM_CRC64NVME } };
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if ((flags & kinds[i].flag) != 0) {
            return kinds[i].kind;
        }
    }
    return CHECKSUM_NONE;
}

static void checksum_find(struct disk_object *object, bool has_key)
{
    struct enc opened = ENC_INIT;
    struct slice stored = system_entry(object, "x-minio-internal-crc");
    if (object->encryption != SSE_NONE) {
        stored =
            has_key && minio_crypto_value_open(object->object_key, "object-checksum", stored, &opened) ? enc_slice(&opened) : SLICE_EMPTY;
    }
    struct dec input = dec_of(stored);
    const uint64_t flags = dec_uint(&input);
    struct checksum_value sum = { .kind = checksum_kind_of(flags), .type = CHECKSUM_FULL_OBJECT };
    dec_copy(&input, sum.bytes, checksum_bytes(sum.kind));
    if ((flags & SUM_OF_PARTS) != 0 && (flags & SUM_FULL) == 0 && sum.kind != CHECKSUM_CRC64NVME) {
        sum.type = CHECKSUM_COMPOSITE;
        sum.part_count = dec_uint32(&input);
    }
    if (!input.failed && sum.kind != CHECKSUM_NONE) {
        object->checksum = sum;
    }
    enc_free(&opened);
}

void disk_object_open(struct disk_object *ret, const struct drive_view *view, const struct disk_key *key,
                      const struct agreed_version *agreed)
{
    const struct xl_version *version = &agreed->version;
    struct slice unused;
    ASSERT(!version->is_marker);
    *ret = (struct disk_object){ .view = view,
                                 .key = key,
                                 .agreed = agreed,
                                 .encryption = minio_crypto_mode(version),
                                 .part_count = version->part_count,
                                 .parts = mem_zalloc(((size_t)version->part_count + 1) * sizeof(*ret->parts)),
                                 .is_compressed = xl_metadata_find(version->system, "x-minio-internal-compression", &unused),
                                 .has_part_keys = xl_metadata_find(version->system, "x-minio-internal-encrypted-multipart", &unused) };
    xl_version_parts(version, ret->parts);
    sizes_find(ret);
    const bool has_key = obstacle_find(ret);
    etag_find(ret, has_key);
    checksum_find(ret, has_key);
}

void disk_object_end(struct disk_object *object)
{
    part_blocks_end(&object->blocks);
    enc_free(&object->sealed);
    enc_free(&object->clear);
    enc_free(&object->chunk);
    enc_free(&object->plain);
    mem_free(object->parts);
    mem_wipe(object, sizeof(*object));
}

/* ---- the layers ---- */

typedef enum errc layer_read(struct disk_object *object, uint64_t offset, struct slice *ret_bytes, struct error *e);

static enum errc layer_copy(struct disk_object *object, layer_read *read, uint64_t offset, size_t len, struct enc *out, struct error *e)
{
    for (enc_reset(out); out->len < len;) {
        struct slice bytes = SLICE_EMPTY;
        const enum errc rc = read(object, offset + out->len, &bytes, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        enc_raw(out, bytes.data, MIN(bytes.len, len - out->len));
    }
    return ERRC_OK;
}

static enum errc stored_read(struct disk_object *object, uint64_t offset, struct slice *ret_bytes, struct error *e)
{
    return part_blocks_read(&object->blocks, offset, ret_bytes, e);
}

static enum errc package_load(struct disk_object *object, uint64_t offset, struct error *e)
{
    const struct xl_part *part = &object->parts[object->part];
    const uint64_t number = offset / DARE_PAYLOAD_BYTES, start = number * DARE_PACKAGE_BYTES;
    enc_reset(&object->clear);
    if (offset >= clear_bytes(object, part)) {
        return error_set(e, ERRC_CORRUPT, "its part %u is shorter than its metadata says", part->number);
    }
    const size_t len = MIN(DARE_PACKAGE_BYTES, part->stored_bytes - start);
    const enum errc rc = layer_copy(object, stored_read, start, len, &object->sealed, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (!minio_crypto_package_open(object->part_key, (uint32_t)number, start + len == part->stored_bytes, enc_slice(&object->sealed),
                                   enc_reserve(&object->clear, len - DARE_OVERHEAD_BYTES))) {
        enc_reset(&object->clear);
        return error_set(e, ERRC_CORRUPT, "its part %u cannot be decrypted", part->number);
    }
    object->clear_start = number * DARE_PAYLOAD_BYTES;
    return ERRC_OK;
}

static enum errc clear_read(struct disk_object *object, uint64_t offset, struct slice *ret_bytes, struct error *e)
{
    if (object->encryption == SSE_NONE) {
        return stored_read(object, offset, ret_bytes, e);
    }
    const bool is_loaded = offset >= object->clear_start && offset - object->clear_start < object->clear.len;
    const enum errc rc = is_loaded ? ERRC_OK : package_load(object, offset, e);
    *ret_bytes = slice_skip(enc_slice(&object->clear), offset - object->clear_start);
    return rc;
}

static bool chunk_decode(enum chunk_type type, struct slice chunk, struct enc *out)
{
    const struct slice body = slice_skip(chunk, CHUNK_SUM_BYTES);
    if (chunk.len < CHUNK_SUM_BYTES || type > CHUNK_PLAIN || (type == CHUNK_COMPRESSED && !s2_block_decode(body, out))) {
        return false;
    }
    if (type == CHUNK_PLAIN) {
        enc_raw(out, body.data, body.len);
    }
    const uint32_t crc = crc32c_update(0, out->data, out->len);
    return load_le32(chunk.data) == (crc >> 15 | crc << 17) + CRC_MASK_DELTA;
}

static enum errc chunk_load(struct disk_object *object, struct error *e)
{
    object->plain_start += object->plain.len;
    enc_reset(&object->plain);
    enum errc rc = layer_copy(object, clear_read, object->next_chunk, CHUNK_HEAD_BYTES, &object->chunk, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    const enum chunk_type type = object->chunk.data[0];
    const uint32_t len = load_le32(object->chunk.data) >> 8;
    object->next_chunk += CHUNK_HEAD_BYTES + len;
    if (type >= CHUNK_SKIPPABLE_MIN) {
        return ERRC_OK;
    }
    rc = layer_copy(object, clear_read, object->next_chunk - len, MIN(len, CHUNK_BYTES_MAX), &object->chunk, e);
    if (rc == ERRC_OK && !chunk_decode(type, enc_slice(&object->chunk), &object->plain)) {
        enc_reset(&object->plain);
        return error_set(e, ERRC_CORRUPT, "its part %u cannot be decompressed", object->parts[object->part].number);
    }
    return rc;
}

/* Offsets only grow. */
static enum errc plain_read(struct disk_object *object, uint64_t offset, struct slice *ret_bytes, struct error *e)
{
    if (!object->is_compressed) {
        return clear_read(object, offset, ret_bytes, e);
    }
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && offset - object->plain_start >= object->plain.len) {
        rc = chunk_load(object, e);
    }
    *ret_bytes = slice_skip(enc_slice(&object->plain), offset - object->plain_start);
    return rc;
}

/* ---- ranges ---- */

static void part_begin(struct disk_object *object)
{
    const struct xl_part *part = &object->parts[object->part];
    uint8_t number[sizeof(uint32_t)];
    part_blocks_begin(&object->blocks, object->view, object->key, object->agreed, *part);
    enc_reset(&object->clear);
    enc_reset(&object->plain);
    object->next_chunk = object->plain_start = 0;
    memcpy(object->part_key, object->object_key, MINIO_KEY_BYTES);
    if (object->has_part_keys) {
        store_le32(number, part->number);
        hmac_sha256(slice_of(object->object_key, MINIO_KEY_BYTES), slice_of(number, sizeof(number)), object->part_key);
    }
}

void disk_object_seek(struct disk_object *object, uint64_t first, uint64_t length)
{
    ASSERT(object->obstacle == NULL && first <= object->size && length <= object->size - first);
    object->position = first;
    object->end = first + length;
}

enum errc disk_object_read(struct disk_object *object, struct slice *ret_bytes, struct error *e)
{
    *ret_bytes = SLICE_EMPTY;
    if (object->position == object->end) {
        return ERRC_OK;
    }
    while (object->position >= (uint64_t)object->parts[object->part].size) {
        const uint64_t passed = (uint64_t)object->parts[object->part++].size;
        object->position -= passed;
        object->end -= passed;
        part_blocks_end(&object->blocks);
    }
    if (object->blocks.view == NULL) {
        part_begin(object);
    }
    struct slice bytes = SLICE_EMPTY;
    const enum errc rc = plain_read(object, object->position, &bytes, e);
    if (rc == ERRC_OK) {
        *ret_bytes = slice_of(bytes.data, MIN(bytes.len, MIN(object->end, (uint64_t)object->parts[object->part].size) - object->position));
        object->position += ret_bytes->len;
    }
    return rc;
}
