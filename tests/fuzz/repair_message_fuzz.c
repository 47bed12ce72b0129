/* What leader, workers and storage nodes say of a repair and of disks. Whatever decodes encodes to bytes that decode again. */
#include "common/base/assert.h"
#include "common/messages/disk_changes.h"
#include "common/messages/repair_messages.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
#define X(message)                                                                                                                         \
    {                                                                                                                                      \
        struct message decoded;                                                                                                            \
        struct enc enc = ENC_INIT;                                                                                                         \
        if (message##_decode(slice_of(data, len), &decoded) == ERRC_OK) {                                                                  \
            message##_encode(&enc, &decoded);                                                                                              \
            enum errc rc = message##_decode(enc_slice(&enc), &decoded);                                                                    \
            ASSERT(rc == ERRC_OK);                                                                                                         \
        }                                                                                                                                  \
        enc_free(&enc);                                                                                                                    \
    }
    REPAIR_MESSAGES(X)
    X(disk_changes)
    X(disk_changes_cursor)
#undef X
    return 0;
}
