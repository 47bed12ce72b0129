/*
 * Fuzz target: a text file in any encoding.
 *
 * It is refused as no text, or it grows by at most half, and is unchanged if it has neither a mark nor a zero byte.
 */
#include "common/base/assert.h"
#include "common/io/text_input.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char path[32], *text = NULL;
    const int fd = memfd_create("text", 0);
    const ssize_t written = write(fd, data, len);
    ASSERT(written == (ssize_t)len);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    const int code = text_input_load(path, len + len / 2, &text);
    ASSERT(code == 0 || code == EILSEQ);
    if (len > 0 && data[0] < 0xef && memchr(data, 0, len) == NULL) {
        ASSERT(code == 0 && strlen(text) == len && memcmp(text, data, len) == 0);
    }
    text_input_free(text);
    (void)close(fd);
    return 0;
}
