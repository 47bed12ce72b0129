/* Fuzz target: the answer of another service. Whatever it is, the message that is shown is printable, and a header is one line. */
#include "features/remote/http/answer_text.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char message[ANSWER_MESSAGE_BYTES];
    for (const char *at = answer_message_suffix(slice_of(data, size), message); *at != '\0'; at++) {
        if (*at < ' ' || *at > '~') {
            abort();
        }
    }
    const struct slice value = answer_header(slice_of(data, size), "ETag");
    if (value.len > 0 && memchr(value.data, '\n', value.len) != NULL) {
        abort();
    }
    return 0;
}
