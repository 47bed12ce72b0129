/* The history of the metadata, and the marks of storage nodes. No history is disproved by its own mark, or forked from itself. */
#include "common/base/assert.h"
#include "common/messages/metadata_history.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct history history;
    struct history_check check;
    struct history_check_reply reply;
    const struct slice bytes = slice_of(data, len);
    if (history_decode(bytes, &history) == ERRC_OK) {
        ASSERT(!history_is_disproved(&history, len, history_mark_at(&history, len)));
        ASSERT(history_fork_find(&history, &history) == NULL);
        history_lead_add(&history, (struct history_lead){ .nonce = 1 });
        history_keeper_add(&history, history.witness);
        ASSERT(history_has_keeper(&history, history.witness));
    }
    ASSERT(history_check_decode(bytes, &check) != ERRC_OK || check.count <= HISTORY_MARKS_MAX);
    ASSERT(history_check_reply_decode(bytes, &reply) != ERRC_OK || len == 2 + HISTORY_MARK_BYTES);
    return 0;
}
