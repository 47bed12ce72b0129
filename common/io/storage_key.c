#include "common/io/storage_key.h"

#include "common/io/text_input.h"

#include <stdlib.h>
#include <string.h>

#define LINE_BYTES_MAX 4096

const char *storage_key_path(void)
{
    return getenv(STORAGE_KEY_VARIABLE);
}

enum errc storage_key_read(char ret_secret[STORAGE_KEY_BYTES_MAX + 1], struct error *e)
{
    const char *path = storage_key_path();
    if (path == NULL) {
        return error_set(e, ERRC_NOT_FOUND, STORAGE_KEY_VARIABLE " is not set");
    }
    char *line = NULL;
    struct error why = ERROR_INIT;
    if (text_input_read_line(path, LINE_BYTES_MAX, &line, &why) != ERRC_OK) {
        return error_set(e, ERRC_INVALID, STORAGE_KEY_VARIABLE ": %s", why.text);
    }
    const size_t len = strlen(line);
    const bool fits = len >= STORAGE_KEY_BYTES_MIN && len <= STORAGE_KEY_BYTES_MAX;
    if (fits) {
        memcpy(ret_secret, line, len + 1);
    }
    text_input_free(line);
    return fits ? ERRC_OK
                : error_set(e, ERRC_INVALID, STORAGE_KEY_VARIABLE ": '%s' must hold a line of %d to %d characters", path,
                            STORAGE_KEY_BYTES_MIN, STORAGE_KEY_BYTES_MAX);
}
