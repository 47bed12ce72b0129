#include "common/io/storage_key.h"

#include "common/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

const char *storage_key_path(void)
{
    return getenv(STORAGE_KEY_VARIABLE);
}

static enum errc line_read(int fd, char ret_secret[STORAGE_KEY_BYTES_MAX + 1], struct error *e)
{
    char text[STORAGE_KEY_BYTES_MAX + 2] = "";
    if (TEMP_FAILURE_RETRY(read(fd, text, sizeof(text) - 1)) < 0) {
        return error_set_sys(e, errno, STORAGE_KEY_VARIABLE ": cannot read '%s'", storage_key_path());
    }
    const size_t len = strcspn(text, "\r\n");
    text[len] = '\0';
    memcpy(ret_secret, text, STORAGE_KEY_BYTES_MAX + 1);
    mem_wipe(text, sizeof(text));
    if (len < STORAGE_KEY_BYTES_MIN || len > STORAGE_KEY_BYTES_MAX) {
        mem_wipe(ret_secret, STORAGE_KEY_BYTES_MAX + 1);
        return error_set(e, ERRC_INVALID, STORAGE_KEY_VARIABLE ": '%s' must hold a line of %d to %d characters", storage_key_path(),
                         STORAGE_KEY_BYTES_MIN, STORAGE_KEY_BYTES_MAX);
    }
    return ERRC_OK;
}

enum errc storage_key_read(char ret_secret[STORAGE_KEY_BYTES_MAX + 1], struct error *e)
{
    const char *path = storage_key_path();
    if (path == NULL) {
        return error_set(e, ERRC_NOT_FOUND, STORAGE_KEY_VARIABLE " is not set");
    }
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        return error_set_sys(e, errno, STORAGE_KEY_VARIABLE ": cannot open '%s'", path);
    }
    const enum errc rc = line_read(fd, ret_secret, e);
    (void)close(fd);
    return rc;
}
