#include "gateway/data/edge_file.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/extent.h"
#include "common/base/mem.h"
#include "common/base/xxhash_stream.h"

#define MAGIC "CAIRNEDG"
#define VERSION 1
#define LABEL_ROOM_BYTES 4096
#define SEGMENT_BYTES_MIN (UINT64_C(1) << 20)
#define SEGMENTS_MAX 1024 /* a start reads the first record of each */
#define POSITION_MAX (UINT64_C(1) << 62)

enum { LABEL_VERSION = 8, LABEL_CLUSTER = 12, LABEL_RING = 28, LABEL_SALT = 36, LABEL_CRC = 52, LABEL_BYTES = 56 };
enum { HEAD_POSITION = 16, HEAD_NONCE = 24, HEAD_EXTENT = 32, HEAD_OFFSET = 48, HEAD_LENGTH = 52, HEAD_SUM = 56 };
STATIC_ASSERT(HEAD_SUM + 16 == EDGE_RECORD_HEAD_BYTES, "the head ends with its checksum");
STATIC_ASSERT(EDGE_RECORD_HEAD_BYTES + CELL_BYTES_MAX <= SEGMENT_BYTES_MIN, "every record fits a segment");

static bool read_whole(const struct edge_file *file, void *target, size_t bytes, uint64_t offset)
{
    size_t got = 0;
    return file->env->vt->pread(file->env, file->file, target, bytes, offset, &got, NULL) == ERRC_OK && got == bytes;
}

/* ---- the label ---- */

/* Where the disk takes none the cache works all the same, as far as it can, and is empty again at the next start. */
static void label_renew(struct edge_file *file, struct cluster_id cluster)
{
    uint8_t label[LABEL_BYTES] = MAGIC;
    env_random(file->env, file->salt, ID_BYTES);
    store_le32(label + LABEL_VERSION, VERSION);
    memcpy(label + LABEL_CLUSTER, cluster.bytes, ID_BYTES);
    store_le64(label + LABEL_RING, file->ring_bytes);
    memcpy(label + LABEL_SALT, file->salt, ID_BYTES);
    store_le32(label + LABEL_CRC, crc32c(label, LABEL_CRC));
    (void)file->env->vt->truncate(file->env, file->file, 0, NULL); /* what stays has another salt */
    (void)file->env->vt->pwritev(file->env, file->file, &(struct iovec){ label, sizeof(label) }, 1, 0, NULL);
}

static enum errc label_take(struct edge_file *file, const char *folder, struct cluster_id cluster, struct error *e)
{
    uint8_t label[LABEL_BYTES];
    bool is_known = read_whole(file, label, sizeof(label), 0) && memcmp(label, MAGIC, strlen(MAGIC)) == 0 &&
                    load_le32(label + LABEL_VERSION) == VERSION && load_le32(label + LABEL_CRC) == crc32c(label, LABEL_CRC);
    if (is_known && memcmp(label + LABEL_CLUSTER, cluster.bytes, ID_BYTES) != 0) {
        char id[ID_HEX_BYTES];
        id_hex(label + LABEL_CLUSTER, id);
        return error_set(e, ERRC_CONFLICT, "'%s' is the cache of another cluster, %s: name another directory, or delete its %s",
                         folder, id, EDGE_FILE_NAME);
    }
    if (is_known && load_le64(label + LABEL_RING) == file->ring_bytes) {
        memcpy(file->salt, label + LABEL_SALT, ID_BYTES);
    } else {
        label_renew(file, cluster);
    }
    return ERRC_OK;
}

static enum errc file_take(struct edge_file *file, const char *folder, struct error *e)
{
    struct env *env = file->env;
    struct error why = ERROR_INIT;
    char *path = mem_format("%s/" EDGE_FILE_NAME, folder);
    enum errc rc = env->vt->mkdir(env, folder, &why);
    if (rc == ERRC_OK || rc == ERRC_EXISTS) {
        error_clear(&why);
        rc = env->vt->open(env, path, ENV_OPEN_CREATE, &file->file, &why);
    }
    mem_free(path);
    rc = rc == ERRC_OK ? env->vt->lock(env, file->file, &why) : rc;
    if (rc == ERRC_CONFLICT) {
        return error_set(e, rc, "the cache '%s' is in use by another gateway: give each a directory of its own", folder);
    }
    return rc == ERRC_OK ? rc : error_set(e, rc, "cannot use '%s' for the cache: %s", folder, why.text);
}

