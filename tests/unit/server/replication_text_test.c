/* What replication parses: rates by the hour, its progress, and the manifests and parcels of other clusters. */
#include "features/remote/pool/remote_config.h"
#include "features/replication/bucket/progress.h"
#include "gateway/handlers/replica_parcel.h"
#include "gateway/request/object/replica_manifest.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

static void rates_go_by_the_hour(void **state)
{
    uint64_t rates[REMOTE_HOURS];
    (void)state;
    assert_true(remote_rates_read("22-2=1MB,0-08=2MB,3MB", rates));
    for (unsigned hour = 0; hour < REMOTE_HOURS; hour++) {
        assert_int_equal(rates[hour], (hour >= 22 || hour < 2 ? 1 : hour < 8 ? 2 : 3) * 1000000);
    }
    assert_true(remote_rates_read("8-24=1MiB", rates) && rates[7] == 0 && rates[23] == 1u << 20);
    static const char *const wrong[] = { "", ",", "0", "8=1MB", "8-=1MB", "-8=1MB", "8-9=", "8-9=1MB,", "1MB,8-9=2MB", "008-9=1MB",
                                         "8-9-10=1MB" };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        assert_false(remote_rates_read(wrong[i], rates));
    }
}

/* What is taken of damaged bytes is something that could have been written so. */
static void manifests_and_progress_bear_damage(void **state)
{
    const struct replica_manifest manifest = { .is_mirror = true, .id = "0123456789abcdef0123456789abcdef", .mtime_ms = 1798000000000,
                                               .etag = slice_str("ab-2"),
                                               .attributes = { .tags = slice_str("\1a\1b"), .stamps = { 1, 2, 3, 4 } } };
    const struct progress progress = { .edition = 3, .walk = WALK_ALL, .key_len = 2, .key = "ab", .reason = REASON_FULL,
                                       .problem = "full" };
    struct enc bytes = ENC_INIT, again = ENC_INIT;
    uint64_t seed = 22;
    unsigned taken[2] = { 0, 0 };
    (void)state;
    for (unsigned round = 0; round < 20000; round++) {
        struct replica_manifest manifest_read;
        struct progress progress_read;
        enc_reset(&bytes);
        enc_reset(&again);
        round % 2 == 0 ? replica_manifest_encode(&bytes, &manifest) : progress_encode(&bytes, &progress);
        bytes.data[fixture_random(&seed) % bytes.len] ^= round < 2 ? 0 : (uint8_t)fixture_random(&seed);
        bytes.len -= round >= 2 && fixture_random(&seed) % 8 == 0 ? fixture_random(&seed) % bytes.len : 0;
        if (round % 2 == 0 && replica_manifest_decode(enc_slice(&bytes), &manifest_read)) {
            replica_manifest_encode(&again, &manifest_read);
            assert_true(slice_equal(enc_slice(&again), enc_slice(&bytes)));
            taken[0]++;
        } else if (round % 2 == 1 && progress_decode(enc_slice(&bytes), &progress_read) == ERRC_OK) {
            assert_true(progress_read.walk <= WALK_ALL && progress_read.reason < REASON_END && progress_read.key_len <= KEY_BYTES_MAX);
            taken[1]++;
        }
        assert_true(taken[round % 2] > 0);
    }
    assert_true(taken[0] < 9000 && taken[1] < 9000);
    enc_free(&bytes);
    enc_free(&again);
}

/* Whatever is taken can be written as an extent, and read by its reference. */
static void labels_of_parcels_bear_damage(void **state)
{
    static struct parcel_piece room[EXTENT_REFS_MAX];
    struct parcel_piece pieces[] = {
        { { .kind = TRANSFORM_SEALED }, .stored_bytes = 2 * SEALED_UNIT_BYTES, .offset = 7, .length = SEALED_TEXT_BYTES, .key.given = true },
        { { .kind = TRANSFORM_SEALED }, .stored_bytes = SEALED_TAG_BYTES + 1, .length = 1 } };
    const struct parcel_label label = { .envelope = slice_of("\x80\0\1wc", 5), .count = 2, .pieces = pieces };
    struct enc bytes = ENC_INIT, again = ENC_INIT;
    uint64_t seed = 25;
    unsigned taken = 0;
    (void)state;
    for (unsigned round = 0; round < 20000; round++) {
        struct parcel_label read;
        enc_reset(&bytes);
        enc_reset(&again);
        parcel_label_encode(&bytes, &label);
        bytes.data[fixture_random(&seed) % bytes.len] ^= round == 0 ? 0 : (uint8_t)fixture_random(&seed);
        bytes.len -= round > 0 && fixture_random(&seed) % 8 == 0 ? fixture_random(&seed) % bytes.len : 0;
        if (parcel_label_decode(enc_slice(&bytes), room, &read)) {
            parcel_label_encode(&again, &read);
            assert_true(slice_equal(enc_slice(&again), enc_slice(&bytes)));
            for (const struct parcel_piece *piece = room; piece < room + read.count; piece++) {
                const uint64_t logical_bytes = sealed_logical_bytes(piece->stored_bytes);
                assert_true(piece->transform.kind == TRANSFORM_SEALED && piece->stored_bytes <= EXTENT_BYTES_MAX);
                assert_int_equal(sealed_stored_bytes(logical_bytes), piece->stored_bytes);
                assert_true(piece->length > 0 && piece->offset + piece->length <= logical_bytes);
            }
            taken++;
        }
        assert_true(taken > 0);
    }
    assert_true(taken < 18000);
    enc_free(&bytes);
    enc_free(&again);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(rates_go_by_the_hour), cmocka_unit_test(manifests_and_progress_bear_damage),
                                        cmocka_unit_test(labels_of_parcels_bear_damage) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
