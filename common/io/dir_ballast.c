#include "common/io/dir_ballast.h"

#include "common/base/crc32c.h"
#include "common/base/env.h"
#include "common/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHUNK_BYTES      (UINT64_C(1) << 20)
#define LIMIT_HEAD       "cairn-limit 1 "
#define LIMIT_TEXT_BYTES 64
#define LIMIT_NEW_NAME   DIR_BALLAST_LIMIT_NAME ".new"

uint64_t dir_ballast_bytes(int dir)
{
    struct stat file;
    return fstatat(dir, DIR_BALLAST_NAME, &file, AT_SYMLINK_NOFOLLOW) == 0 ? (uint64_t)file.st_size : 0;
}

/* Random bytes, because ZFS only pretends to preallocate, and stores no zeros. */
int dir_ballast_grow(int dir)
{
    const int fd = openat(dir, DIR_BALLAST_NAME, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) {
        return errno;
    }
    uint8_t *chunk = mem_alloc(CHUNK_BYTES);
    int failure = 0;
    for (uint64_t done = 0; done < DIR_BALLAST_STEP_BYTES && failure == 0; done += CHUNK_BYTES) {
        env_random(env_real(), chunk, CHUNK_BYTES);
        failure = TEMP_FAILURE_RETRY(write(fd, chunk, CHUNK_BYTES)) < 0 ? errno : 0;
    }
    if (failure == 0 && fdatasync(fd) != 0) {
        failure = errno;
    }
    mem_free(chunk);
    (void)close(fd);
    return failure;
}

/* A copy-on-write file system may refuse to delete a file at its quota, so the file is emptied first. */
void dir_ballast_shrink(int dir, uint64_t kept_bytes)
{
    const int fd = openat(dir, DIR_BALLAST_NAME, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    const bool is_cut = TEMP_FAILURE_RETRY(ftruncate(fd, (off_t)kept_bytes)) == 0 && fsync(fd) == 0;
    (void)close(fd);
    if (kept_bytes == 0 || !is_cut) {
        (void)unlinkat(dir, DIR_BALLAST_NAME, 0);
    }
}

uint64_t dir_ballast_limit_stamp(int dir)
{
    struct stat file;
    if (fstatat(dir, DIR_BALLAST_LIMIT_NAME, &file, AT_SYMLINK_NOFOLLOW) != 0) {
        return 0;
    }
    return (uint64_t)file.st_mtim.tv_sec * 1000000000U + (uint64_t)file.st_mtim.tv_nsec + 1;
}

static size_t limit_format(uint64_t limit_bytes, char text[LIMIT_TEXT_BYTES])
{
    const size_t len = (size_t)snprintf(text, LIMIT_TEXT_BYTES, LIMIT_HEAD "%" PRIu64, limit_bytes);
    return len + (size_t)snprintf(text + len, LIMIT_TEXT_BYTES - len, " %08" PRIx32 "\n", crc32c(text, len));
}

uint64_t dir_ballast_limit_read(int dir)
{
    char found[LIMIT_TEXT_BYTES] = "", expected[LIMIT_TEXT_BYTES];
    const int fd = openat(dir, DIR_BALLAST_LIMIT_NAME, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return 0;
    }
    const bool is_read = TEMP_FAILURE_RETRY(read(fd, found, sizeof(found) - 1)) > 0;
    (void)close(fd);
    const uint64_t limit_bytes = strtoull(found + strlen(LIMIT_HEAD), NULL, 10);
    (void)limit_format(limit_bytes, expected);
    return is_read && strcmp(found, expected) == 0 ? limit_bytes : 0;
}

bool dir_ballast_limit_write(int dir, uint64_t limit_bytes)
{
    char text[LIMIT_TEXT_BYTES];
    const size_t len = limit_format(limit_bytes, text);
    const int fd = openat(dir, LIMIT_NEW_NAME, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) {
        return false;
    }
    const bool is_written = TEMP_FAILURE_RETRY(write(fd, text, len)) == (ssize_t)len && fdatasync(fd) == 0;
    (void)close(fd);
    return is_written && renameat(dir, LIMIT_NEW_NAME, dir, DIR_BALLAST_LIMIT_NAME) == 0 && fsync(dir) == 0;
}
