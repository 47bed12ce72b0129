#include "features/journal/journal_limits.h"

#define LIMITS_VERSION 1

void journal_limits_encode(struct enc *out, const struct journal_limits *in)
{
    enc_u8(out, LIMITS_VERSION);
    enc_uint(out, in->bytes);
    enc_uint(out, in->seconds);
}

enum errc journal_limits_decode(struct slice bytes, struct journal_limits *ret)
{
    struct dec dec = dec_of(bytes);
    *ret = (struct journal_limits){ .bytes = UINT64_C(1) << 30, .seconds = 7 * 86400 };
    if (bytes.len == 0 || dec_u8(&dec) != LIMITS_VERSION) {
        return bytes.len == 0 ? ERRC_OK : ERRC_FORMAT;
    }
    ret->bytes = dec_uint(&dec);
    ret->seconds = dec_uint(&dec);
    return dec_done(&dec) && ret->bytes >= JOURNAL_BYTES_MIN && ret->seconds <= JOURNAL_SECONDS_MAX ? ERRC_OK : ERRC_CORRUPT;
}
