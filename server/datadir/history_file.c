#include "server/datadir/history_file.h"

#include "common/base/bytes.h"
#include "common/base/crc32c.h"
#include "common/base/env_replace.h"
#include "common/base/mem.h"

#include <sys/stat.h>

#define FILE_NAME  "history"
#define FILE_BYTES (HISTORY_MARK_BYTES + 4)

static enum errc file_open(struct env *env, const char *dir, unsigned flags, struct env_file **ret_file, struct error *e)
{
    char *path = mem_format("%s/" FILE_NAME, dir);
    struct error why = ERROR_INIT;
    const enum errc rc = env->vt->open(env, path, flags, ret_file, &why);
    mem_free(path);
    return rc == ERRC_OK || rc == ERRC_NOT_FOUND ? rc : error_set(e, rc, "%s", why.text);
}

enum errc history_file_read(struct env *env, const char *dir, struct history_mark *ret_mark, struct error *e)
{
    struct env_file *file = NULL;
    uint8_t bytes[FILE_BYTES + 1];
    size_t len = 0;
    *ret_mark = (struct history_mark){ .nonce = 0 };
    enum errc rc = file_open(env, dir, ENV_OPEN_READ, &file, e);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = env->vt->pread(env, file, bytes, sizeof(bytes), 0, &len, e);
    env->vt->close(env, file);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (len != FILE_BYTES || load_le32(bytes + HISTORY_MARK_BYTES) != crc32c(bytes, HISTORY_MARK_BYTES)) {
        return error_set(e, ERRC_CORRUPT, "'%s/" FILE_NAME "' is damaged", dir);
    }
    return history_mark_decode(slice_of(bytes, HISTORY_MARK_BYTES), ret_mark);
}

/* In place: that is atomic within a sector, needs no free space, and spares the file system's journal a commit every second. */
enum errc history_file_write(struct env *env, const char *dir, struct history_mark mark, struct error *e)
{
    struct env_file *file = NULL;
    struct enc bytes = ENC_INIT;
    history_mark_encode(&bytes, &mark);
    enc_u32(&bytes, crc32c(bytes.data, bytes.len));
    enum errc rc = file_open(env, dir, 0, &file, e);
    if (rc == ERRC_NOT_FOUND) {
        rc = env_file_replace(env, dir, FILE_NAME, enc_slice(&bytes), e);
    } else if (rc == ERRC_OK) {
        rc = env->vt->pwritev(env, file, &(struct iovec){ bytes.data, bytes.len }, 1, 0, e);
        if (rc == ERRC_OK) {
            rc = env->vt->fdatasync(env, file, e);
        }
        env->vt->close(env, file);
    }
    enc_free(&bytes);
    return rc;
}

uint64_t history_file_written_ms(const char *dir)
{
    struct stat info;
    char *path = mem_format("%s/" FILE_NAME, dir);
    const bool is_known = stat(path, &info) == 0 && info.st_mtim.tv_sec > 0;
    mem_free(path);
    return is_known ? (uint64_t)info.st_mtim.tv_sec * 1000 + (uint64_t)info.st_mtim.tv_nsec / 1000000 : 0;
}
