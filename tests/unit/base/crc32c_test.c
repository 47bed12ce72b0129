/* Goal: every implementation of CRC-32C agrees with the bitwise definition, for any length, alignment and initial value. */
#include "common/base/crc32c.h"
#include "common/base/crc32c_parallel.h"
#include "common/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static uint32_t bitwise_advance(uint32_t state, const uint8_t *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        state ^= bytes[i];
        for (int bit = 0; bit < 8; bit++) {
            state = state >> 1 ^ (state & 1) * 0x82F63B78u;
        }
    }
    return state;
}

static uint32_t random_next(uint64_t *seed)
{
    *seed = *seed * UINT64_C(6364136223846793005) + 1;
    return (uint32_t)(*seed >> 32);
}

/* The input ends where its allocation does, so that ASan notices a read past it. */
static void expect_agreement(size_t len)
{
    uint64_t seed = len;
    const size_t offset = 1 + random_next(&seed) % 64;
    uint8_t *memory = mem_alloc(offset + len);
    uint8_t *bytes = memory + offset;
    for (size_t i = 0; i < len; i++) {
        bytes[i] = (uint8_t)random_next(&seed);
    }
    uint32_t state = random_next(&seed);
    const uint32_t expected = bitwise_advance(state, bytes, len);
    assert_int_equal(crc32c_update(~state, bytes, len), ~expected);

    const size_t done = crc32c_parallel_advance(&state, bytes, len);
    assert_true(done <= len);
    assert_int_equal(bitwise_advance(state, bytes + done, len - done), expected);
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("pclmul")) {
        assert_true(len - done < 224);
    }
#endif
    mem_free(memory);
}

static void the_definition_gives_the_check_value(void **state)
{
    (void)state;
    assert_int_equal(~bitwise_advance(UINT32_MAX, (const uint8_t *)"123456789", 9), 0xE3069283u);
}

static void every_short_length_agrees(void **state)
{
    (void)state;
    for (size_t len = 0; len < 4500; len++) {
        expect_agreement(len);
    }
}

static void long_lengths_agree(void **state)
{
    (void)state;
    uint64_t seed = 1;
    for (size_t power = 4096; power <= 2u << 20; power *= 2) {
        expect_agreement(power - 1);
        expect_agreement(power);
        expect_agreement(power + random_next(&seed) % power);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_definition_gives_the_check_value),
        cmocka_unit_test(every_short_length_agrees),
        cmocka_unit_test(long_lengths_agree),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
