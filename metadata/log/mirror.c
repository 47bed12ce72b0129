#include "metadata/log/mirror.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/env_replace.h"
#include "common/base/mem.h"
#include "metadata/log/log_archive.h"
#include "metadata/log/mirror_files.h"
#include "metadata/log/snapshot_message.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STATE_MAGIC 0x3154534e52494143u /* "CAIRNST1" */
#define STATE_FORMAT 2
#define STATE_BYTES_MAX (1u << 20)
#define SEGMENT_MAGIC 0x31474f4c4e524143u /* "CARNLOG1" */
#define SEGMENT_FORMAT 1
#define RECORD_MAGIC 0x31524c43u /* "CLR1" */
#define ZERO_STEPS_PER_SEGMENT 32
#define FIRST_ZEROS_DIVISOR    64
#define ZERO_AHEAD_WRITE_MAX (64u << 10) /* longer writes do not gain enough to pay for writing every block twice */

enum { DIR_MIRROR = 1, DIR_COUNTED = 2 };

STATIC_ASSERT(LOG_RECORD_HEADER_BYTES == 48, "docs/formats/metadata-log.md");

void mirror_init(struct mirror *mirror, struct env *env, struct cluster_id cluster, struct disk_id disk,
                 const char *path)
{
    *mirror = (struct mirror){ .env = env, .cluster = cluster, .disk = disk, .segment_bytes = LOG_SEGMENT_BYTES,
                               .dir = mem_format("%s/metadata", path) };
}

void mirror_done(struct mirror *mirror)
{
    if (mirror->segment != NULL) {
        mirror->env->vt->close(mirror->env, mirror->segment);
    }
    mem_free(mirror->dir);
    *mirror = (struct mirror){ .segment = NULL };
}

enum errc mirror_create(struct mirror *mirror, struct error *e)
{
    struct error why = ERROR_INIT;
    enum errc rc = mirror->env->vt->mkdir(mirror->env, mirror->dir, &why);
    if (rc != ERRC_OK && rc != ERRC_EXISTS) {
        return error_set(e, rc, "%s", why.text);
    }
    char *slash = strrchr(mirror->dir, '/');
    char *parent = mem_strndup(mirror->dir, (size_t)(slash - mirror->dir));
    rc = mirror->env->vt->fsync_dir(mirror->env, parent, e);
    mem_free(parent);
    return rc;
}

/* ---- state ---- */

static void state_encode(struct enc *out, const struct mirror_state *state)
{
    enc_u64(out, STATE_MAGIC);
    enc_u32(out, STATE_FORMAT);
    enc_raw(out, state->cluster.bytes, ID_BYTES);
    enc_raw(out, state->self.bytes, ID_BYTES);
    enc_u64(out, state->generation);
    enc_u64(out, state->nonce);
    enc_u64(out, state->term);
    enc_u64(out, state->vote);
    enc_u64(out, state->raft_id);
    enc_u64(out, state->install_index);
    members_encode(out, &state->members);
    enc_u32(out, state->wanted);
    enc_u32(out, state->dir_count);
    for (uint32_t i = 0; i < state->dir_count; i++) {
        enc_raw(out, state->dirs[i].disk.bytes, ID_BYTES);
        enc_bytes(out, slice_str(state->dirs[i].path));
        enc_u8(out, (uint8_t)((state->dirs[i].is_mirror ? DIR_MIRROR : 0) | (state->dirs[i].is_counted ? DIR_COUNTED : 0)));
    }
    enc_u32(out, crc32c(out->data, out->len));
}

static enum errc state_decode(struct slice bytes, const char *path, struct mirror_state *state, struct error *e)
{
    struct dec dec = dec_of(bytes);
    if (bytes.len < 16 || load_le32(bytes.data + bytes.len - 4) != crc32c(bytes.data, bytes.len - 4) ||
        dec_u64(&dec) != STATE_MAGIC) {
        return error_set(e, ERRC_CORRUPT, "'%s' is damaged", path);
    }
    uint32_t format = dec_u32(&dec);
    if (format != STATE_FORMAT) {
        return error_set(e, ERRC_FORMAT, "'%s' has format %u, this program knows %d", path, format, STATE_FORMAT);
    }
    dec_copy(&dec, state->cluster.bytes, ID_BYTES);
    dec_copy(&dec, state->self.bytes, ID_BYTES);
    state->generation = dec_u64(&dec);
    state->nonce = dec_u64(&dec);
    state->term = dec_u64(&dec);
    state->vote = dec_u64(&dec);
    state->raft_id = dec_u64(&dec);
    state->install_index = dec_u64(&dec);
    members_decode(&dec, &state->members);
    state->wanted = dec_u32(&dec);
    state->dir_count = dec_u32(&dec);
    for (uint32_t i = 0; i < state->dir_count && i < MIRROR_DIRS_MAX; i++) {
        dec_copy(&dec, state->dirs[i].disk.bytes, ID_BYTES);
        struct slice text = dec_bytes(&dec);
        (void)snprintf(state->dirs[i].path, MIRROR_PATH_BYTES, "%.*s", (int)text.len, (const char *)text.data);
        uint8_t flags = dec_u8(&dec);
        state->dirs[i].is_mirror = (flags & DIR_MIRROR) != 0;
        state->dirs[i].is_counted = (flags & DIR_COUNTED) != 0;
    }
    (void)dec_u32(&dec); /* the CRC, checked above */
    return dec_done(&dec) && state->dir_count <= MIRROR_DIRS_MAX ? ERRC_OK
                                                                 : error_set(e, ERRC_CORRUPT, "'%s' is damaged", path);
}

