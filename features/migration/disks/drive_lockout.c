#include "features/migration/disks/drive_lockout.h"

#include "common/base/assert.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define FORMAT_NAME      "format.json"
#define MOVED_NAME       FORMAT_NAME ".cairn"
#define DRAFT_NAME       FORMAT_NAME ".cairn-draft"
#define FORMAT_BYTES_MAX (64u << 10)
#define LOCKOUT_TEXT                                                                                                                       \
    "{\"version\":\"cairn\",\"format\":\"cairn\",\"note\":\"Cairn has taken objects from this drive. Do not start MinIO.\"}\n"

static enum errc system_open(const struct drive_view *view, unsigned drive, const char *name, bool is_folder, int *ret_fd)
{
    return drive_file_open(view, drive, slice_str(MINIO_SYSTEM_FOLDER), slice_str(name), is_folder, ret_fd);
}

/* False: it cannot be read. */
static bool text_read(const struct drive_view *view, unsigned drive, const char *name, struct enc *ret_text)
{
    int fd = -1;
    struct stat stat;
    if (system_open(view, drive, name, false, &fd) != ERRC_OK) {
        return false;
    }
    const bool is_read = fstat(fd, &stat) == 0 && stat.st_size > 0 && stat.st_size <= FORMAT_BYTES_MAX &&
                         drive_file_read(fd, 0, enc_reserve(ret_text, (size_t)stat.st_size), (size_t)stat.st_size);
    (void)close(fd);
    return is_read;
}

static bool is_locked(const struct drive_view *view, unsigned drive)
{
    __attribute__((cleanup(enc_free))) struct enc text = ENC_INIT;
    return text_read(view, drive, FORMAT_NAME, &text) && slice_equal_str(enc_slice(&text), LOCKOUT_TEXT);
}

/* 0: there is no such file. */
static uint64_t modified_ns(const struct drive_view *view, unsigned drive, const char *name, bool is_folder)
{
    int fd = -1;
    struct stat stat;
    if (system_open(view, drive, name, is_folder, &fd) != ERRC_OK) {
        return 0;
    }
    const bool is_known = fstat(fd, &stat) == 0;
    (void)close(fd);
    return is_known ? (uint64_t)stat.st_mtim.tv_sec * 1000000000 + (uint64_t)stat.st_mtim.tv_nsec : 0;
}

struct drive_state drive_state_read(const struct drive_view *view)
{
    struct drive_state state = { .drive_count = view->drives->drive_count, .missing_count = view->missing_count };
    for (unsigned drive = 0; drive < state.drive_count; drive++) {
        state.has_moved_format |= modified_ns(view, drive, MOVED_NAME, false) > 0;
        if (is_locked(view, drive)) {
            state.locked_count++;
            continue;
        }
        const uint64_t temporary_ns = modified_ns(view, drive, "tmp", true), trash_ns = modified_ns(view, drive, "tmp/.trash", true);
        state.last_write_ns = MAX(state.last_write_ns, MAX(temporary_ns, trash_ns));
    }
    return state;
}

/* False: errno has the cause. */
static bool file_replace(int folder, const char *name, struct slice text)
{
    (void)unlinkat(folder, DRAFT_NAME, 0);
    const int fd = openat(folder, DRAFT_NAME, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd < 0) {
        return false;
    }
    errno = ENOSPC; /* of a short write */
    const bool is_written = TEMP_FAILURE_RETRY(write(fd, text.data, text.len)) == (ssize_t)text.len && fsync(fd) == 0;
    return close(fd) == 0 && is_written && renameat(folder, DRAFT_NAME, folder, name) == 0 && fsync(folder) == 0;
}

static bool format_move(const struct drive_view *view, unsigned drive, int folder)
{
    __attribute__((cleanup(enc_free))) struct enc format = ENC_INIT;
    if (modified_ns(view, drive, MOVED_NAME, false) > 0) {
        return fsync(folder) == 0;
    }
    return text_read(view, drive, FORMAT_NAME, &format) && file_replace(folder, MOVED_NAME, enc_slice(&format));
}

static bool drive_lock(const struct drive_view *view, unsigned drive)
{
    int folder = -1;
    if (system_open(view, drive, "", true, &folder) != ERRC_OK) {
        return false;
    }
    const bool is_done =
        format_move(view, drive, folder) && (is_locked(view, drive) || file_replace(folder, FORMAT_NAME, slice_str(LOCKOUT_TEXT)));
    const int cause = errno;
    (void)close(folder);
    errno = cause;
    return is_done;
}

enum errc drive_lockout_apply(const struct drive_view *view, struct error *e)
{
    ASSERT(view->missing_count == 0);
    for (unsigned drive = 0; drive < view->drives->drive_count; drive++) {
        if (!drive_lock(view, drive)) {
            return error_set_sys(e, errno, "'%s/" MINIO_FORMAT_PATH "' cannot be replaced", view->of[drive].path);
        }
    }
    return ERRC_OK;
}
