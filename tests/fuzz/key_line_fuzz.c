/* Fuzz target: a line of a list of keys. A line that is accepted has a bucket and a key, both within the line. */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tools/cli/buckets/key_line.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct key_line line;
    if (key_line_is_filler(slice_of(data, len)) || key_line_is_header(slice_of(data, len))) {
        return 0;
    }
    uint8_t *text = memcpy(mem_alloc(len), data, len);
    if (key_line_parse(text, len, &line) == NULL) {
        ASSERT(line.bucket.len > 0 && line.key.len > 0);
        ASSERT(line.bucket.data >= text && line.bucket.data + line.bucket.len < line.key.data);
        ASSERT(line.key.data + line.key.len <= text + len);
    }
    mem_free(text);
    return 0;
}
