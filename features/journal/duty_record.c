#include "features/journal/duty_record.h"

#define RECORD_VERSION 1

void duty_record_text(char *target, size_t bytes, struct slice text)
{
    size_t len = text.len < bytes ? text.len : bytes - 1;
    for (size_t i = 0; i < len; i++) {
        target[i] = text.data[i] >= ' ' && text.data[i] < 0x7f ? (char)text.data[i] : '?';
    }
    target[len] = '\0';
}

void duty_record_encode(struct enc *out, const struct duty_record *in)
{
    enc_u8(out, RECORD_VERSION);
    enc_u8(out, in->is_held);
    enc_raw(out, in->holder.bytes, sizeof(in->holder.bytes));
    enc_bytes(out, slice_str(in->holder_name));
    enc_uint(out, in->beat);
    enc_uint(out, in->delivered);
    enc_uint(out, in->delivered_ms);
    enc_uint(out, in->passed_over);
    enc_uint(out, in->failing_ms);
    enc_bytes(out, slice_str(in->problem));
    enc_uint(out, in->tests);
    enc_bytes(out, slice_str(in->test_problem));
}

enum errc duty_record_decode(struct slice bytes, struct duty_record *ret)
{
    struct dec dec = dec_of(bytes);
    *ret = (struct duty_record){ .is_held = false };
    if (bytes.len == 0 || dec_u8(&dec) != RECORD_VERSION) {
        return bytes.len == 0 ? ERRC_OK : ERRC_FORMAT;
    }
    ret->is_held = dec_u8(&dec) != 0;
    dec_copy(&dec, ret->holder.bytes, sizeof(ret->holder.bytes));
    duty_record_text(ret->holder_name, sizeof(ret->holder_name), dec_bytes(&dec));
    ret->beat = dec_uint(&dec);
    ret->delivered = dec_uint(&dec);
    ret->delivered_ms = dec_uint(&dec);
    ret->passed_over = dec_uint(&dec);
    ret->failing_ms = dec_uint(&dec);
    duty_record_text(ret->problem, sizeof(ret->problem), dec_bytes(&dec));
    ret->tests = dec_uint(&dec);
    duty_record_text(ret->test_problem, sizeof(ret->test_problem), dec_bytes(&dec));
    return dec_done(&dec) ? ERRC_OK : ERRC_CORRUPT;
}
