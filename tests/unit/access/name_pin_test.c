/* Pins come off a stored text whole, and admit only the holder that they were made for. */
#include "gateway/access/name_pin.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ROUNDS    2000
#define NAMES_MAX 5

static struct slice bytes_of(const uint64_t *word)
{
    return slice_of(word, sizeof(*word));
}

static void pins_survive_any_trailing_white_space(void **state)
{
    uint64_t seed = 1;
    (void)state;
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct enc stored = ENC_INIT, pins = ENC_INIT;
        uint64_t names[NAMES_MAX], holders[NAMES_MAX];
        const uint64_t count = fixture_random(&seed) % NAMES_MAX, stranger = fixture_random(&seed);
        enc_format(&stored, "{}");
        for (uint64_t i = fixture_random(&seed) % 80; i > 0; i--) {
            enc_u8(&stored, (uint8_t) " \r\n"[fixture_random(&seed) % 3]);
        }
        const size_t text_bytes = stored.len;
        for (uint64_t i = 0; i < count; i++) {
            names[i] = fixture_random(&seed);
            holders[i] = fixture_random(&seed);
            name_pins_add(&pins, bytes_of(&names[i]), bytes_of(&holders[i]));
        }
        enc_raw(&stored, pins.data, pins.len);
        struct slice text = enc_slice(&stored);
        const struct slice taken = name_pins_take(&text);
        assert_int_equal(text.len, text_bytes);
        assert_false(name_pins_find(taken, bytes_of(&stranger)).is_set);
        for (uint64_t i = 0; i < count; i++) {
            const struct name_pin pin = name_pins_find(taken, bytes_of(&names[i]));
            assert_true(name_pin_admits(pin, bytes_of(&holders[i])));
            assert_false(name_pin_admits(pin, bytes_of(&stranger)));
        }
        enc_free(&stored);
        enc_free(&pins);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(pins_survive_any_trailing_white_space) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