enum errc mirror_file_read(struct env *env, const char *path, uint64_t bytes_max, struct enc *out, struct error *e)
{
    struct env_file *file = NULL;
    struct env_stat stat;
    enum errc rc = env->vt->open(env, path, ENV_OPEN_READ, &file, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = env->vt->stat_file(env, file, &stat, e);
    if (rc == ERRC_OK && stat.size > bytes_max) {
        rc = error_set(e, ERRC_CORRUPT, "'%s' is too large", path);
    }
    if (rc == ERRC_OK) {
        size_t len = 0;
        uint8_t *at = enc_reserve(out, (size_t)stat.size);
        rc = env->vt->pread(env, file, at, (size_t)stat.size, 0, &len, e);
        out->len -= (size_t)stat.size - len;
    }
    env->vt->close(env, file);
    return rc;
}

enum errc mirror_state_read(struct mirror *mirror, struct mirror_state *ret_state, struct error *e)
{
    char *path = mem_format("%s/state", mirror->dir);
    struct enc bytes = ENC_INIT;
    enum errc rc = mirror_file_read(mirror->env, path, STATE_BYTES_MAX, &bytes, e);
    if (rc == ERRC_OK) {
        *ret_state = (struct mirror_state){ .generation = 0 };
        rc = state_decode(enc_slice(&bytes), path, ret_state, e);
    }
    enc_free(&bytes);
    mem_free(path);
    return rc;
}

enum errc mirror_state_write(struct mirror *mirror, const struct mirror_state *state, struct error *e)
{
    struct mirror_state *own = mem_alloc(sizeof(*own));
    struct enc bytes = ENC_INIT;
    *own = *state;
    own->self = mirror->disk;
    state_encode(&bytes, own);
    enum errc rc = env_file_replace(mirror->env, mirror->dir, "state", enc_slice(&bytes), e);
    enc_free(&bytes);
    mem_free(own);
    return rc;
}

/* ---- records ---- */

uint32_t log_record_mark(struct cluster_id cluster)
{
    return RECORD_MAGIC ^ crc32c(cluster.bytes, ID_BYTES);
}

uint32_t log_record_encode(struct enc *out, struct cluster_id cluster, uint64_t index, uint64_t term, uint8_t type,
                           uint64_t batch_first, uint32_t chain, struct slice data)
{
    ASSERT(data.len <= LOG_ENTRY_BYTES_MAX);
    uint8_t *header = enc_reserve(out, LOG_RECORD_HEADER_BYTES);
    store_le32(header, log_record_mark(cluster));
    store_le64(header + 8, index);
    store_le64(header + 16, term);
    store_le64(header + 24, batch_first);
    store_le32(header + 32, type);
    store_le32(header + 36, (uint32_t)data.len);
    store_le32(header + 40, crc32c(data.data, data.len));
    store_le32(header + 44, chain);
    uint32_t crc = crc32c(header + 8, LOG_RECORD_HEADER_BYTES - 8);
    store_le32(header + 4, crc);
    enc_raw(out, data.data, data.len);
    return crc;
}

/* ---- segments ---- */

enum errc mirror_segments_list(const struct mirror *mirror, struct index_names *ret_names, struct error *e)
{
    return index_names_list(mirror->env, mirror->dir, LOG_SEGMENT_PREFIX, ret_names, e);
}

char *mirror_segment_path(const struct mirror *mirror, uint64_t first)
{
    return index_names_path(mirror->dir, LOG_SEGMENT_PREFIX, first);
}

void mirror_segment_header(const struct mirror *mirror, uint64_t first, uint32_t chain_seed,
                           uint8_t header[SEGMENT_HEADER_BYTES])
{
    memset(header, 0, SEGMENT_HEADER_BYTES);
    store_le64(header, SEGMENT_MAGIC);
    store_le32(header + 8, SEGMENT_FORMAT);
    memcpy(header + 12, mirror->cluster.bytes, ID_BYTES);
    store_le64(header + 28, first);
    store_le32(header + 36, chain_seed);
    store_le32(header + 60, crc32c(header, 60));
}

enum errc mirror_segment_adopt(struct mirror *mirror, uint64_t first, uint64_t end, struct error *e)
{
    struct env_stat stat;
    enum errc rc = mirror->env->vt->stat_file(mirror->env, mirror->segment, &stat, e);
    if (rc == ERRC_OK) {
        mirror->segment_inode = stat.inode;
        mirror->segment_first = first;
        mirror->segment_end = end;
        mirror->zeros_end = 0;
        mirror->rolls = false;
    }
    return rc;
}

/* Header and name are durable before the first record is written: a damaged header before a whole record is damage. */
static enum errc segment_begin(struct mirror *mirror, uint64_t first, uint32_t chain_seed, struct error *e)
{
    struct env *env = mirror->env;
    uint8_t header[SEGMENT_HEADER_BYTES];
    const struct iovec part = { header, sizeof(header) };
    char *path = mirror_segment_path(mirror, first);
    mirror_close(mirror);
    mirror_segment_header(mirror, first, chain_seed, header);
    enum errc rc = env->vt->open(env, path, ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &mirror->segment, e);
    rc = rc == ERRC_OK ? env->vt->pwritev(env, mirror->segment, &part, 1, 0, e) : rc;
    rc = rc == ERRC_OK ? env->vt->fdatasync(env, mirror->segment, e) : rc;
    rc = rc == ERRC_OK ? env->vt->fsync_dir(env, mirror->dir, e) : rc;
    rc = rc == ERRC_OK ? mirror_segment_adopt(mirror, first, SEGMENT_HEADER_BYTES, e) : rc;
    mem_free(path);
    return rc;
}

static enum errc segment_reachable(const struct mirror *mirror, struct error *e)
{
    struct env_stat stat;
    char *path = mirror_segment_path(mirror, mirror->segment_first);
    enum errc rc = mirror->env->vt->stat_path(mirror->env, path, &stat, e);
    if (rc == ERRC_OK && stat.inode != mirror->segment_inode) {
        rc = error_set(e, ERRC_IO, "'%s' was replaced by another file", path);
    }
    mem_free(path);
    return rc;
}

/* A sync is much cheaper if the file does not grow, so a short write at its end is followed by zeros for the next writes to replace.
 * Loading cuts them off like a torn write. A full segment has none left, and a short one gets few, so they never outweigh the records. */
static enum errc zeros_write_ahead(struct mirror *mirror, size_t written_bytes, struct error *e)
{
    static uint8_t zeros[LOG_SEGMENT_BYTES / ZERO_STEPS_PER_SEGMENT]; /* not const, which would store it in the binary */
    const uint64_t end = mirror->segment_end + written_bytes, whole_step = mirror->segment_bytes / ZERO_STEPS_PER_SEGMENT;
    const uint64_t step = end < whole_step ? end : whole_step;
    ASSERT(step <= sizeof(zeros));
    if (written_bytes > ZERO_AHEAD_WRITE_MAX || end <= mirror->zeros_end || step < whole_step / FIRST_ZEROS_DIVISOR ||
        end >= mirror->segment_bytes) {
        return ERRC_OK;
    }
    mirror->zeros_end = end + step < mirror->segment_bytes ? end + step : mirror->segment_bytes;
    const struct iovec part = { zeros, (size_t)(mirror->zeros_end - end) };
    struct error why = ERROR_INIT;
    const enum errc rc = mirror->env->vt->pwritev(mirror->env, mirror->segment, &part, 1, end, &why);
    if (rc == ERRC_OK || rc == ERRC_NO_SPACE) { /* the records did fit */
        return ERRC_OK;
    }
    return error_set(e, rc, "%s", why.text);
}

static enum errc segment_shorten(struct mirror *mirror, uint64_t size, struct error *e)
{
    struct env *env = mirror->env;
    const enum errc rc = env->vt->truncate(env, mirror->segment, size, e);
    return rc == ERRC_OK ? env->vt->fdatasync(env, mirror->segment, e) : rc;
}

/* Zeros count as damage in any segment but the last, so their removal must be durable before another segment exists. */
static enum errc zeros_remove(struct mirror *mirror, struct error *e)
{
    if (mirror->zeros_end <= mirror->segment_end) {
        return ERRC_OK;
    }
    ASSERT(mirror->segment != NULL); /* see mirror_close() */
    return segment_shorten(mirror, mirror->segment_end, e);
}

enum errc mirror_append(struct mirror *mirror, struct slice records, uint64_t first_index, uint32_t chain_seed,
                        struct error *e)
{
    struct env *env = mirror->env;
    if (mirror->segment == NULL || mirror->rolls || mirror->segment_end >= mirror->segment_bytes) {
        enum errc rc = zeros_remove(mirror, e);
        if (rc == ERRC_OK) {
            rc = segment_begin(mirror, first_index, chain_seed, e);
        }
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    const struct iovec part = { (void *)(uintptr_t)records.data, records.len };
    enum errc rc = env->vt->pwritev(env, mirror->segment, &part, 1, mirror->segment_end, e);
    if (rc == ERRC_OK) {
        rc = zeros_write_ahead(mirror, records.len, e);
    }
    rc = rc == ERRC_OK ? env->vt->fdatasync(env, mirror->segment, e) : rc;
    rc = rc == ERRC_OK ? segment_reachable(mirror, e) : rc;
    if (rc == ERRC_OK) {
        mirror->segment_end += records.len;
    }
    return rc;
}

void mirror_roll(struct mirror *mirror)
{
    mirror->rolls = true;
}

void mirror_close(struct mirror *mirror)
{
    if (mirror->segment != NULL) {
        mirror->env->vt->close(mirror->env, mirror->segment);
        mirror->segment = NULL;
    }
}

/* ---- cutting and copying ---- */

enum errc mirror_cut(struct mirror *mirror, uint64_t index, struct error *e)
{
    struct index_names names = { .count = 0 };
    enum errc rc = mirror_segments_list(mirror, &names, e);
    for (size_t i = 0; i + 1 < names.count && rc == ERRC_OK; i++) {
        if (names.indexes[i + 1] <= index) { /* the next segment begins where this one ends */
            char *path = mirror_segment_path(mirror, names.indexes[i]);
            rc = mirror->env->vt->unlink(mirror->env, path, e);
            /* One at a time, the oldest first: after a crash no gap may stand between segments that are left. */
            rc = rc == ERRC_OK ? mirror->env->vt->fsync_dir(mirror->env, mirror->dir, e) : rc;
            mem_free(path);
        }
    }
    index_names_free(&names);
    return rc;
}

static enum errc segment_copy(struct mirror *mirror, const struct mirror *source, uint64_t first, struct error *e)
{
    struct env *env = mirror->env;
    char *from = mirror_segment_path(source, first);
    char *to = mirror_segment_path(mirror, first);
    struct enc bytes = ENC_INIT;
    struct env_file *file = NULL;
    enum errc rc = mirror_file_read(env, from, SEGMENT_BYTES_MAX, &bytes, e) == ERRC_OK ? ERRC_OK : ERRC_CORRUPT;
    const bool is_open = first == source->segment_first && source->segment != NULL;
    if (is_open && bytes.len > source->segment_end) {
        bytes.len = (size_t)source->segment_end; /* the next record must not land behind the source's zeros */
    }
    rc = rc == ERRC_OK ? env->vt->open(env, to, ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &file, e) : rc;
    if (rc == ERRC_OK) {
        const struct iovec part = { bytes.data, bytes.len };
        rc = env->vt->pwritev(env, file, &part, 1, 0, e);
        rc = rc == ERRC_OK ? env->vt->fdatasync(env, file, e) : rc;
        if (rc == ERRC_OK && is_open) {
            mirror->segment = file;
            rc = mirror_segment_adopt(mirror, first, bytes.len, e);
        } else {
            env->vt->close(env, file);
        }
    }
    enc_free(&bytes);
    mem_free(to);
    mem_free(from);
    return rc;
}

/* Where the record of `index` begins in the bytes of the segment that begins with `first`; 0: it is not there. */
static size_t record_place(struct slice bytes, uint64_t first, uint64_t index)
{
    size_t at = SEGMENT_HEADER_BYTES;
    for (uint64_t i = first; i < index; i++) {
        if (at > bytes.len || bytes.len - at < LOG_RECORD_HEADER_BYTES || load_le64(bytes.data + at + 8) != i) {
            return 0;
        }
        at += LOG_RECORD_HEADER_BYTES + load_le32(bytes.data + at + 36);
    }
    return at <= bytes.len ? at : 0;
}

/* Shortens the open segment, which holds `bytes`, to `end`, one write at a time. After a power cut, a truncated file may have its old size
 * but zeros at the cut. With a later write behind them, they would look like damage to an acknowledged record. */
static enum errc writes_remove(struct mirror *mirror, struct slice bytes, size_t end, struct error *e)
{
    const uint32_t mark = log_record_mark(mirror->cluster);
    ASSERT(bytes.len >= SEGMENT_HEADER_BYTES);
    for (size_t at = bytes.len - LOG_RECORD_HEADER_BYTES; at > end; at--) {
        struct log_record record;
        if (!log_record_header_parse(bytes.data + at, mark, &record) || record.index != record.batch_first) {
            continue;
        }
        const enum errc rc = segment_shorten(mirror, at, e);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    return segment_shorten(mirror, end, e);
}

static enum errc segment_truncate(struct mirror *mirror, uint64_t first, uint64_t index, struct error *e)
{
    struct env *env = mirror->env;
    struct enc bytes = ENC_INIT;
    char *path = mirror_segment_path(mirror, first);
    mirror_close(mirror);
    enum errc rc = mirror_file_read(env, path, SEGMENT_BYTES_MAX, &bytes, e);
    size_t end = rc == ERRC_OK ? record_place(enc_slice(&bytes), first, index) : 0;
    if (rc == ERRC_OK && end == 0) {
        rc = error_set(e, ERRC_CORRUPT, "'%s' has no record %llu", path, (unsigned long long)index - 1);
    }
    rc = rc == ERRC_OK ? env->vt->open(env, path, 0, &mirror->segment, e) : rc;
    if (rc == ERRC_OK) {
        rc = writes_remove(mirror, enc_slice(&bytes), end, e);
    }
    rc = rc == ERRC_OK ? mirror_segment_adopt(mirror, first, end, e) : rc;
    enc_free(&bytes);
    mem_free(path);
    return rc;
}

enum errc mirror_truncate(struct mirror *mirror, uint64_t index, struct error *e)
{
    struct index_names names = { .count = 0 };
    enum errc rc = mirror_segments_list(mirror, &names, e);
    size_t kept = names.count;
    for (; kept > 0 && names.indexes[kept - 1] >= index && rc == ERRC_OK; kept--) { /* the last first: no gap */
        char *path = mirror_segment_path(mirror, names.indexes[kept - 1]);
        mirror_close(mirror);
        rc = mirror->env->vt->unlink(mirror->env, path, e);
        rc = rc == ERRC_OK ? mirror->env->vt->fsync_dir(mirror->env, mirror->dir, e) : rc;
        mem_free(path);
    }
    if (rc == ERRC_OK && kept == 0) {
        rc = error_set(e, ERRC_CORRUPT, "'%s' has no log before index %llu", mirror->dir, (unsigned long long)index);
    }
    rc = rc == ERRC_OK ? segment_truncate(mirror, names.indexes[kept - 1], index, e) : rc;
    index_names_free(&names);
    return rc;
}

enum errc mirror_log_wipe(struct mirror *mirror, struct error *e)
{
    struct index_names names = { .count = 0 };
    mirror_close(mirror);
    mirror->zeros_end = 0;
    enum errc rc = mirror_segments_list(mirror, &names, e);
    for (size_t i = 0; i < names.count && rc == ERRC_OK; i++) {
        char *path = mirror_segment_path(mirror, names.indexes[i]);
        rc = mirror->env->vt->unlink(mirror->env, path, e);
        mem_free(path);
    }
    index_names_free(&names);
    return rc != ERRC_OK ? rc : log_archive_wipe(mirror->env, mirror->dir, e);
}

enum errc mirror_log_copy(struct mirror *mirror, const struct mirror *source, uint64_t last, struct error *e)
{
    struct index_names names = { .count = 0 };
    struct log_contents contents;
    enum errc rc = mirror_log_wipe(mirror, e);
    if (rc == ERRC_OK && mirror_segments_list(source, &names, e) != ERRC_OK) {
        rc = ERRC_CORRUPT;
    }
    for (size_t i = 0; i < names.count && rc == ERRC_OK; i++) {
        rc = segment_copy(mirror, source, names.indexes[i], e);
    }
    rc = rc == ERRC_OK ? mirror->env->vt->fsync_dir(mirror->env, mirror->dir, e) : rc;
    if (rc == ERRC_OK) { /* damage that lay in the source unseen must not count as a second copy */
        rc = mirror_log_read(mirror, last, &contents, e);
        if (rc == ERRC_OK) {
            log_contents_free(&contents);
        }
    }
    index_names_free(&names);
    return rc;
}
