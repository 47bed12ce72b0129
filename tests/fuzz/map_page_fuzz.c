/*
 * Fuzz target: a page of the cluster map. Its changes are applied twice, the second time to their own result, which must not change it.
 */
#include "common/base/assert.h"
#include "common/messages/map_copy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct map_page page;
    struct map_copy *first, *second, *rebuilt;
    if (map_page_decode(slice_of(data, len), &page) != ERRC_OK || map_copy_next(NULL, page.changes, 1, &first) != ERRC_OK) {
        return 0;
    }
    enum errc rc = map_copy_next(first, page.changes, 1, &second);
    ASSERT(rc == ERRC_OK && map_stamp_equal(map_copy_stamp(first), map_copy_stamp(second)));
    map_copy_unref(first);
    rc = map_copy_of(map_copy_rows(second), &rebuilt);
    ASSERT(rc == ERRC_OK && map_stamp_equal(map_copy_stamp(rebuilt), map_copy_stamp(second)));
    map_copy_unref(second);
    map_copy_unref(rebuilt);
    return 0;
}