enum errc edge_file_open(struct env *env, const char *folder, struct cluster_id cluster, uint64_t bytes, struct edge_file *ret,
                         struct error *e)
{
    ASSERT(bytes >= EDGE_FILE_BYTES_MIN);
    uint64_t room = bytes - LABEL_ROOM_BYTES;
    uint64_t segments = room / SEGMENT_BYTES_MIN < SEGMENTS_MAX ? room / SEGMENT_BYTES_MIN : SEGMENTS_MAX;
    struct edge_file file = { .env = env, .segment_bytes = room / segments, .ring_bytes = room / segments * segments };
    enum errc rc = file_take(&file, folder, e);
    rc = rc == ERRC_OK ? label_take(&file, folder, cluster, e) : rc;
    if (rc == ERRC_OK) {
        *ret = file;
    } else if (file.file != NULL) {
        edge_file_close(&file);
    }
    return rc;
}

void edge_file_close(struct edge_file *file)
{
    file->env->vt->close(file->env, file->file);
    file->file = NULL;
}

/* ---- records ---- */

static uint64_t offset_of(const struct edge_file *file, uint64_t position)
{
    return LABEL_ROOM_BYTES + position % file->ring_bytes;
}

static void head_make(const struct edge_file *file, uint64_t position, const struct edge_key *key, const uint8_t *bytes,
                      uint8_t ret_head[EDGE_RECORD_HEAD_BYTES])
{
    struct xxhash_stream sum;
    memcpy(ret_head, file->salt, ID_BYTES);
    store_le64(ret_head + HEAD_POSITION, position);
    store_le64(ret_head + HEAD_NONCE, key->nonce);
    memcpy(ret_head + HEAD_EXTENT, key->extent.bytes, ID_BYTES);
    store_le32(ret_head + HEAD_OFFSET, key->offset);
    store_le32(ret_head + HEAD_LENGTH, key->length);
    xxhash_stream_init(&sum, XXHASH_128);
    xxhash_stream_update(&sum, ret_head, HEAD_SUM);
    xxhash_stream_update(&sum, bytes, key->length);
    xxhash_stream_final(&sum, ret_head + HEAD_SUM);
    xxhash_stream_done(&sum);
}

enum errc edge_file_write(const struct edge_file *file, uint64_t position, const struct edge_key *key, const uint8_t *bytes,
                          struct error *e)
{
    ASSERT(key->length > 0 && key->length <= CELL_BYTES_MAX);
    ASSERT(position % file->segment_bytes + EDGE_RECORD_HEAD_BYTES + key->length <= file->segment_bytes);
    uint8_t head[EDGE_RECORD_HEAD_BYTES];
    head_make(file, position, key, bytes, head);
    const struct iovec parts[] = { { head, sizeof(head) }, { (void *)(uintptr_t)bytes, key->length } };
    return file->env->vt->pwritev(file->env, file->file, parts, 2, offset_of(file, position), e);
}

bool edge_file_read(const struct edge_file *file, uint64_t position, const struct edge_key *key, uint8_t *target)
{
    uint8_t found[EDGE_RECORD_HEAD_BYTES], wanted[EDGE_RECORD_HEAD_BYTES];
    uint64_t offset = offset_of(file, position);
    if (!read_whole(file, found, sizeof(found), offset) || !read_whole(file, target, key->length, offset + sizeof(found))) {
        return false;
    }
    head_make(file, position, key, target, wanted);
    return memcmp(found, wanted, sizeof(found)) == 0;
}

bool edge_file_peek(const struct edge_file *file, uint64_t place, uint64_t *ret_position, struct edge_key *ret_key)
{
    uint8_t head[EDGE_RECORD_HEAD_BYTES];
    if (!read_whole(file, head, sizeof(head), offset_of(file, place)) || memcmp(head, file->salt, ID_BYTES) != 0) {
        return false;
    }
    uint64_t position = load_le64(head + HEAD_POSITION);
    struct edge_key key = { load_le64(head + HEAD_NONCE), { { 0 } }, load_le32(head + HEAD_OFFSET), load_le32(head + HEAD_LENGTH) };
    memcpy(key.extent.bytes, head + HEAD_EXTENT, ID_BYTES);
    if (position < file->ring_bytes || position > POSITION_MAX || position % file->ring_bytes != place || key.length == 0 ||
        key.length > CELL_BYTES_MAX) {
        return false;
    }
    *ret_position = position;
    *ret_key = key;
    return true;
}
