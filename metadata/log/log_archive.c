#include "metadata/log/log_archive.h"

#include "common/base/crc32c.h"
#include "common/base/env_replace.h"
#include "common/base/mem.h"
#include "metadata/log/index_names.h"
#include "metadata/log/mirror_files.h"

#define TERMS_NAME      "terms"
#define TERMS_MAGIC     0x314d544e52494143u /* "CAIRNTM1" */
#define TERMS_FORMAT    1
#define TERMS_BYTES_MAX (16u << 20)
#define RUN_BYTES       16
#define CRC_BYTES       4

/* ---- terms ---- */

void log_terms_free(struct log_terms *terms)
{
    mem_free(terms->runs);
    *terms = (struct log_terms){ .count = 0 };
}

void log_terms_encode(struct enc *out, const struct log_terms *terms)
{
    enc_u64(out, TERMS_MAGIC);
    enc_u32(out, TERMS_FORMAT);
    enc_u64(out, terms->first_index);
    enc_u32(out, (uint32_t)terms->count);
    for (size_t i = 0; i < terms->count; i++) {
        enc_u64(out, terms->runs[i].last_index);
        enc_u64(out, terms->runs[i].term);
    }
    enc_u32(out, crc32c(out->data, out->len));
}

static bool runs_decode(struct dec *dec, struct log_terms *terms)
{
    struct log_term_run previous = { .last_index = terms->first_index - 1 };
    for (size_t i = 0; i < terms->count; i++) {
        struct log_term_run *run = &terms->runs[i];
        run->last_index = dec_u64(dec);
        run->term = dec_u64(dec);
        if (run->last_index <= previous.last_index || run->term <= previous.term) {
            return false;
        }
        previous = *run;
    }
    return dec_done(dec);
}

bool log_terms_decode(struct slice bytes, struct log_terms *ret_terms)
{
    *ret_terms = (struct log_terms){ .count = 0 };
    if (bytes.len < CRC_BYTES || load_le32(bytes.data + bytes.len - CRC_BYTES) != crc32c(bytes.data, bytes.len - CRC_BYTES)) {
        return false;
    }
    struct dec dec = dec_of(slice_of(bytes.data, bytes.len - CRC_BYTES));
    const bool is_known = dec_u64(&dec) == TERMS_MAGIC && dec_u32(&dec) == TERMS_FORMAT;
    const uint64_t first_index = dec_u64(&dec);
    const size_t count = dec_u32(&dec);
    if (!is_known || count == 0 || count > bytes.len / RUN_BYTES) {
        return false;
    }
    *ret_terms = (struct log_terms){ first_index, mem_alloc(count * sizeof(struct log_term_run)), count };
    if (!runs_decode(&dec, ret_terms)) {
        log_terms_free(ret_terms);
        return false;
    }
    return true;
}

void log_archive_terms_read(struct env *env, const char *dir, struct log_terms *ret_terms)
{
    struct enc bytes = ENC_INIT;
    char *path = mem_format("%s/" TERMS_NAME, dir);
    *ret_terms = (struct log_terms){ .count = 0 };
    if (mirror_file_read(env, path, TERMS_BYTES_MAX, &bytes, NULL) == ERRC_OK) {
        (void)log_terms_decode(enc_slice(&bytes), ret_terms);
    }
    mem_free(path);
    enc_free(&bytes);
}

enum errc log_archive_terms_write(struct env *env, const char *dir, const struct log_terms *terms, struct error *e)
{
    struct enc bytes = ENC_INIT;
    log_terms_encode(&bytes, terms);
    const enum errc rc = env_file_replace(env, dir, TERMS_NAME, enc_slice(&bytes), e);
    enc_free(&bytes);
    return rc;
}

static void terms_remove(struct env *env, const char *dir)
{
    struct env_stat stat;
    char *path = mem_format("%s/" TERMS_NAME, dir);
    if (env->vt->stat_path(env, path, &stat, NULL) == ERRC_OK) {
        (void)env->vt->unlink(env, path, NULL); /* without its segments it has no effect */
    }
    mem_free(path);
}

/* ---- segments ---- */

void log_archive_add(struct env *env, const char *dir, uint64_t index)
{
    struct index_names live;
    if (index_names_list(env, dir, LOG_SEGMENT_PREFIX, &live, NULL) != ERRC_OK) {
        return;
    }
    for (size_t i = 0; i + 1 < live.count && live.indexes[i + 1] <= index; i++) {
        char *from = index_names_path(dir, LOG_SEGMENT_PREFIX, live.indexes[i]);
        char *to = index_names_path(dir, LOG_ARCHIVE_PREFIX, live.indexes[i]);
        (void)env->vt->link(env, from, to, NULL);
        mem_free(to);
        mem_free(from);
    }
    index_names_free(&live);
}

static enum errc segment_remove(struct env *env, const char *dir, uint64_t first, struct error *e)
{
    char *path = index_names_path(dir, LOG_ARCHIVE_PREFIX, first);
    const enum errc rc = env->vt->unlink(env, path, e);
    mem_free(path);
    return rc;
}

static void segment_count(struct env *env, const char *dir, uint64_t first, uint64_t end, struct log_archive *archive)
{
    struct env_stat stat;
    char *path = index_names_path(dir, LOG_ARCHIVE_PREFIX, first);
    archive->bytes += env->vt->stat_path(env, path, &stat, NULL) == ERRC_OK ? stat.size : 0;
    mem_free(path);
    if (first < archive->first_index) {
        archive->first_index = first;
        archive->second_index = end;
    }
}

/* The log begins at `live_first`. A crash may have left segments in the archive that the log still has. */
static enum errc segments_trim(struct env *env, const char *dir, uint64_t live_first, uint64_t needed_index, struct log_archive *archive,
                               struct error *e)
{
    struct index_names names;
    enum errc rc = index_names_list(env, dir, LOG_ARCHIVE_PREFIX, &names, e);
    *archive = (struct log_archive){ .first_index = live_first };
    for (size_t i = 0; i < names.count && rc == ERRC_OK; i++) {
        const uint64_t first = names.indexes[i];
        const uint64_t end = i + 1 < names.count ? names.indexes[i + 1] : live_first;
        if (end <= needed_index || first >= live_first) {
            rc = segment_remove(env, dir, first, e);
        } else {
            segment_count(env, dir, first, end, archive);
        }
    }
    if (rc == ERRC_OK && names.count > 0 && archive->bytes == 0) {
        terms_remove(env, dir);
    }
    index_names_free(&names);
    return rc;
}

enum errc log_archive_trim(struct env *env, const char *dir, uint64_t needed_index, struct log_archive *ret_archive, struct error *e)
{
    struct index_names live;
    enum errc rc = index_names_list(env, dir, LOG_SEGMENT_PREFIX, &live, e);
    if (rc == ERRC_OK) {
        rc = segments_trim(env, dir, live.count > 0 ? live.indexes[0] : 0, needed_index, ret_archive, e);
    }
    index_names_free(&live);
    return rc;
}

enum errc log_archive_wipe(struct env *env, const char *dir, struct error *e)
{
    struct log_archive archive;
    return segments_trim(env, dir, 0, UINT64_MAX, &archive, e);
}
