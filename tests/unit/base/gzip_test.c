/* What is packed comes back, in whatever pieces it came; what is damaged or cut off never passes for whole. */
#include "common/base/gzip.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

static bool append(void *data, struct slice bytes)
{
    enc_raw(data, bytes.data, bytes.len);
    return true;
}

static void text_make(struct enc *text, size_t len, unsigned spread)
{
    for (uint64_t state = 1; text->len < len;) {
        state = state * 6364136223846793005u + 1442695040888963407u;
        enc_u8(text, (uint8_t)((state >> 33) % spread));
    }
}

static void members_come_back_one_after_the_other(void **state)
{
    (void)state;
    static const size_t lengths[] = { 0, 1, 65535, 65536, 65537, 131072, 700000 };
    struct gzip_writer *writer = gzip_writer_create();
    struct enc packed = ENC_INIT, wanted = ENC_INIT, got = ENC_INIT;
    for (size_t i = 0; i < 2 * sizeof(lengths) / sizeof(lengths[0]); i++) {
        struct enc text = ENC_INIT;
        text_make(&text, lengths[i / 2], i % 2 == 0 ? 3 : 256);
        gzip_writer_add(writer, slice_of(text.data, text.len / 3), false, &packed);
        gzip_writer_add(writer, slice_skip(enc_slice(&text), text.len / 3), true, &packed);
        enc_raw(&wanted, text.data, text.len);
        enc_reset(&got);
        assert_true(gzip_unpack(enc_slice(&packed), append, &got));
        assert_true(slice_equal(enc_slice(&got), enc_slice(&wanted)));
        enc_free(&text);
    }
    gzip_writer_destroy(writer);
    enc_free(&packed);
    enc_free(&wanted);
    enc_free(&got);
}

static void what_is_cut_off_or_changed_is_refused(void **state)
{
    (void)state;
    struct gzip_writer *writer = gzip_writer_create();
    struct enc text = ENC_INIT, packed = ENC_INIT, got = ENC_INIT;
    text_make(&text, 2000, 7);
    gzip_writer_add(writer, enc_slice(&text), true, &packed);
    for (size_t at = 0; at < packed.len; at++) {
        assert_false(gzip_unpack(slice_of(packed.data, at), append, &got));
        packed.data[at] ^= 0x10;
        enc_reset(&got);
        assert_true(!gzip_unpack(enc_slice(&packed), append, &got) || slice_equal(enc_slice(&got), enc_slice(&text)));
        packed.data[at] ^= 0x10;
    }
    enc_u8(&packed, 'x');
    assert_false(gzip_unpack(enc_slice(&packed), append, &got));
    gzip_writer_destroy(writer);
    enc_free(&text);
    enc_free(&packed);
    enc_free(&got);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_come_back_one_after_the_other),
        cmocka_unit_test(what_is_cut_off_or_changed_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
