/* The setting of swept sessions. Whatever it decodes to is ordered, and stays so when a mark is removed. */
#include "common/base/assert.h"
#include "upkeep/swept_sessions.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct swept_sessions swept = { .count = 0 };
    swept_sessions_decode(&swept, slice_of(data, len));
    swept_sessions_remove(&swept, (struct session_range){ len, len + 1 });
    ASSERT(swept_sessions_skip(&swept, len) == len);
    for (size_t i = 0; i < swept.count; i++) {
        ASSERT(swept_sessions_skip(&swept, swept.ranges[i].first) == swept.ranges[i].end);
    }
    swept_sessions_free(&swept);
    return 0;
}
