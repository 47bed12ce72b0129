/*
 * Goal: the messages of shared repair come back as they were, keep their bytes, and are refused when cut, longer, or not whole.
 */
#include "common/base/crc32c.h"
#include "common/messages/repair_messages.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const struct repair_lease lease = { 300, UINT64_C(1) << 40 };

/* Another CRC32C is a change for programs that run beside this one: docs/formats/rpc.md, "Levels". */
#define ROUND_TRIP(message, value, crc)                                                                                                    \
    do {                                                                                                                                   \
        struct enc enc = ENC_INIT;                                                                                                         \
        struct enc again = ENC_INIT;                                                                                                       \
        struct message back;                                                                                                               \
        message##_encode(&enc, (value));                                                                                                   \
        assert_int_equal(crc32c(enc.data, enc.len), (crc));                                                                                \
        assert_int_equal(message##_decode(enc_slice(&enc), &back), ERRC_OK);                                                               \
        message##_encode(&again, &back);                                                                                                   \
        assert_true(slice_equal(enc_slice(&enc), enc_slice(&again)));                                                                      \
        for (size_t len = 0; len < enc.len; len++) {                                                                                       \
            assert_int_equal(message##_decode(slice_of(enc.data, len), &back), ERRC_CORRUPT);                                              \
        }                                                                                                                                  \
        enc_u8(&enc, 0);                                                                                                                   \
        assert_int_equal(message##_decode(enc_slice(&enc), &back), ERRC_CORRUPT);                                                          \
        enc_free(&enc);                                                                                                                    \
        enc_free(&again);                                                                                                                  \
    } while (0)

static struct repair_order order_of(void)
{
    const struct extent extent = { .id = { { 7 } },
                                   .code = { MATRIX_CAUCHY, 2, 1, 4096 },
                                   .logical_bytes = 9000,
                                   .stored_bytes = 9000,
                                   .position = { 0, 1, 2 },
                                   .class_k = 2,
                                   .class_m = 1 };
    struct repair_order order = {
        .lease = lease, .before = extent, .after = extent, .targets = 4, .bytes_per_second = 1000, .source_count = 3, .place_count = 3
    };
    order.before.missing = 4;
    order.sources[1] = (struct repair_place){ { { 1 } }, { { 2 } }, slice_str("node:7100"), true };
    order.places[2] = (struct repair_place){ { { 3 } }, { { 4 } }, slice_str("other:7100"), false };
    return order;
}

static void each_keeps_its_bytes(void **state)
{
    (void)state;
    const struct node_shard_lend lend = { lease, { { 5 } }, slice_str("open") };
    const struct node_shard_fill fill = { lease, slice_str("write") };
    const struct node_shard_permit permit = { 255, { { 5 } }, { { 7 } } };
    const struct repair_ask ask = { 4, true };
    const struct repair_order order = order_of();
    const struct repair_report report = { lease, true, false, ERRC_CORRUPT, 1, 2, 300, 400 };
    ROUND_TRIP(node_shard_lend, &lend, 0x5c4c3288);
    ROUND_TRIP(node_shard_fill, &fill, 0x4e119b47);
    ROUND_TRIP(node_shard_permit, &permit, 0x5bb184f5);
    ROUND_TRIP(repair_ask, &ask, 0x4d80950d);
    ROUND_TRIP(repair_order, &order, 0x95d1632);
    ROUND_TRIP(repair_report, &report, 0x6b14a14d);
}

static void an_order_that_is_not_whole_is_refused(void **state)
{
    (void)state;
    struct repair_order orders[9];
    for (size_t i = 0; i < sizeof(orders) / sizeof(orders[0]); i++) {
        orders[i] = order_of();
    }
    orders[0].lease.count = 0;
    orders[1].after.id.bytes[0]++;
    orders[2].after.stored_bytes++;
    orders[3].after.code.cell_bytes *= 2;
    orders[4].targets = 0;
    orders[5].targets = 8;
    orders[6].recode = true; /* of one shard */
    orders[7].source_count = 2;
    orders[8].place_count = 4;
    for (size_t i = 0; i < sizeof(orders) / sizeof(orders[0]); i++) {
        struct enc enc = ENC_INIT;
        struct repair_order back;
        repair_order_encode(&enc, &orders[i]);
        assert_int_equal(repair_order_decode(enc_slice(&enc), &back), ERRC_CORRUPT);
        enc_free(&enc);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(each_keeps_its_bytes), cmocka_unit_test(an_order_that_is_not_whole_is_refused) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
