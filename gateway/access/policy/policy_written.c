#include "gateway/access/policy/policy_written.h"

#include "common/base/assert.h"

#include <string.h>

#define TAG         "\n\r\t\r\r\t\t\r\n\n\t\r"
#define BYTE_DIGITS 4

static const char digits[] = { ' ', '\t', '\n', '\r' };

void policy_written_append(struct enc *text, struct slice written)
{
    ASSERT(text->len > 0 && text->data[text->len - 1] == '}');
    enc_raw(text, TAG, strlen(TAG));
    for (size_t i = 0; i < BYTE_DIGITS * written.len; i++) {
        enc_raw(text, &digits[written.data[i / BYTE_DIGITS] >> 2 * (i % BYTE_DIGITS) & 3], 1);
    }
}

struct slice policy_written_strip(struct slice stored)
{
    size_t len = stored.len;
    while (len > 0 && memchr(digits, stored.data[len - 1], sizeof(digits)) != NULL) {
        len--;
    }
    return len > 0 && slice_starts(slice_skip(stored, len), slice_str(TAG)) ? slice_of(stored.data, len) : stored;
}

struct slice policy_written_drop(struct slice stored)
{
    const size_t len = policy_written_strip(stored).len;
    return len < stored.len ? slice_of(stored.data, len + strlen(TAG)) : stored;
}

bool policy_written_read(struct slice stored, struct enc *out)
{
    const size_t start = policy_written_strip(stored).len + strlen(TAG);
    if (start >= stored.len || (stored.len - start) % BYTE_DIGITS != 0) {
        return false;
    }
    for (size_t at = start; at < stored.len; at += BYTE_DIGITS) {
        unsigned byte = 0;
        for (unsigned i = 0; i < BYTE_DIGITS; i++) {
            const char *digit = memchr(digits, stored.data[at + i], sizeof(digits));
            ASSERT(digit != NULL); /* policy_written_strip() has passed over it */
            byte |= (unsigned)(digit - digits) << 2 * i;
        }
        enc_u8(out, (uint8_t)byte);
    }
    return true;
}
